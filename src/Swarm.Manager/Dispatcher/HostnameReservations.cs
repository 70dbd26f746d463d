// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core.Internal;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>Resolves host name conflicts in favor of the first node to report the name (see <see cref="NodeReports"/>).</summary>
/// <remarks>
/// <list type="bullet">
/// <item>A reinstalled machine joins as a new node and takes over the name once its former node is DOWN or removed.</item>
/// <item>A renamed node cannot take a name held by another node, even one that is DOWN.</item>
/// <item>Nodes that were given duplicate names by a SwarmKit leader keep them, since their tasks would otherwise be stopped.</item>
/// </list>
/// </remarks>
internal static class HostnameReservations
{
    // Appended to the owner ID in the label if the node previously had a different name.
    private const string Renamed = " renamed";

    /// <summary>Records the host name's owner in a node's description, replacing any value that the node supplied.</summary>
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
            // There is no engine to label, which never happens with native or Docker nodes. Clear the name rather than add one, because the
            // scheduler treats an engine without plugins differently from no engine.
            completed.Hostname = "";
            return completed;
        }

        completed.Engine.Labels.Remove(NodeReports.HostnameOwnerLabel);
        if (owner.Length > 0)
        {
            completed.Engine.Labels.Add(NodeReports.HostnameOwnerLabel, owner);
        }

        return completed;
    }

    /// <summary>
    /// Reassigns a host name after its owner goes DOWN, is renamed or is removed. Nodes that joined with the name take priority over
    /// renamed nodes.
    /// </summary>
    /// <param name="nodeId">The previous owner's node ID.</param>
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
        description?.Engine?.Labels.GetValueOrDefault(NodeReports.HostnameOwnerLabel) ?? "";
}
