// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.Logging;
using Swarm.Api;
using Swarm.Core;
using Swarm.Manager.Internal;
using Swarm.Raft;
using Swarm.Raft.Internal;
using Swarm.Store;
using Reachability = Swarm.Api.RaftMemberStatus.Types.Reachability;

namespace Swarm.Manager;

/// <summary>
/// Keeps the manager status list in sync with Raft membership and leadership. Reachability is tracked by the leader, or probed by each
/// manager when there is none. All work runs in the mailbox.
/// </summary>
internal sealed class ManagerStatusUpdater : IAsyncDisposable
{
    private readonly ManagerStatusList _statuses;
    private readonly ManagerConsensus _consensus;
    private readonly StoreWriter _writer;
    private readonly ILeaderResolver _leaders;
    private readonly Mailbox _mailbox;
    private readonly GroupTimer _timer;
    private readonly QuorumMonitor _quorum;
    private bool _isChecking;
    private bool _isCheckDue;
    private bool _disposed;

    public ManagerStatusUpdater(
        ManagerStatusList statuses,
        ManagerConsensus consensus,
        StoreWriter writer,
        ILeaderResolver leaders,
        Mailbox mailbox,
        ILogger logger
    )
    {
        _quorum = new QuorumMonitor(consensus, writer, mailbox, logger);
        _statuses = statuses;
        _consensus = consensus;
        _writer = writer;
        _leaders = leaders;
        _mailbox = mailbox;
        _timer = new GroupTimer(consensus, mailbox, () => mailbox.Observe(CheckAsync()));
    }

    /// <inheritdoc cref="QuorumMonitor.Advice"/>
    public string QuorumAdvice => _quorum.Advice;

    /// <summary>Gets the detour monitor to run with each check. An active detour means the cluster still has quorum.</summary>
    public DetourMonitor? Detours { get; init; }

    /// <summary>Gets the handover to consider with each check on the leader.</summary>
    public FeatureHandover? Handover { get; init; }

    public void Start()
    {
        _leaders.Changed += OnChanged;
        _timer.Start();
        _mailbox.Post(CheckAsync);
    }

    public ValueTask DisposeAsync()
    {
        _leaders.Changed -= OnChanged;
        _disposed = true;
        _quorum.Stop();
        _timer.Dispose();
        return ValueTask.CompletedTask;
    }

    private void OnChanged(object? sender, EventArgs e) => _mailbox.Post(CheckAsync);

    private async Task CheckAsync()
    {
        _isCheckDue = _isChecking;
        if (_isChecking || _disposed)
        {
            return;
        }

        _isChecking = true;
        try
        {
            bool leads = _writer.IsLeading;
            RaftStatus? status = leads ? await _consensus.Node.GetStatusAsync() : null;
            ulong leader = _consensus.Node.Leader;
            Detours?.Check();
            _quorum.Check(leader != 0 || Detours is { Problem.Length: > 0 } || !_consensus.IsStarted);
            IReadOnlyList<ulong> learners = _consensus.Node.Members.Learners;
            _statuses.Set([
                .. _consensus.Members.All.Select(m => new ManagerMember(
                    m.NodeId,
                    m.Addr,
                    m.RaftId == leader && (m.RaftId != _consensus.RaftId || leads),
                    GetReachability(m, learners.Contains(m.RaftId), status),
                    m.RaftId
                )
                {
                    IsLearner = learners.Contains(m.RaftId),
                }),
            ]);
            if (status is not null && _writer.IsLeading)
            {
                Handover?.Check(status);
            }
        }
        catch (RaftException)
        {
            // The Raft node has stopped. Keep the last known status.
        }
        finally
        {
            _isChecking = false;
        }

        // Recheck if something changed in the meantime, since the timer may be about to pause.
        if (_isCheckDue)
        {
            _mailbox.Post(CheckAsync);
        }
    }

    // Do not report a learner as reachable: operators take "all reachable" to mean that it is safe to stop another manager.
    private Reachability GetReachability(RaftMember member, bool isLearner, RaftStatus? status)
    {
        bool isReachable =
            member.RaftId == _consensus.RaftId
            || (status is null ? !_quorum.IsUnreachable(member.RaftId) : MembershipRules.IsActive(status, member.RaftId));
        if (!isReachable)
        {
            return Reachability.Unreachable;
        }

        return isLearner ? Reachability.Unknown : Reachability.Reachable;
    }
}
