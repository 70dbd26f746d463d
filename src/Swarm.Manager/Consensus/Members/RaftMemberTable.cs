// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Google.Protobuf;
using Swarm.Api;
using Swarm.Raft;

namespace Swarm.Manager.Internal;

/// <summary>
/// The members of the Raft group. The table is part of the replicated state and changes with committed membership changes and snapshots. It
/// keeps the ids of removed members forever, because these ids must not be used again. The software of each member, and addresses that
/// members reported while there was no leader, are local data of this manager. Thread-safe.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class RaftMemberTable : IRaftPeerResolver
{
    private readonly Lock _gate = new();
    private readonly SortedDictionary<ulong, RaftMember> _members = [];

    // Removed id → whether a majority agreed to the removal, as far as this manager knows.
    private readonly SortedDictionary<ulong, bool> _removed = [];
    private readonly SortedDictionary<ulong, RaftPeerKind> _kinds = [];
    private readonly SortedDictionary<ulong, string> _reportedAddresses = [];
    private readonly SortedDictionary<ulong, RaftMember> _reportedManagers = [];
    private readonly Dictionary<ulong, bool> _removalReports = [];

    /// <summary>Raised after a member or its data changed. Handlers must return immediately.</summary>
    public event EventHandler? Changed;

    /// <summary>
    /// Raised when this member was removed. If a majority agreed to the removal, the report of one other member is enough. Otherwise a
    /// majority of the other members must report it, because a single member may have formed a new cluster after a loss of the majority.
    /// </summary>
    public event EventHandler? Removed;

    /// <summary>
    /// True if a majority of the other members has reported that the node of this manager was removed from the cluster. False if only the
    /// manager was removed from the Raft group.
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

    /// <summary>The members, ordered by Raft id. Do not change them.</summary>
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

    /// <summary>The software of each member, as far as it is known. Save it for the next start.</summary>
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

    /// <summary>The Raft ids of removed members. These ids must not be used again.</summary>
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

    /// <summary>Gets a member. Null if it is not known.</summary>
    public RaftPeer? Find(ulong id)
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
    /// Uses an address that a member reported about itself, until the log contains another address for this member. So the members can
    /// elect a leader after they all got new addresses. Does nothing if the member does not exist.
    /// </summary>
    /// <param name="id">The Raft id of the member.</param>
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
    /// Stores the address of a manager that is not in the log of this member yet. Example: the leader joined after this new member. This
    /// member needs the address to respond to the leader, and it receives the log only after its response.
    /// </summary>
    /// <param name="id">The Raft id of the manager.</param>
    /// <param name="nodeId">The node in the certificate of the manager. Only its last report is used.</param>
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

    /// <summary>Finds the member of a node.</summary>
    /// <returns>The member. Null if the node is not a member.</returns>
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
    public void SetKind(ulong id, RaftPeerKind kind)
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

    /// <summary>Records that another member says that this member was removed.</summary>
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

    /// <summary>Corrects an earlier <see cref="ReportRemoved"/>: the other member says that this member belongs to the group.</summary>
    /// <param name="by">The Raft id of the other member.</param>
    internal void ReportMember(ulong by)
    {
        lock (_gate)
        {
            _removalReports.Remove(by);
        }
    }

    /// <summary>Replaces all members, for example with the members of a snapshot or of a join response.</summary>
    /// <param name="members">The new members.</param>
    /// <param name="removed">Raft ids that must not be used again. An id is listed twice if a majority agreed to its removal.</param>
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

    /// <summary>Reads the membership change of a log entry. Managers change only one member in each entry.</summary>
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
    /// Creates the change that removes a member. Its context shows that a leader proposed it, so a majority agreed. If a new cluster is
    /// forced, the log gets removals without a context, and no other member agreed. The context is the removed member, because SwarmKit checks
    /// that each context is a member.
    /// </summary>
    internal static ConfChange CreateRemoval(RaftMember member) => new(ConfChangeType.RemoveNode, member.RaftId, member.ToByteArray());

    /// <summary>
    /// Returns whether a majority agreed to the removal of a member. Also false if this manager does not know it, because it got the removal
    /// from a SwarmKit manager.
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

    /// <summary>Processes the report of another member that a majority removed this member. One such report is enough.</summary>
    internal void ReportRemovedByQuorum() => Removed?.Invoke(this, EventArgs.Empty);

    /// <summary>Applies a committed membership change.</summary>
    /// <exception cref="InvalidProtocolBufferException">The data of the member is invalid. The table is unchanged.</exception>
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
            // SwarmKit's format has no field for the kind of a removal. SwarmKit ignores a repeated id.
            IEnumerable<ulong> byQuorum = _removed.Where(static r => r.Value).Select(static r => r.Key);
            return new ClusterSnapshot { Members = { _members.Values }, Removed = { _removed.Keys, byQuorum } };
        }
    }

    // Call this method under the lock. An address that changed in the log is newer than a reported address.
    private void Store(RaftMember member, RaftMember? before)
    {
        if (before?.Addr != member.Addr)
        {
            _reportedAddresses.Remove(member.RaftId);
        }

        _reportedManagers.Remove(member.RaftId);
        _members[member.RaftId] = WithoutStatus(member);
    }

    // True for a majority of the members except this member.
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
