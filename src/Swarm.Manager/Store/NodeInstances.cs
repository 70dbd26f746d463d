// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core.Internal;

namespace Swarm.Manager;

/// <summary>Detects two processes running with the same node identity, for example on machines cloned from one disk image.</summary>
/// <remarks>
/// A process gets a new <i>instance</i> ID each time it starts. A new instance is assumed to be a restart and takes over the session. If
/// the older instance reclaims the session, both must be running, and managers reject the newer one as a copy. An instance that volume
/// plugins identify as a different machine is rejected immediately, to avoid attaching the node's volumes to the wrong machine.
/// </remarks>
internal static class NodeInstances
{
    /// <summary>
    /// The engine label listing the instances that may still be running, oldest first. Managers set it only when there is more than one.
    /// </summary>
    internal const string OrderLabel = "swarm.ext.v1.instances";

    private const int MaxInstances = 8;

    /// <summary>Determines whether a description comes from a second process that started while the original was still running.</summary>
    public static bool IsClone(Node stored, NodeDescription? sent)
    {
        // Test for Down rather than Ready, because a node briefly leaves Ready when it opens a new session.
        if (stored.Status?.State != NodeStatus.Types.State.Down && IsOtherMachine(stored.Description, sent))
        {
            return true;
        }

        string[] order = GetOrder(stored.Description);
        return stored.Status?.State != NodeStatus.Types.State.Down
            && Array.IndexOf(order, Get(stored.Description, NodeProcesses.InstanceLabel)) is >= 0 and int current
            && Array.IndexOf(order, Get(sent, NodeProcesses.InstanceLabel)) > current;
    }

    /// <summary>Determines whether a node update shows an older instance reclaiming the session.</summary>
    public static bool HasDetectedClone(Node before, Node after) =>
        Get(before.Description, NodeProcesses.InstanceLabel) != Get(after.Description, NodeProcesses.InstanceLabel)
        && IsClone(after, before.Description);

    /// <summary>Returns the reported description with an up-to-date instance order label.</summary>
    public static NodeDescription Complete(Node stored, NodeDescription next)
    {
        string[] order = AddToOrder(stored, Get(next, NodeProcesses.InstanceLabel));
        string label = order.Length > 1 ? string.Join(' ', order.TakeLast(MaxInstances)) : "";
        if (label == Get(next, OrderLabel))
        {
            return next;
        }

        NodeDescription completed = next.Clone();
        completed.Engine.Labels.Remove(OrderLabel);
        if (label.Length > 0)
        {
            completed.Engine.Labels.Add(OrderLabel, label);
        }

        return completed;
    }

    private static bool IsOtherMachine(NodeDescription? stored, NodeDescription? sent) =>
        stored is not null
        && sent is not null
        && Get(stored, NodeProcesses.InstanceLabel) != Get(sent, NodeProcesses.InstanceLabel)
        && stored.CsiInfo.Any(a =>
            a.NodeId.Length > 0 && sent.CsiInfo.Any(b => b.PluginName == a.PluginName && b.NodeId.Length > 0 && b.NodeId != a.NodeId)
        );

    private static string[] AddToOrder(Node stored, string instance)
    {
        NodeStatus.Types.State? state = stored.Status?.State;
        if (state == NodeStatus.Types.State.Down || instance.Length == 0)
        {
            return [];
        }

        string[] order = GetOrder(stored.Description);
        if (order.Contains(instance))
        {
            return order;
        }

        if (state == NodeStatus.Types.State.Ready)
        {
            return [.. order, instance];
        }

        // The previous process has exited, so the restarted one takes its place in the order.
        string former = Get(stored.Description, NodeProcesses.InstanceLabel);
        return [.. order.Select(id => id == former ? instance : id)];
    }

    private static string[] GetOrder(NodeDescription? description) =>
        (Get(description, OrderLabel) is { Length: > 0 } order ? order : Get(description, NodeProcesses.InstanceLabel)).Split(
            ' ',
            StringSplitOptions.RemoveEmptyEntries
        );

    private static string Get(NodeDescription? description, string label) => description?.Engine?.Labels.GetValueOrDefault(label) ?? "";
}
