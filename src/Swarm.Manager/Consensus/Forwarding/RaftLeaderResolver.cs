// SPDX-License-Identifier: Apache-2.0
using Swarm.Manager.Internal;
using Swarm.Raft;
using Swarm.Rpc;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>Resolves the current Raft leader. This type is thread-safe.</summary>
internal sealed class RaftLeaderResolver : ILeaderResolver
{
    private readonly RaftNode _node;
    private readonly RaftMemberTable _members;
    private readonly StoreWriter _writer;

    /// <summary>Initializes a new instance, which requires no cleanup.</summary>
    /// <param name="node">The local Raft node.</param>
    /// <param name="members">The Raft members and their addresses.</param>
    /// <param name="writer">The store writer. This manager is considered the leader only once the writer is accepting commands.</param>
    /// <param name="proposer">The source of leader change notifications.</param>
    public RaftLeaderResolver(RaftNode node, RaftMemberTable members, StoreWriter writer, RaftProposer proposer)
    {
        ArgumentNullException.ThrowIfNull(node);
        ArgumentNullException.ThrowIfNull(members);
        ArgumentNullException.ThrowIfNull(writer);
        ArgumentNullException.ThrowIfNull(proposer);
        _node = node;
        _members = members;
        _writer = writer;
        proposer.LeaderHasChanged += (_, _) => Raise();
        members.Changed += (_, _) => Raise();
        writer.LeadershipChanged += (_, _) => Raise();
    }

    public event EventHandler? Changed;

    public LeaderState Current
    {
        get
        {
            ulong term = _writer.LeadingTerm;
            if (term != 0)
            {
                return new LeaderState(term);
            }

            ulong leader = _node.Leader;
            if (leader == _node.Id)
            {
                return new LeaderState(0, IsCatchingUp: true);
            }

            if (leader != 0 && _members.Find(leader) is { } peer)
            {
                return new LeaderState(0, new ManagerPeer(peer.NodeId, peer.Address));
            }

            return default;
        }
    }

    private void Raise() => Changed?.Invoke(this, EventArgs.Empty);
}
