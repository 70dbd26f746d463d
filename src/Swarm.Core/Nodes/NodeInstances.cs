// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;

namespace Swarm.Core;

/// <summary>Finds two programs that run with the identity of one node, for example on machines from the same disk image.</summary>
/// <remarks>
/// Each start of a program has its own <i>instance</i> id. A new instance always gets the session, because it is usually a restart. If the
/// older instance takes the session back, both are running. Then the managers reject the newer one as a copy.
/// </remarks>
internal static class NodeInstances
{
    /// <summary>The engine label with the instance that has the session.</summary>
    public const string Label = "swarm.ext.v1.instance";

    /// <summary>The engine label with the instances that may still run, oldest first. The managers write it if there are several.</summary>
    public const string OrderLabel = "swarm.ext.v1.instances";

    /// <summary>The error for a copy.</summary>
    public const string CopyMessage =
        "another machine runs with the identity of this node, so this state directory is a copy. Do not put it into disk images";

    private const int MaxInstances = 8;

    /// <summary>Checks whether a description comes from a program that started while the program of the node was running.</summary>
    public static bool IsCopy(Node stored, NodeDescription? sent)
    {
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
        (string current, string instance) = (Get(stored.Description, Label), Get(next, Label));
        string[] order = GetOrder(stored.Description);
        if (stored.Status?.State == NodeStatus.Types.State.Down || instance.Length == 0)
        {
            order = [];
        }
        else if (!order.Contains(instance))
        {
            // After the end of a program, its restart keeps its rank.
            order =
                stored.Status?.State == NodeStatus.Types.State.Ready
                    ? [.. order, instance]
                    : [.. order.Select(id => id == current ? instance : id)];
        }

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

    private static string[] GetOrder(NodeDescription? description) =>
        (Get(description, OrderLabel) is { Length: > 0 } order ? order : Get(description, Label)).Split(
            ' ',
            StringSplitOptions.RemoveEmptyEntries
        );

    private static string Get(NodeDescription? description, string label) => description?.Engine?.Labels.GetValueOrDefault(label) ?? "";
}
