// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Swarm.Api;
using Swarm.Api.Objects;

namespace Swarm.Manager;

/// <summary>
/// The cluster's current managers and their status. Each manager maintains this list locally; it is not replicated. Thread-safe.
/// </summary>
public sealed class ManagerStatusList
{
    /// <summary>
    /// The weight given to a manager that is unreachable or cannot vote yet, so that SwarmKit agents prefer other managers.
    /// </summary>
    /// <remarks>Intended for use by other Swarm packages only.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public const int MissingWeight = 1;

    private volatile IReadOnlyList<ManagerMember> _members = [];

    /// <summary>Raised after the list changes, on the thread that changed it.</summary>
    public event EventHandler? Changed;

    /// <summary>Gets the cluster's managers.</summary>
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

    /// <summary>Adds the manager status to a node for use in API responses.</summary>
    /// <param name="node">The stored node.</param>
    /// <returns>A copy of the node with the status, or the original if it is not a manager.</returns>
    /// <remarks>Intended for use by other Swarm packages only.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public Node WithManagerStatus(Node node)
    {
        ArgumentNullException.ThrowIfNull(node);
        ManagerMember? member = _members.FirstOrDefault(member => member.NodeId == node.Id);
        return member is null ? node : node.WithManagerStatus(member.ToStatus());
    }

    /// <summary>Converts managers to the weighted peer list sent to workers.</summary>
    /// <returns>All managers, with the reachable ones weighted equally.</returns>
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
