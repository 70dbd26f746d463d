// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics.CodeAnalysis;
using Microsoft.Extensions.Logging;
using Swarm.Api.Ext;
using Swarm.Core;
using Swarm.Hosting;
using ClaimAction = Swarm.Api.Ext.ClaimCommand.ActionOneofCase;

namespace Swarm.Jobs;

/// <summary>
/// Renews this host's lease, receives its claims and runs them, as directed by <see cref="LeaseMachine"/> and
/// <see cref="ClaimRunsMachine"/>. Also sequences shutdown. Started and stopped by <see cref="ClaimHostFeature"/>. Members must be used on
/// <see cref="Mailbox"/> unless marked thread-safe.
/// </summary>
[SuppressMessage("Design", "CA1001", Justification = "Work can use the tokens after the host has stopped. Their sources have no timers.")]
internal sealed partial class ClaimRunner
{
    // With nothing left to report, a stopping host does not wait long for a cluster that is down. Its lease expires by itself.
    private const int MaxFailuresAtShutdown = 3;

    // How long final reports may take after the shutdown timeout expires.
    private static readonly TimeSpan FinalReportTimeout = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan CheckInterval = TimeSpan.FromMilliseconds(10);

    private readonly IReadOnlyList<ClaimWork> _work;
    private readonly ClaimConnection _connection;
    private readonly IMailboxFactory _mailboxes;
    private readonly LeaseTimes _times;
    private readonly WorkDeadlines _stopTimes;
    private readonly LeaseClock _clock;
    private readonly LeaseMachine _lease;
    private readonly StallMachine _stalls;
    private readonly ClaimRunsMachine _runs;
    private readonly MailboxTimer _timer;
    private readonly ClaimOutbox _calls;
    private long _rejectedJobs;
    private readonly TaskCompletionSource _ended = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private Phase _phase;
    private bool _isStepPosted;
    private volatile string _healthProblem = "";
    private volatile bool _hasLease;
    private volatile bool _hasHadLease;
    private volatile bool _hasEnoughManagers;
    private DateTimeOffset _startedAt;

    /// <summary>Creates a runner.</summary>
    /// <param name="work">The work registered on this host.</param>
    /// <param name="connection">The connection to the leader.</param>
    /// <param name="mailboxes">Creates mailboxes and provides the clock.</param>
    /// <param name="hostId">An alphanumeric ID that is unique to this run of the application.</param>
    /// <param name="times">The lease timings.</param>
    /// <param name="logger">The logger.</param>
    /// <param name="stopTimes">The shutdown deadlines, or null for none.</param>
    public ClaimRunner(
        IReadOnlyList<ClaimWork> work,
        ClaimConnection connection,
        IMailboxFactory mailboxes,
        string hostId,
        LeaseTimes times,
        ILogger logger,
        WorkDeadlines? stopTimes = null
    )
    {
        _work = work;
        _connection = connection;
        _mailboxes = mailboxes;
        _times = times;
        Logger = logger;
        Mailbox = mailboxes.CreateDedicated("claims");
        _clock = new LeaseClock(Mailbox.Time);
        _lease = new LeaseMachine(hostId, times);
        _stalls = new StallMachine(times);
        (_deadline, _longDeadline) = CreateDeadlines();
        _stopTimes = stopTimes ?? WorkDeadlines.Unlimited;
        _runs = new ClaimRunsMachine(work, times, _stopTimes);
        Problems = new WorkProblemLog(logger);
        _timer = new MailboxTimer(Mailbox, () => _clock.Now, OnTimer);
        _calls = new ClaimOutbox($"{hostId}/calls", Mailbox, GetRoute, PostStep);
        Reports = new ClaimOutbox($"{hostId}/reports", Mailbox, GetRoute, PostStep);
    }

    private enum Phase
    {
        New,
        Running,

        // Work is moving to other hosts, but the application can still make calls and hold locks.
        HandingOver,
        Stopping,
        Releasing,
        Ended,
    }

    public Mailbox Mailbox { get; }

    public ILogger Logger { get; }

    /// <summary>Gets the outbox for reports and locks. It is separate so that they don't queue behind a flood of jobs.</summary>
    public ClaimOutbox Reports { get; }

    /// <summary>Gets the key ownership table. Thread-safe.</summary>
    public KeyOwners Owners { get; } = new();

    /// <summary>Gets the keys running on this host. Thread-safe.</summary>
    public LocalKeys LocalKeys { get; } = new();

    public Func<WebEndpoint?> FindWebEndpoint { get; init; } = static () => null;

    public long MaxStorageBytes { get; init; } = LeaseOptions.DefaultStorageBytes;

    public long MinFencingToken { get; init; }

    /// <summary>Gets the source of load samples. Without one, the host never counts as overloaded.</summary>
    public HostFeatureContext? Host { get; init; }

    /// <summary>
    /// Gets the clock for application code, whose timer callbacks must stay off the runner's dedicated threads. Thread-safe.
    /// </summary>
    public TimeProvider ApplicationTime => _mailboxes.Time;

    /// <summary>Gets the health check message, or an empty string if healthy. Thread-safe.</summary>
    public string Problem => _healthProblem;

    /// <summary>Gets a token that is canceled when the application has started. Until then, the host is granted only locks.</summary>
    public CancellationToken HostStarted { get; init; } = new(canceled: true);

    /// <summary>Gets the delegate that checks whether a lease belongs to the cluster's only node.</summary>
    public Func<string, bool> IsAlone { get; init; } = static _ => false;

    /// <summary>
    /// Gets the delegate that checks whether the cluster has too few managers for its state to survive the loss of one process.
    /// </summary>
    public Func<bool> IsClusterFragile { get; init; } = static () => false;

    /// <summary>Gets whether this host runs work that a crash would count against. Thread-safe.</summary>
    public bool CountsCrashes => _work.Any(static work => !work.Rules.IsHeldByCaller);

    /// <summary>Gets the ID of this run of the application. Thread-safe.</summary>
    public string ProcessId => _lease.ProcessId;

    /// <summary>Gets whether the host has begun shutting down.</summary>
    public bool IsStopping => _phase > Phase.Running;

    private WorkProblemLog Problems { get; }

    /// <summary>Gets whether the host has a confirmed lease and is no longer waiting for more managers. Thread-safe.</summary>
    public bool HasLease => _hasLease && _hasEnoughManagers;

    /// <summary>Gets the number of leases that this host has lost.</summary>
    public int LostLeases => _lease.LostLeases;

    /// <summary>Starts acquiring a lease. Thread-safe.</summary>
    /// <param name="stoppedProcesses">The IDs of this node's earlier processes that shut down cleanly.</param>
    public void Start(IReadOnlyList<string> stoppedProcesses)
    {
        Mailbox.Post(() =>
        {
            if (_phase == Phase.New)
            {
                _phase = Phase.Running;
                _startedAt = _clock.Now;
                _stoppedProcesses = stoppedProcesses;
                _problem = "the node has not reached a leader yet";
                WarnIfGraceShortened();
                Step();
            }
        });
        HostStarted.Register(() =>
            Mailbox.Post(() =>
            {
                // Renew early only if the leader was told that the host is still starting.
                if (_hasReportedStarting)
                {
                    _lease.Expedite();
                    Step();
                }
            })
        );
    }

    /// <summary>Stops accepting work and begins stopping running work. Calls and locks remain available. Thread-safe.</summary>
    public void BeginStop() => Mailbox.Post(HandOver);

    /// <summary>Waits until all jobs and keys have finished, are overdue or have run out of time. Thread-safe.</summary>
    /// <param name="cancellationToken">Cuts all grace periods short.</param>
    public Task DrainAsync(CancellationToken cancellationToken) =>
        Mailbox.RunAsync(async () =>
        {
            HandOver();
            using CancellationTokenRegistration _ = cancellationToken.Register(() => Mailbox.Post(OnOutOfTime));
            while (_phase == Phase.HandingOver && !_runs.IsDrained(_clock.Now))
            {
                await Task.Delay(CheckInterval, Mailbox.Time, CancellationToken.None);
                _runs.OnTimer(_clock.Now);
                Step();
            }
        });

    /// <summary>Stops all work, then releases the lease. Thread-safe.</summary>
    /// <param name="cancellationToken">Cuts all grace periods short, and abandons the wait shortly afterward.</param>
    public Task StopAsync(CancellationToken cancellationToken) => Mailbox.RunAsync(() => StopInMailboxAsync(cancellationToken));

    /// <summary>Runs application code off the mailbox, because it may block.</summary>
    /// <exception cref="ClaimLostException">The claim was lost while waiting for a thread, so the code did not run.</exception>
    public Task RunApplicationCodeAsync(ClaimRun run, Func<Task> code) => _mailboxes.RunApplicationCodeAsync(run.Claim.Work, () =>
        {
            run.HasBegun = true;
            return run.IsHeld ? code() : Task.FromException(new ClaimLostException());
        });

    /// <summary>Runs application code on a dedicated thread until it first yields. Thread-safe.</summary>
    public Task RunBlockingCodeAsync(ClaimRun run, Func<Task> code) => _mailboxes.RunBlockingCodeAsync(run.Claim.Work, code);

    /// <summary>Builds a failure report off the mailbox, because reading or logging an exception can run application code.</summary>
    public async Task<ClaimCommand> ReportFailureAsync(ClaimRun run, Func<ClaimCommand> createReport)
    {
        ClaimCommand? report = null;
        await _mailboxes.RunApplicationCodeAsync(run.Claim.Work, () =>
        {
            report = createReport();
            return Task.CompletedTask;
        });
        return report!;
    }

    /// <summary>Reports that a key has started, so that the next one can start. Thread-safe.</summary>
    public void OnStarted(ClaimRun run) =>
        Mailbox.Post(() =>
        {
            _runs.OnStarted(run, _clock.Now);
            PostStep();
        });

    /// <summary>Stops an attempt that has exceeded its timeout. Thread-safe.</summary>
    public void OnTimeout(ClaimRun run) =>
        Mailbox.Post(() =>
        {
            _runs.Stop(run, StopReason.TimedOut, _clock.Now);
            PostStep();
        });

    private void CancelToken(ClaimRun run)
    {
        try
        {
            run.Cancellation.Cancel();
        }
        catch (AggregateException e)
        {
            ClaimLog.CallbackFailed(Logger, $"a cancellation callback for {ClaimIds.Describe(run.Claim)}", e.Flatten());
        }
    }

    private void HandOver()
    {
        if (_phase == Phase.New)
        {
            End();
        }
        else if (_phase == Phase.Running)
        {
            _phase = Phase.HandingOver;
            _lease.Expedite();
            _runs.OnHandover(_clock.Now);
            Step();
        }
    }

    private void WarnIfGraceShortened()
    {
        foreach (ClaimWork queue in _work.Where(static work => work.Rules.IsJob))
        {
            if (queue.ShutdownGrace != ClaimWork.DefaultShutdownGrace && queue.ShutdownGrace > _stopTimes.CancelWork)
            {
                ClaimLog.GraceShortened(Logger, ClaimIds.Describe(queue.Offer.Work), GoDuration.Describe(_stopTimes.CancelWork.Value));
            }
        }
    }

    private void OnOutOfTime()
    {
        _runs.OnOutOfTime(_clock.Now);
        Step();
    }

    private async Task StopInMailboxAsync(CancellationToken cancellationToken)
    {
        HandOver();
        if (_phase < Phase.Stopping)
        {
            _phase = Phase.Stopping;
            _lease.Expedite();
            _runs.OnShutdown(_clock.Now);
            Step();
        }

        using ITimer limit = Mailbox.Time.CreateTimer(_ => Mailbox.Post(End), null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
        using (cancellationToken.Register(() => Mailbox.Post(GiveUp)))
        {
            await _ended.Task;
        }

        await _connection.CloseAsync();

        void GiveUp()
        {
            limit.Change(FinalReportTimeout, Timeout.InfiniteTimeSpan);
            OnOutOfTime();
        }
    }

    private void End()
    {
        if (_phase == Phase.Ended)
        {
            return;
        }

        if (_runs.Executing.Count > 0)
        {
            ClaimLog.WorkAbandoned(Logger, Describe(_runs.Executing));
        }

        if (Reports.UnreportedJobs > 0)
        {
            ClaimLog.ResultsNotReported(Logger, Reports.UnreportedJobs, _problem);
        }

        _phase = Phase.Ended;
        _timer.Stop();
        _calls.Close();
        Reports.Close();
        OnLeaseLost();
        _runs.RemoveAll(_clock.Now);
        ExecuteOutputs();
        _ended.SetResult();
    }

    private void OnTimer()
    {
        bool hadSlowStarts = _runs.SlowStarts.Count > 0;
        _runs.OnTimer(_clock.Now);
        if (!hadSlowStarts && _runs.SlowStarts.Count > 0)
        {
            ClaimLog.StartStuck(Logger, Describe(_runs.SlowStarts), ClaimRunsMachine.MaxStartTime.TotalSeconds);
        }

        Step();
        _healthProblem = FindProblem();
    }

    // Coalesce steps, since one handles all inputs already in the mailbox.
    private void PostStep()
    {
        if (!_isStepPosted)
        {
            _isStepPosted = true;
            Mailbox.Post(Step);
        }
    }

    private void Step()
    {
        _isStepPosted = false;
        if (_phase is Phase.New or Phase.Ended)
        {
            return;
        }

        CheckLease();
        _runs.ExpireKept(_clock.Now);
        _runs.StartDelayed(_clock.Now);
        ExecuteOutputs();
        ContinueShutdown();
        if (_phase == Phase.Ended)
        {
            return;
        }

        if (MustGiveUpLease)
        {
            _lease.Postpone(_clock.Now);
        }
        else if (_lease.TryStartCall(_clock.Now, wantsLease: !_stalls.IsBackingOff) is { } renewal)
        {
            RenewLeaseRequest request = CreateRenewal();
            Mailbox.Post(() => RenewAsync(renewal, request));
        }

        // The lease clock can jump forward, so recompute the delay even if the due time is unchanged.
        _timer.Set(null);
        if (!TrySleep())
        {
            _timer.Set(Earliest(Earliest(_lease.NextTimer, _runs.NextStart), _runs.NextKeptExpiry));
        }
    }

    private static DateTimeOffset Earliest(DateTimeOffset first, DateTimeOffset? second) => second < first ? second.Value : first;

    private void ContinueShutdown()
    {
        if (_phase >= Phase.Stopping && Reports.IsEmpty && _runs.MustAbandonWork(_clock.Now))
        {
            End();
            return;
        }

        // Don't wait for overdue locks. The other services have stopped, so nothing will dispose them.
        if (_phase < Phase.Stopping || _runs.Executing.Any(static run => run is not { IsOverdue: true, Work.Rules.IsHeldByCaller: true }))
        {
            return;
        }

        // The leader accepts a result even after the lease has expired, as long as no other host has started the job.
        if (_runs.HasTimeToReport(_clock.Now) && Reports.UnreportedJobs > 0)
        {
            return;
        }

        // Wait for the requested lease so that we can release it. Otherwise its work would be stuck until it expires.
        if (_lease.IsRequested && _lease.Failures < MaxFailuresAtShutdown)
        {
            _lease.Expedite();
            return;
        }

        if (!_lease.IsHeld || _lease.Failures >= MaxFailuresAtShutdown || _runs.Executing.Count > 0)
        {
            End();
        }
        else if (_phase == Phase.Stopping && Reports.IsEmpty)
        {
            // Releasing the lease drops all its claims, so no lock may be granted from here on.
            _phase = Phase.Releasing;
            CloseStream();
            _lease.Expedite();
        }
    }

    private void ExecuteOutputs()
    {
        var overdue = new List<ClaimRun>();
        while (_runs.Outputs.TryDequeue(out RunOutput? output))
        {
            ClaimRun run = output.Run;
            switch (output)
            {
                case RunOutput.Start:
                    run.Lease = _deadline;
                    Mailbox.Observe(RunAsync(run));
                    break;
                case RunOutput.Cancel:
                    ClaimLog.OnStop(Logger, run);
                    _mailboxes.PostCancellation(() => CancelToken(run));
                    break;
                case RunOutput.Report report:
                    bool canWait = report.Command.ActionCase == ClaimAction.Succeeded && run.Claim.IsIndependent();
                    Reports.Report(report.Command, run.Reported, isUrgent: !canWait);
                    break;
                case RunOutput.Extend:
                    Reports.Report(run.CreateReport().WithExtend(new()));
                    break;
                case RunOutput.Extended:
                    run.Lease = _longDeadline;
                    break;
                case RunOutput.Overdue:
                    overdue.Add(run);
                    break;
            }
        }

        if (overdue.Count == 0)
        {
            return;
        }

        // IsHeld depends on the clock, so evaluate it only once per run.
        ILookup<bool, ClaimRun> byHold = overdue.ToLookup(static run => run.IsHeld);
        if (byHold[false].ToList() is { Count: > 0 } lost)
        {
            LeaseTimes times = lost[0].IsLong ? _times.Long : _times;
            ClaimLog.WorkStopTimedOut(Logger, Describe(lost), (times.EndAfter - times.StopAfter).TotalSeconds, ExplainDelay(lost));
        }

        if (byHold[true].ToList() is { Count: > 0 } hanging)
        {
            ClaimLog.WorkStuck(Logger, Describe(hanging), ExplainDelay(hanging));
        }
    }

    private string ExplainDelay(List<ClaimRun> overdue)
    {
        if (overdue.Exists(static run => !run.Cancellation.IsCancellationRequested))
        {
            return "Some tokens are not canceled yet because callbacks on other tokens are blocking. Keep cancellation callbacks short";
        }

        // Work that is waiting for a thread can't finish even if it honors its token.
        return Host?.Load is { } load && load.Cause is not (Overload.None or Overload.Disk)
            ? $"The host is overloaded: {load.Problem}"
            : "It is ignoring cancellation. Pass the cancellation token to all calls, and dispose every lock";
    }

    private async Task RunAsync(ClaimRun run)
    {
        ClaimCommand report;
        try
        {
            // The lease may have expired since the start was queued.
            report = run.Stop is null ? await RunWorkAsync(run) : run.CreateRelease();
        }
        catch (ClaimLostException)
        {
            report = run.CreateRelease();
        }
        catch (Exception e)
        {
            // Exception members and loggers are application code and can throw. Don't let one job take down each host in turn.
            var error = new InvalidOperationException($"{e.GetType().Name} was thrown while reading or logging the original exception");
            report = run.CreateFailure(error, run.Claim.Failures + 1, SwarmDefaults.RestartDelay);
            report.Failed.IsFinal = true;
        }

        _runs.OnEnded(run, report, _clock.Now);
        PostStep();
    }

    private static string Describe(IReadOnlyCollection<ClaimRun> runs)
    {
        string first = ClaimIds.Describe(runs.First().Claim);
        return runs.Count == 1 ? first : $"{first} (and {runs.Count - 1} more)";
    }
}
