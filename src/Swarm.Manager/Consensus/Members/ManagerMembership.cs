// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Manager.Internal;
using Swarm.Raft;
using Swarm.Raft.Internal;
using Swarm.Rpc;
using Swarm.Store;
using Swarm.Store.Internal;

namespace Swarm.Manager;

/// <summary>
/// Adds managers to the Raft group and removes them. It makes one change at a time. It rejects a change if less than a majority of the
/// remaining members would be reachable (Raft thesis §4, and <c>MembershipRules</c> in Swarm.Raft). Works only on the leader. Thread-safe.
/// </summary>
/// <remarks>
/// A new manager starts as a learner: it receives the log, but it does not count for the majority (Raft thesis §4.2.1). So the cluster
/// continues if the new manager crashes while it joins. <see cref="RoleManager"/> lets it vote later. A manager becomes a learner again
/// before it is removed. SwarmKit managers do not support learners. If one of the managers is a SwarmKit manager, the new manager can vote
/// immediately.
/// </remarks>
internal sealed class ManagerMembership : IManagerMembership
{
    /// <summary>The error message if the last manager would be removed.</summary>
    internal const string LastManager = "the last manager cannot be removed from the cluster";

    // A learner can vote if it lacks at most this number of committed entries.
    private const ulong MaxMissingEntries = 1000;

    private const string NoQuorum =
        "after this change, too few managers would be reachable for a majority. First restart the managers that are not reachable";

    private static readonly TimeSpan ChangeTimeout = TimeSpan.FromSeconds(30);
    private readonly StoreWriter _writer;
    private readonly RaftNode _node;
    private readonly RaftMemberTable _members;
    private readonly ManagerProbe _probe;
    private readonly Mailbox _mailbox;
    private readonly SeededRandom _random;
    private Task _lastChange = Task.CompletedTask;

    /// <summary>Creates the membership service of a manager.</summary>
    /// <param name="writer">The writer of the store. Membership changes use the same queue, so that object versions are equal to log
    /// indexes.</param>
    /// <param name="node">The Raft node of this manager.</param>
    /// <param name="members">The members of the Raft group.</param>
    /// <param name="connector">Connects to new managers, to check their address.</param>
    /// <param name="mailbox">Runs the work.</param>
    /// <param name="seed">Seed for the Raft ids of new members.</param>
    public ManagerMembership(
        StoreWriter writer,
        RaftNode node,
        RaftMemberTable members,
        IRpcConnector connector,
        Mailbox mailbox,
        ulong seed
    )
    {
        ArgumentNullException.ThrowIfNull(writer);
        ArgumentNullException.ThrowIfNull(node);
        ArgumentNullException.ThrowIfNull(members);
        ArgumentNullException.ThrowIfNull(connector);
        ArgumentNullException.ThrowIfNull(mailbox);
        _writer = writer;
        _node = node;
        _members = members;
        _probe = new ManagerProbe(connector, mailbox.Time);
        _mailbox = mailbox;
        _random = new SeededRandom(seed);
    }

    /// <summary>The nodes of the managers that cannot vote yet.</summary>
    internal IReadOnlyList<string> Learners => [.. _node.Members.Learners.Select(id => _members.Find(id)?.NodeId).OfType<string>()];

    /// <summary>Called after a new manager replaced a member that can never return. The text is the id of the new manager's node.</summary>
    internal Action<RaftMember, string> Replaced { get; init; } = static (_, _) => { };

    public Task<RaftMember> AddAsync(string nodeId, string address) =>
        RunExclusiveAsync(async () =>
        {
            CheckIsManager(nodeId);
            RaftMember? known = _members.FindByNode(nodeId);
            if (known is not null && await HasLostLogAsync(known, address))
            {
                // The member lost its vote and the entries that it acknowledged. With its old id, it could vote twice, or committed entries
                // could be lost. So it gets a new id.
                await AppendAsync("raft.remove", RaftMemberTable.CreateRemoval(known));
                known = null;
            }

            if (known is null)
            {
                return await AddNewAsync(nodeId, address);
            }

            return known.Addr == address
                ? known
                : await StoreAsync(ConfChangeType.UpdateNode, known.RaftId, nodeId, address, await _probe.IsNativeAsync(nodeId, address));
        });

    public Task RemoveAsync(ulong id, bool force = false) => RunExclusiveAsync(() => RemoveMemberAsync(id, force));

    public Task<bool> TransferLeadershipAsync() =>
        RunExclusiveAsync(async () => await TransferLeadershipAsync(FindStayingSuccessor(await _node.GetStatusAsync())));

    private void CheckIsManager(string nodeId)
    {
        if (_writer.Committed.Get<Node>(nodeId) is not { Spec.DesiredRole: NodeRole.Manager } node)
        {
            throw new SwarmException(
                SwarmErrorCode.FailedPrecondition,
                $"node {nodeId} must not become a manager: it was demoted or removed. To promote it, run 'swarmctl node promote {nodeId}' first"
            );
        }

        if (node.Role != NodeRole.Manager)
        {
            // The node still has its old manager certificate. When it gets its worker certificate, it stops its manager part.
            throw new SwarmException(
                SwarmErrorCode.Unavailable,
                $"node {nodeId} was demoted and promoted again. It must first renew its certificate"
            );
        }
    }

    private async Task<RaftMember> AddNewAsync(string nodeId, string address)
    {
        // This node was removed from the group to become a worker, but may not know that yet. Do not add it again.
        if (_writer.Committed.Get<Node>(nodeId) is { Spec.DesiredRole: NodeRole.Worker })
        {
            throw new SwarmException(
                SwarmErrorCode.FailedPrecondition,
                $"node {nodeId} was demoted to a worker. To promote it, run 'swarmctl node promote {nodeId}' first"
            );
        }

        bool isNative = await _probe.IsNativeAsync(nodeId, address);
        if (!isNative && Learners is [string joining, ..])
        {
            // If a SwarmKit manager becomes the leader, it never lets a learner vote.
            throw new SwarmException(
                SwarmErrorCode.Unavailable,
                $"node {joining} is still becoming a manager. Try again when it runs, or first run 'swarmctl node demote {joining}'"
            );
        }

        await RemoveFormerAsync(nodeId, address, isNative);
        ConfChangeType type = isNative && AreOthersNative() ? ConfChangeType.AddLearnerNode : ConfChangeType.AddNode;
        return await StoreAsync(type, NewId(), nodeId, address, isNative);
    }

    private async Task<RaftMember> StoreAsync(ConfChangeType type, ulong id, string nodeId, string address, bool isNative)
    {
        var member = new RaftMember
        {
            RaftId = id,
            NodeId = nodeId,
            Addr = address,
        };
        await AppendAsync("raft.add", new ConfChange(type, id, member.ToByteArray()));
        if (isNative)
        {
            // Otherwise, the next new manager could vote immediately, because this one could be a SwarmKit manager.
            _members.SetKind(id, RaftPeerKind.Native);
        }

        return member;
    }

    private async Task<bool> RemoveMemberAsync(ulong id, bool force)
    {
        if (_members.All.FirstOrDefault(m => m.RaftId == id) is not { } member)
        {
            return true;
        }

        RaftStatus status = await _node.GetStatusAsync();
        bool isVoter = status.Configuration.Voters.Contains(id);
        if (MembershipRules.IsLastVoter(status, id))
        {
            throw new SwarmException(SwarmErrorCode.FailedPrecondition, LastManager);
        }

        bool keepsQuorum = !isVoter || await KeepsQuorumAsync(status, ConfChangeType.RemoveNode, member);
        if (!keepsQuorum && !force)
        {
            throw new SwarmException(SwarmErrorCode.FailedPrecondition, NoQuorum);
        }

        if (id == _node.Id)
        {
            ulong staying = FindStayingSuccessor(status);
            await TransferLeadershipAsync(staying != 0 ? staying : MembershipRules.FindSuccessor(status));
            throw new SwarmException(
                SwarmErrorCode.NotLeader,
                "this manager has transferred its leadership so that it can be removed. Send the request to the new leader"
            );
        }

        if (isVoter && keepsQuorum && AreOthersNative())
        {
            // The leader can crash before the others know that this change is committed. Then the next leader needs the vote of this member.
            // A learner can still give it. A removed member deletes its log, and a group of two would never have a leader again.
            // Without a majority afterwards, the group could not commit a second change. So a forced removal is one change.
            await AppendAsync("raft.learner", new ConfChange(ConfChangeType.AddLearnerNode, id, member.ToByteArray()));
        }

        await AppendAsync("raft.remove", RaftMemberTable.CreateRemoval(member));
        return true;
    }

    /// <summary>Lets a new manager vote, if it is running and has received the log.</summary>
    /// <returns>True if the manager can vote now, or is no longer a member. False if it is not ready yet.</returns>
    internal Task<bool> TryAddVoteAsync(string nodeId) =>
        RunExclusiveAsync(async () =>
        {
            RaftStatus status = await _node.GetStatusAsync();
            if (_members.FindByNode(nodeId) is not { } member || !status.Configuration.Learners.Contains(member.RaftId))
            {
                return true;
            }

            if (
                !MembershipRules.CanVote(status, member.RaftId, MaxMissingEntries)
                || !await KeepsQuorumAsync(status, ConfChangeType.AddNode, member)
            )
            {
                return false;
            }

            await AppendAsync("raft.vote", new ConfChange(ConfChangeType.AddNode, member.RaftId, member.ToByteArray()));
            return true;
        });

    // SwarmKit managers do not support learners.
    private bool AreOthersNative() => _members.All.All(m => m.RaftId == _node.Id || _members.Find(m.RaftId)?.Kind == RaftPeerKind.Native);

    // A manager that responded in the last election timeout can have lost its disk since then. So it must also store a new entry.
    private async Task<bool> KeepsQuorumAsync(RaftStatus status, ConfChangeType change, RaftMember changed)
    {
        ulong[] voters = MembershipRules.VotersAfter(status, change, changed.RaftId);
        if (!MembershipRules.IsQuorumActive(status, voters))
        {
            return false;
        }

        // This entry changes nothing. If this manager no longer leads afterwards, the change itself fails with the right error.
        ulong entry = await AppendAsync("raft.update", new ConfChange(ConfChangeType.UpdateNode, changed.RaftId, changed.ToByteArray()));
        return await _node.IsStoredByQuorumAsync(voters, entry) || !_writer.IsLeading;
    }

    private ulong FindStayingSuccessor(RaftStatus status) =>
        MembershipRules.FindSuccessor(status, id =>
            _writer.Committed.Get<Node>(_members.Find(id)?.NodeId ?? "") is not { } node
            || (node.Spec.DesiredRole == NodeRole.Manager && !node.HasAnnouncedStop())
        );

    private async Task<bool> TransferLeadershipAsync(ulong next)
    {
        if (next == 0 || !_writer.IsLeading)
        {
            return false;
        }

        ulong term = _writer.LeadingTerm;
        var ended = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        void OnLeadershipChanged(object? sender, LeadershipChangedEventArgs e) => ended.TrySetResult();
        _writer.LeadershipChanged += OnLeadershipChanged;
        try
        {
            if (_writer.LeadingTerm != term)
            {
                return false;
            }

            await _writer.DrainAsync();
            _node.TransferLeadership(next);
            bool inTime = true;
            using ITimer late = _mailbox.Time.CreateTimer(
                _ =>
                {
                    inTime = false;
                    _node.StepDown(term);
                },
                null,
                2 * _node.ElectionTimeout,
                Timeout.InfiniteTimeSpan
            );
            await ended.Task;
            return inTime;
        }
        finally
        {
            _writer.LeadershipChanged -= OnLeadershipChanged;
        }
    }

    private async Task<ulong> AppendAsync(string name, ConfChange change)
    {
        using var limit = new CancellationTokenSource(ChangeTimeout, _mailbox.Time);
        try
        {
            return await _writer.AppendAsync(name, change, limit.Token);
        }
        catch (OperationCanceledException)
        {
            throw new SwarmException(
                SwarmErrorCode.OutcomeUnknown,
                $"the membership change was not completed within {GoDuration.Format(ChangeTimeout)}. It may still complete later"
            );
        }
    }

    // A machine that lost its state directory joins as a new node at its former address. Its former member can never return, but would count
    // for the majority. A machine that is only off can have lost its address to another one, so its node must be down for some time.
    private async Task RemoveFormerAsync(string nodeId, string address, bool isNative)
    {
        if (_members.All.FirstOrDefault(m => m.Addr == address && m.NodeId != nodeId) is not { } former)
        {
            return;
        }

        RaftStatus status = await _node.GetStatusAsync();
        if (
            former.RaftId == _node.Id
            || MembershipRules.IsActive(status, former.RaftId)
            || _writer.Committed.Get<Node>(former.NodeId) is { Status.State: not NodeStatus.Types.State.Down }
        )
        {
            if (!isNative)
            {
                return; // A SwarmKit manager does not repeat its request. An operator must demote its former node.
            }

            throw new SwarmException(
                SwarmErrorCode.Unavailable,
                $"until a moment ago, {address} was the address of manager {former.NodeId}. Wait until that node is DOWN"
            );
        }

        await _writer.SubmitAsync("node.replaced", tx => RoleManager.Demote(tx, former.NodeId));
        await RemoveMemberAsync(former.RaftId, force: false);
        Replaced(former, nodeId);
    }

    // Checks whether a known member has lost its log. The member responds at the given address, which can be new. With only two voters, the
    // leader could not commit the removal of the other voter without its vote. Both voters also have all committed entries. So the member
    // keeps its id in that case. Among our managers, each voter has had a log, also if this leader has never heard of it.
    private async Task<bool> HasLostLogAsync(RaftMember member, string address)
    {
        RaftStatus status = await _node.GetStatusAsync();
        bool isNeeded = status.Configuration.Voters.Count <= 2 && status.Configuration.Voters.Contains(member.RaftId);
        return member.RaftId != _node.Id
            && !isNeeded
            && (
                status.Members.Any(m => m.Id == member.RaftId && m.Match > 0)
                || (status.Configuration.IsVoter(member.RaftId) && AreOthersNative())
            )
            && await _probe.HasNoLogAsync(member, address);
    }

    private ulong NewId()
    {
        // Like SwarmKit, use 63 random bits. Never use 0, or the id of a current or removed member.
        while (true)
        {
            ulong id = (_random.NextUInt64() >> 1) + 1;
            if (_members.Find(id) is null && !_members.IsRemoved(id))
            {
                return id;
            }
        }
    }

    private Task<T> RunExclusiveAsync<T>(Func<Task<T>> work) =>
        _mailbox.RunAsync(async () =>
        {
            Task before = _lastChange;
            var done = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            _lastChange = done.Task;
            await before;
            try
            {
                return _writer.IsLeading
                    ? await work()
                    : throw new SwarmException(SwarmErrorCode.NotLeader, "this manager is not the leader");
            }
            catch (RaftException e)
            {
                throw new SwarmException(
                    SwarmErrorCode.Unavailable,
                    $"the Raft node of this manager has stopped ({e.Message}). Try another manager",
                    e
                );
            }
            finally
            {
                done.SetResult();
            }
        });
}
