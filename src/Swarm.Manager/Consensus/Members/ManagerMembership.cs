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
/// Adds and removes Raft members on the leader, one change at a time. A change is rejected if it would leave no reachable quorum (see Raft
/// thesis §4 and <c>MembershipRules</c> in Swarm.Raft). This type is thread-safe.
/// </summary>
/// <remarks>
/// A new manager joins as a learner, which receives the log but does not count toward quorum (Raft thesis §4.2.1), so a crash while joining
/// cannot stall the cluster. <see cref="RoleManager"/> later promotes it to voter. A manager reverts to learner before it is removed.
/// SwarmKit does not support learners, so in a mixed cluster new managers vote immediately.
/// </remarks>
internal sealed class ManagerMembership
{
    /// <summary>The error message for an attempt to remove the last manager.</summary>
    internal const string LastManager = "the last manager cannot be removed from the cluster";

    // How many committed entries a learner may lag behind and still be promoted to voter.
    private const ulong MaxMissingEntries = 1000;

    private const string NoQuorum =
        "this change would leave too few reachable managers for a quorum. Restart the unreachable managers first";

    private static readonly TimeSpan ChangeTimeout = TimeSpan.FromSeconds(30);
    private readonly StoreWriter _writer;
    private readonly RaftNode _node;
    private readonly RaftMemberTable _members;
    private readonly ManagerProbe _probe;
    private readonly Mailbox _mailbox;
    private readonly SeededRandom _random;
    private Task _lastChange = Task.CompletedTask;

    /// <summary>Initializes a new instance.</summary>
    /// <param name="writer">The store writer. Membership changes go through its queue so that object versions match log indexes.</param>
    /// <param name="node">The local Raft node.</param>
    /// <param name="members">The members of the Raft group.</param>
    /// <param name="connector">Connects to new managers to verify their addresses.</param>
    /// <param name="mailbox">The mailbox that runs membership changes.</param>
    /// <param name="seed">The seed for generating Raft IDs.</param>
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

    /// <summary>Gets the node IDs of managers that cannot vote yet.</summary>
    internal IReadOnlyList<string> Learners => [.. _node.Members.Learners.Select(id => _members.Find(id)?.NodeId).OfType<string>()];

    /// <summary>
    /// Gets the callback invoked when a new manager replaces a permanently lost member. It receives the old member and the new node ID.
    /// </summary>
    internal Action<RaftMember, string> Replaced { get; init; } = static (_, _) => { };

    /// <summary>
    /// Adds a node's manager to the Raft group or updates its address. The manager must be reachable at that address. The call is
    /// idempotent. A new member counts toward quorum once it has caught up with the log.
    /// </summary>
    /// <param name="nodeId">The node ID from the caller's certificate.</param>
    /// <param name="address">The address of the manager's remote API, as HOST:PORT.</param>
    /// <exception cref="SwarmException">
    /// <see cref="SwarmErrorCode.NotLeader"/>: call the leader instead. <see cref="SwarmErrorCode.FailedPrecondition"/>: the node's desired
    /// role is not manager, or it is unreachable at the address. <see cref="SwarmErrorCode.DeadlineExceeded"/>: the joining manager timed
    /// out and may be busy; retry. <see cref="SwarmErrorCode.OutcomeUnknown"/>: leadership was lost during the call; retry.
    /// <see cref="SwarmErrorCode.Unavailable"/>: the local Raft node has stopped.
    /// </exception>
    public Task<RaftMember> AddAsync(string nodeId, string address) =>
        RunExclusiveAsync(async () =>
        {
            CheckIsManager(nodeId);
            RaftMember? known = _members.FindByNode(nodeId);
            if (known is not null && await HasLostLogAsync(known, address))
            {
                // The member has forgotten its vote and the entries it acknowledged. Give it a new ID, since reusing the old one risks
                // double voting or losing committed entries.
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

    /// <summary>
    /// Permanently removes a member. If the member is the leader, it transfers leadership and the call must be retried on the new leader.
    /// </summary>
    /// <param name="id">The member's Raft ID. Unknown IDs are ignored.</param>
    /// <param name="force">
    /// True to remove the member even if doing so breaks quorum, leaving the cluster without a leader until enough members are reachable
    /// again.
    /// </param>
    /// <returns>A task that completes when the member has been removed.</returns>
    /// <exception cref="SwarmException">
    /// <see cref="SwarmErrorCode.NotLeader"/>: this manager is not the leader or has just transferred leadership.
    /// <see cref="SwarmErrorCode.FailedPrecondition"/>: this is the last member, or removing it would break quorum.
    /// </exception>
    public Task RemoveAsync(ulong id, bool force = false) => RunExclusiveAsync(() => RemoveMemberAsync(id, force));

    /// <summary>
    /// Transfers leadership to the most up-to-date reachable voter that is not stopping or being demoted. This manager first stops
    /// accepting commands and waits for in-flight entries to commit. If the transfer takes more than two election timeouts, it steps down
    /// and a normal election follows.
    /// </summary>
    /// <returns>
    /// True once leadership has been handed over; false if the transfer timed out, no eligible voter is reachable or leadership was lost in
    /// the meantime.
    /// </returns>
    public Task<bool> TransferLeadershipAsync() =>
        RunExclusiveAsync(async () => await TransferLeadershipAsync(FindStayingSuccessor(await _node.GetStatusAsync())));

    /// <summary>Like <see cref="TransferLeadershipAsync()"/>, but to the given voter.</summary>
    internal Task<bool> TransferLeadershipToAsync(ulong id) => RunExclusiveAsync(() => TransferLeadershipAsync(id));

    /// <summary>Finds a voter that is reachable, has caught up with the log, and is not stopping or being demoted.</summary>
    /// <param name="status">The status of the leader.</param>
    /// <param name="isWanted">Filters the voters by node ID.</param>
    internal RaftPeer? FindReadySuccessor(RaftStatus status, Func<string, bool> isWanted) =>
        _members.Find(
            MembershipRules.FindSuccessor(status, id =>
                isWanted(_members.Find(id)?.NodeId ?? "") && IsStaying(id) && MembershipRules.CanVote(status, id, MaxMissingEntries)
            )
        );

    private void CheckIsManager(string nodeId)
    {
        if (_writer.Committed.Get<Node>(nodeId) is not { Spec.DesiredRole: NodeRole.Manager } node)
        {
            throw new SwarmException(
                SwarmErrorCode.FailedPrecondition,
                $"node {nodeId} cannot become a manager: it was demoted or removed. "
                    + $"Promote it first with 'swarmctl node promote {nodeId}' (in C#: Nodes.UpdateAsync)"
            );
        }

        if (node.Role != NodeRole.Manager)
        {
            // The node still holds its old manager certificate and will shut down its manager when the worker certificate arrives.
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
                $"node {nodeId} was demoted to a worker. Promote it first with 'swarmctl node promote {nodeId}' (in C#: Nodes.UpdateAsync)"
            );
        }

        bool isNative = await _probe.IsNativeAsync(nodeId, address);
        if (!isNative && Learners is [string joining, ..])
        {
            // A SwarmKit leader would never promote the pending learner to voter.
            throw new SwarmException(
                SwarmErrorCode.Unavailable,
                $"node {joining} is still joining as a manager. Try again once it has joined, or demote it first"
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
            // Record the kind now. Otherwise this member might be taken for SwarmKit, and the next one would skip the learner stage.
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
            // Demote to learner first. If the leader crashes before the others learn of the commit, the next election needs this member's
            // vote. A learner can still cast it, but a removed member deletes its log, leaving a two-member group permanently leaderless. A
            // forced removal that breaks quorum skips this step, since a second change could not commit.
            await AppendAsync("raft.learner", new ConfChange(ConfChangeType.AddLearnerNode, id, member.ToByteArray()));
        }

        await AppendAsync("raft.remove", RaftMemberTable.CreateRemoval(member));
        return true;
    }

    /// <summary>Promotes a learner to voter if it is running and has caught up with the log.</summary>
    /// <returns>True if the manager is now a voter or no longer a member; false if it is not ready yet.</returns>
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

    // A recently active manager may since have lost its disk, so also require a quorum to persist a new entry.
    private async Task<bool> KeepsQuorumAsync(RaftStatus status, ConfChangeType change, RaftMember changed)
    {
        ulong[] voters = MembershipRules.VotersAfter(status, change, changed.RaftId);
        if (!MembershipRules.IsQuorumActive(status, voters))
        {
            return false;
        }

        // Append a no-op entry. If leadership is lost meanwhile, let the real change fail with the appropriate error.
        ulong entry = await AppendAsync("raft.update", new ConfChange(ConfChangeType.UpdateNode, changed.RaftId, changed.ToByteArray()));
        return await _node.IsStoredByQuorumAsync(voters, entry) || !_writer.IsLeading;
    }

    private ulong FindStayingSuccessor(RaftStatus status) => MembershipRules.FindSuccessor(status, IsStaying);

    private bool IsStaying(ulong id) =>
        _writer.Committed.Get<Node>(_members.Find(id)?.NodeId ?? "") is not { } node
        || (node.Spec.DesiredRole == NodeRole.Manager && !node.HasAnnouncedStop());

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
                $"the membership change did not complete within {GoDuration.Describe(ChangeTimeout)}. It may still complete later"
            );
        }
    }

    // A machine that lost its state directory rejoins as a new node at the same address, leaving a dead member that still counts toward
    // quorum. Remove that member only once its node is DOWN, since it may just be offline with its address reassigned.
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
            || _writer.Committed.Get<Node>(former.NodeId)?.Status?.State is not (null or NodeStatus.Types.State.Down)
        )
        {
            if (!isNative)
            {
                return; // SwarmKit managers do not retry. An operator must demote the old node.
            }

            throw new SwarmException(
                SwarmErrorCode.Unavailable,
                $"{address} belonged to manager {former.NodeId} until a moment ago. Wait until that node is DOWN"
            );
        }

        await _writer.SubmitAsync("node.replaced", tx => RoleManager.Demote(tx, former.NodeId));
        await RemoveMemberAsync(former.RaftId, force: false);
        Replaced(former, nodeId);
    }

    // Checks whether a known member, possibly at a new address, has lost its log. With only two voters the member keeps its ID: its removal
    // could not commit without it, and the leader has every committed entry. In an all-native group every voter has had a log, even if this
    // leader has never heard from it.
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
        // Like SwarmKit, use 63 random bits, avoiding 0 and the IDs of current or removed members.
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
                    $"this manager's Raft node has stopped ({e.Message}). Try another manager",
                    e
                );
            }
            finally
            {
                done.SetResult();
            }
        });
}
