// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Swarm.Api;
using Swarm.Api.Objects;

namespace Swarm.Manager;

/// <summary>
/// The current managers of the cluster and their status. The list is not part of the replicated state: each manager updates its own list.
/// Thread-safe.
/// </summary>
public sealed class ManagerStatusList
{
    /// <summary>The weight of a manager that is not reachable, or cannot vote yet. Agents of SwarmKit then prefer other managers.</summary>
    /// <remarks>Only for other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public const int MissingWeight = 1;

    private volatile IReadOnlyList<ManagerMember> _members = [];

    /// <summary>Raised after the list changed, on the thread that changed the list.</summary>
    public event EventHandler? Changed;

    /// <summary>The managers of the cluster.</summary>
    public IReadOnlyList<ManagerMember> Members => _members;

    /// <summary>Replaces the list.</summary>
    /// <param name="members">All managers.</param>
    internal void Set(IReadOnlyList<ManagerMember> members)
    {
        ArgumentNullException.ThrowIfNull(members);
        if (!_members.SequenceEqual(members))
        {
            _members = [.. members];
            Changed?.Invoke(this, EventArgs.Empty);
        }
    }

    /// <summary>Adds the manager status to a node, for responses of the API.</summary>
    /// <param name="node">The stored node.</param>
    /// <returns>A copy of the node with the status. If the node is not a manager, the node itself.</returns>
    /// <remarks>Only for other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public Node WithManagerStatus(Node node)
    {
        ArgumentNullException.ThrowIfNull(node);
        ManagerMember? member = _members.FirstOrDefault(member => member.NodeId == node.Id);
        return member is null ? node : node.WithManagerStatus(member.ToStatus());
    }

    /// <summary>Converts a list to the form that workers receive.</summary>
    /// <returns>All managers. The reachable ones have equal weights.</returns>
    internal static IReadOnlyList<WeightedPeer> ToPeers(IReadOnlyList<ManagerMember> members)
    {
        const int Weight = 10;
        return
        [
            .. members.Select(member => new WeightedPeer
            {
                Peer = new Api.Peer { NodeId = member.NodeId, Addr = member.Addr },
                Weight = member.Reachability == RaftMemberStatus.Types.Reachability.Reachable ? Weight : MissingWeight,
            }),
        ];
    }
}
