// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core.Internal;
using Swarm.Store;
using Swarm.Store.Internal;

namespace Swarm.Manager;

/// <summary>
/// Decides which node has a host name, if several nodes report the same name (<see cref="NodeHostnames"/>): the first node.
/// </summary>
/// <remarks>
/// <list type="bullet">
/// <item>A machine that was installed again joins as a new node. It gets the name of its former node when that node is DOWN or removed.</item>
/// <item>A node that changes its name gets only a name that no other node has, also no node that is DOWN.</item>
/// <item>Nodes that got the same name from a SwarmKit leader keep it. Otherwise their tasks would end.</item>
/// </list>
/// </remarks>
internal static class HostnameReservations
{
    // Follows the id of the owner in the label, if the node had another name before.
    private const string Renamed = " renamed";

    /// <summary>Adds the owner of the host name to the description that a node sent, and removes what the node itself says about the owner.</summary>
    public static NodeDescription Complete(IStoreReader state, Node stored, NodeDescription next)
    {
        string owner = FindOwner(state, stored, next.Hostname);
        if (GetLabel(next) == owner)
        {
            return next;
        }

        NodeDescription completed = next.Clone();
        if (completed.Engine is null)
        {
            // All nodes of this project and of Docker describe an engine. To the scheduler, an engine without plugins is not the same as none.
            completed.Hostname = "";
            return completed;
        }

        completed.Engine.Labels.Remove(NodeHostnames.OwnerLabel);
        if (owner.Length > 0)
        {
            completed.Engine.Labels.Add(NodeHostnames.OwnerLabel, owner);
        }

        return completed;
    }

    /// <summary>
    /// Decides again about the nodes that report the host name of a node. Call this after that node went DOWN, was renamed or was removed. A
    /// machine that joined with the name gets it before a node that changed its name.
    /// </summary>
    /// <param name="nodeId">The id of the node that had the name.</param>
    public static void Release(IStoreTransaction tx, string nodeId)
    {
        Node[] candidates = tx.NodesWithHostnameOf(nodeId)
            .Where(n => GetLabel(n.Description).StartsWith(nodeId, StringComparison.Ordinal))
            .OrderBy(static n => GetLabel(n.Description).EndsWith(Renamed, StringComparison.Ordinal))
            .ToArray();
        foreach (Node node in candidates)
        {
            NodeDescription description = Complete(tx, node, node.Description);
            if (description != node.Description)
            {
                tx.Update(node.WithDescription(description));
            }
        }
    }

    private static string FindOwner(IStoreReader state, Node stored, string name)
    {
        string former = GetLabel(stored.Description);
        bool isSame = HasName(stored, name);
        if (name.Length == 0 || (isSame && former.Length == 0))
        {
            return "";
        }

        bool isRenamed = stored.Description is not null && !(isSame && !former.EndsWith(Renamed, StringComparison.Ordinal));
        Node? owner = state
            .NodesWithHostname(name)
            .FirstOrDefault(n =>
                n.Id != stored.Id
                && HasName(n, name)
                && GetLabel(n.Description).Length == 0
                && (isRenamed || n.Status?.State != NodeStatus.Types.State.Down)
            );
        return owner is null ? "" : owner.Id + (isRenamed ? Renamed : "");
    }

    private static bool HasName(Node node, string name) =>
        string.Equals(node.Description?.Hostname, name, StringComparison.OrdinalIgnoreCase);

    private static string GetLabel(NodeDescription? description) =>
        description?.Engine?.Labels.GetValueOrDefault(NodeHostnames.OwnerLabel) ?? "";
}
