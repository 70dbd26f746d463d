// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Swarm.Api;
using Swarm.Api.Objects;

namespace Swarm.Core.Internal;

/// <summary>Finds two programs that run with the identity of one node, for example on machines from the same disk image.</summary>
/// <remarks>
/// Each start of a program has its own <i>instance</i> id. A new instance always gets the session, because it is usually a restart. If the
/// older instance takes the session back, both are running. Then the managers reject the newer one as a copy. A new instance
/// that the volume plugins know as another machine is rejected at once: the managers would attach the volumes of the node to the wrong machine.
/// </remarks>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class NodeInstances
{
    /// <summary>The engine label with the instance that has the session.</summary>
    public const string Label = "swarm.ext.v1.instance";

    /// <summary>The engine label with the instances that may still run, oldest first. The managers write it if there are several.</summary>
    internal const string OrderLabel = "swarm.ext.v1.instances";

    /// <summary>The <see cref="SwarmException.Reason"/> with which a manager rejects a copy.</summary>
    public const string CopyReason = "node-is-copy";

    /// <summary>The error for a copy.</summary>
    public const string CopyMessage =
        "another machine runs with the identity of this node, so this state directory is a copy. Do not put it into disk images";

    private const int MaxInstances = 8;

    /// <summary>Checks whether a description comes from a program that started while the program of the node was running.</summary>
    public static bool IsCopy(Node stored, NodeDescription? sent)
    {
        // A node is not READY for a moment when it opens a new session.
        if (stored.Status?.State != NodeStatus.Types.State.Down && IsOtherMachine(stored.Description, sent))
        {
            return true;
        }

        string[] order = GetOrder(stored.Description);
        return stored.Status?.State != NodeStatus.Types.State.Down
            && Array.IndexOf(order, Get(stored.Description, Label)) is >= 0 and int current
            && Array.IndexOf(order, Get(sent, Label)) > current;
    }

    /// <summary>Checks whether an older instance has taken the session back with this change of a node.</summary>
    public static bool HasFoundCopy(Node before, Node after) =>
        Get(before.Description, Label) != Get(after.Description, Label) && IsCopy(after, before.Description);

    /// <summary>Sets the order of the instances in the description that a node sent.</summary>
    public static NodeDescription Complete(Node stored, NodeDescription next)
    {
        string[] order = AddToOrder(stored, Get(next, Label));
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
        && Get(stored, Label) != Get(sent, Label)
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

        // The former program has ended. Its restart keeps its rank.
        string former = Get(stored.Description, Label);
        return [.. order.Select(id => id == former ? instance : id)];
    }

    private static string[] GetOrder(NodeDescription? description) =>
        (Get(description, OrderLabel) is { Length: > 0 } order ? order : Get(description, Label)).Split(
            ' ',
            StringSplitOptions.RemoveEmptyEntries
        );

    private static string Get(NodeDescription? description, string label) => description?.Engine?.Labels.GetValueOrDefault(label) ?? "";
}
