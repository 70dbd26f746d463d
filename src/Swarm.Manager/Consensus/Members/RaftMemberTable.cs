// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Google.Protobuf;
using Swarm.Api;
using Swarm.Raft;

namespace Swarm.Manager.Internal;

/// <summary>
/// Tracks the members of the Raft group as replicated state, updated from committed membership changes and snapshots. Removed IDs are kept
/// forever to prevent reuse. Each member's implementation and any addresses reported while there was no leader are tracked locally only.
/// This type is thread-safe.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class RaftMemberTable : IRaftPeerResolver
{
    private readonly Lock _gate = new();
    private readonly SortedDictionary<ulong, RaftMember> _members = [];

    // Maps each removed ID to whether a quorum is known to have agreed to the removal.
    private readonly SortedDictionary<ulong, bool> _removed = [];
    private readonly SortedDictionary<ulong, RaftPeerKind> _kinds = [];
    private readonly SortedDictionary<ulong, string> _reportedAddresses = [];
    private readonly SortedDictionary<ulong, RaftMember> _reportedManagers = [];
    private readonly Dictionary<ulong, bool> _removalReports = [];

    /// <summary>Occurs when a member is added, updated or removed. Handlers must not block.</summary>
    public event EventHandler? Changed;

    /// <summary>
    /// Occurs when this member learns that it has been removed. One report is enough if a quorum agreed to the removal. Otherwise, a
    /// majority of the other members must report it, since a single member may have forced a new cluster after losing quorum.
    /// </summary>
    public event EventHandler? Removed;

    /// <summary>
    /// Gets whether a majority of the other members have reported that this node was removed from the cluster, not just from the Raft
    /// group.
    /// </summary>
    public bool IsNodeRemoved
    {
        get
        {
            lock (_gate)
            {
                return IsQuorum(_removalReports.Where(static said => said.Value));
            }
        }
    }

    /// <summary>Gets the members, ordered by Raft ID. Do not modify them.</summary>
    public IReadOnlyList<RaftMember> All
    {
        get
        {
            lock (_gate)
            {
                return [.. _members.Values];
            }
        }
    }

    /// <summary>Gets the implementation each member is known to run, to be persisted across restarts.</summary>
    internal IReadOnlyDictionary<ulong, RaftPeerKind> Kinds
    {
        get
        {
            lock (_gate)
            {
                return new SortedDictionary<ulong, RaftPeerKind>(_kinds);
            }
        }
    }

    /// <summary>Gets the Raft IDs of removed members, which must never be reused.</summary>
    internal IReadOnlyList<ulong> RemovedIds
    {
        get
        {
            lock (_gate)
            {
                return [.. _removed.Keys];
            }
        }
    }

    RaftPeer? IRaftPeerResolver.Find(ulong id) => Find(id);

    void IRaftPeerResolver.SetKind(ulong id, RaftPeerKind kind) => SetKind(id, kind);

    /// <summary>Returns a member's latest known address, which may be newer than the one in the log.</summary>
    public string GetAddress(RaftMember member) => Find(member.RaftId)?.Address ?? member.Addr;

    /// <summary>Returns the specified member, or null if it is unknown.</summary>
    internal RaftPeer? Find(ulong id)
    {
        lock (_gate)
        {
            return _members.TryGetValue(id, out RaftMember? member) || _reportedManagers.TryGetValue(id, out member)
                ? new RaftPeer(id, member.NodeId, _reportedAddresses.GetValueOrDefault(id, member.Addr), _kinds.GetValueOrDefault(id))
                {
                    IsOnlyReported = !_members.ContainsKey(id),
                }
                : null;
        }
    }

    /// <summary>
    /// Uses a member's self-reported address until the log records a newer one, so that a leader can be elected even after every address
    /// has changed. Unknown members are ignored.
    /// </summary>
    /// <param name="id">The member's Raft ID.</param>
    /// <param name="address">The address, as HOST:PORT.</param>
    internal void ReportAddress(ulong id, string address)
    {
        ArgumentException.ThrowIfNullOrEmpty(address);
        lock (_gate)
        {
            if (!_members.TryGetValue(id, out RaftMember? member) || _reportedAddresses.GetValueOrDefault(id, member.Addr) == address)
            {
                return;
            }

            if (member.Addr == address)
            {
                _reportedAddresses.Remove(id);
            }
            else
            {
                _reportedAddresses[id] = address;
            }
        }

        Changed?.Invoke(this, EventArgs.Empty);
    }

    /// <summary>
    /// Records the address of a manager that is not yet in the local log, such as a leader that joined after this member. The address is
    /// needed to reply to that leader, which sends the log only after getting a reply.
    /// </summary>
    /// <param name="id">The manager's Raft ID.</param>
    /// <param name="nodeId">The node ID from the manager's certificate. Only the latest report per node is kept.</param>
    /// <param name="address">The address, as HOST:PORT.</param>
    internal void ReportManager(ulong id, string nodeId, string address)
    {
        lock (_gate)
        {
            if (_members.ContainsKey(id) || _removed.ContainsKey(id) || _reportedManagers.GetValueOrDefault(id)?.Addr == address)
            {
                return;
            }

            foreach (ulong old in _reportedManagers.Where(m => m.Value.NodeId == nodeId).Select(static m => m.Key).ToList())
            {
                _reportedManagers.Remove(old);
            }

            _reportedManagers[id] = new RaftMember
            {
                RaftId = id,
                NodeId = nodeId,
                Addr = address,
            };
        }

        Changed?.Invoke(this, EventArgs.Empty);
    }

    /// <summary>Finds a member by node ID.</summary>
    /// <returns>The member, or null if the node is not a member.</returns>
    public RaftMember? FindByNode(string nodeId) => All.FirstOrDefault(member => member.NodeId == nodeId);

    /// <summary>Gets whether a member was removed from the group.</summary>
    public bool IsRemoved(ulong id)
    {
        lock (_gate)
        {
            return _removed.ContainsKey(id);
        }
    }

    /// <summary>Records which implementation a member runs.</summary>
    internal void SetKind(ulong id, RaftPeerKind kind)
    {
        lock (_gate)
        {
            if (_kinds.GetValueOrDefault(id) == kind)
            {
                return;
            }

            _kinds[id] = kind;
        }

        Changed?.Invoke(this, EventArgs.Empty);
    }

    /// <summary>Records a peer's report that this member has been removed.</summary>
    public void ReportRemoved(ulong by, bool withNode)
    {
        lock (_gate)
        {
            _removalReports[by] = withNode;
            if (!IsQuorum(_removalReports))
            {
                return;
            }
        }

        Removed?.Invoke(this, EventArgs.Empty);
    }

    /// <summary>Retracts an earlier <see cref="ReportRemoved"/> after the peer confirms that this member is in the group.</summary>
    /// <param name="by">The peer's Raft ID.</param>
    internal void ReportMember(ulong by)
    {
        lock (_gate)
        {
            _removalReports.Remove(by);
        }
    }

    /// <summary>Replaces all members, for example from a snapshot or join response.</summary>
    /// <param name="members">The new members.</param>
    /// <param name="removed">Raft IDs that must not be reused. An ID appears twice if a quorum agreed to its removal.</param>
    internal void Reset(IEnumerable<RaftMember> members, IEnumerable<ulong> removed)
    {
        ArgumentNullException.ThrowIfNull(members);
        ArgumentNullException.ThrowIfNull(removed);
        lock (_gate)
        {
            var before = new SortedDictionary<ulong, RaftMember>(_members);
            _members.Clear();
            foreach (RaftMember member in members)
            {
                Store(member, before.GetValueOrDefault(member.RaftId));
            }

            var listed = new HashSet<ulong>();
            foreach (ulong id in removed)
            {
                _removed[id] = !listed.Add(id) || _removed.GetValueOrDefault(id);
            }
        }

        Changed?.Invoke(this, EventArgs.Empty);
    }

    /// <summary>Decodes the membership change in a log entry. Managers change only one member per entry.</summary>
    internal static ConfChange ReadChange(in LogEntry entry)
    {
        if (entry.Type == EntryType.ConfChange)
        {
            return ConfChange.Decode(entry.Data.Span);
        }

        ConfChangeV2 change = ConfChangeV2.Decode(entry.Data.Span);
        return new ConfChange(change.Changes[0].Type, change.Changes[0].NodeId, change.Context);
    }

    /// <summary>
    /// Creates a change that removes a member. A non-empty context marks the removal as agreed by a quorum, unlike those written when a new
    /// cluster is forced. The context holds the removed member because SwarmKit requires every context to be a member.
    /// </summary>
    internal static ConfChange CreateRemoval(RaftMember member) => new(ConfChangeType.RemoveNode, member.RaftId, member.ToByteArray());

    /// <summary>
    /// Returns whether a quorum is known to have agreed to a member's removal. Removals received from SwarmKit lack this information and
    /// return false.
    /// </summary>
    internal bool IsRemovedByQuorum(ulong id)
    {
        lock (_gate)
        {
            return _removed.GetValueOrDefault(id);
        }
    }

    /// <summary>Returns whether another member has reported that this member was removed.</summary>
    internal bool HasReportedRemoval(ulong id)
    {
        lock (_gate)
        {
            return _removalReports.ContainsKey(id);
        }
    }

    /// <summary>Handles a peer's report that a quorum has removed this member. A single report is enough.</summary>
    internal void ReportRemovedByQuorum() => Removed?.Invoke(this, EventArgs.Empty);

    /// <summary>Applies a committed membership change.</summary>
    /// <exception cref="InvalidProtocolBufferException">The member data is invalid. The table is left unchanged.</exception>
    internal void Apply(ConfChange change)
    {
        switch (change.Type)
        {
            case ConfChangeType.RemoveNode:
                Remove(change.NodeId, !change.Context.IsEmpty);
                break;
            case ConfChangeType.AddNode or ConfChangeType.UpdateNode or ConfChangeType.AddLearnerNode:
                RaftMember member = RaftMember.Parser.ParseFrom(change.Context.Span);
                member.RaftId = change.NodeId;
                AddOrUpdate(member);
                break;
        }
    }

    internal void AddOrUpdate(RaftMember member)
    {
        lock (_gate)
        {
            if (_removed.ContainsKey(member.RaftId))
            {
                return;
            }

            Store(member, _members.GetValueOrDefault(member.RaftId));
        }

        Changed?.Invoke(this, EventArgs.Empty);
    }

    internal void Remove(ulong id, bool byQuorum = false)
    {
        lock (_gate)
        {
            _members.Remove(id);
            _removed[id] = byQuorum || _removed.GetValueOrDefault(id);
            _kinds.Remove(id);
            _reportedAddresses.Remove(id);
            _reportedManagers.Remove(id);
        }

        Changed?.Invoke(this, EventArgs.Empty);
    }

    internal ClusterSnapshot ToSnapshot()
    {
        lock (_gate)
        {
            // SwarmKit's format has no flag for quorum-agreed removals, so list those IDs twice. SwarmKit ignores duplicates.
            IEnumerable<ulong> byQuorum = _removed.Where(static r => r.Value).Select(static r => r.Key);
            return new ClusterSnapshot { Members = { _members.Values }, Removed = { _removed.Keys, byQuorum } };
        }
    }

    // The caller must hold the lock. An address change in the log supersedes a self-reported address.
    private void Store(RaftMember member, RaftMember? before)
    {
        if (before?.Addr != member.Addr)
        {
            _reportedAddresses.Remove(member.RaftId);
        }

        _reportedManagers.Remove(member.RaftId);
        _members[member.RaftId] = WithoutStatus(member);
    }

    // True if the reports come from a majority of the other members.
    private bool IsQuorum(IEnumerable<KeyValuePair<ulong, bool>> reports) =>
        2 * reports.Count(s => _members.ContainsKey(s.Key)) > _members.Count - 1;

    // Removes the status, because it is not part of the replicated state.
    private static RaftMember WithoutStatus(RaftMember member) =>
        new()
        {
            RaftId = member.RaftId,
            NodeId = member.NodeId,
            Addr = member.Addr,
        };
}
