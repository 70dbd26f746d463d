// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Ext;
using Swarm.Core;
using ClaimAction = Swarm.Api.Ext.ClaimCommand.ActionOneofCase;

namespace Swarm.Jobs;

/// <summary>
/// Reconciles this host's running work with its assigned claims. A deterministic state machine with no clock or I/O. Not thread-safe.
/// </summary>
/// <remarks>
/// A finished run is tracked until the stream removes its claim, so a resent claim can't run twice with the same fencing token.
/// </remarks>
internal sealed class ClaimRunsMachine(IEnumerable<ClaimWork> work, LeaseTimes times, WorkDeadlines stopTimes)
{
    /// <summary>The longest that a starting key can hold up other keys.</summary>
    public static readonly TimeSpan MaxStartTime = TimeSpan.FromSeconds(30);

    private const int MaxKeysInHandover = 250;

    // A job waits here only behind handlers that have lost their claims. They may never return, and another host may be free.
    private static readonly TimeSpan MaxJobWait = TimeSpan.FromSeconds(10);

    private readonly Dictionary<string, StartQueue> _work = CreateStartQueues(work);
    private readonly Dictionary<string, ClaimRun> _assigned = new(StringComparer.Ordinal);
    private readonly HashSet<ClaimRun> _executing = [];
    private readonly HashSet<ClaimRun> _stopping = [];
    private readonly HashSet<ClaimRun> _slowStarts = [];
    private readonly HashSet<ClaimRun> _inHandover = [];
    private readonly HashSet<ClaimRun> _shortJobs = [];
    private readonly HashSet<ClaimRun> _kept = [];
    private readonly StartThrottle _throttle = new();
    private Queue<ClaimRun> _keysToHandOver = [];
    private DateTimeOffset? _handoverAt;
    private DateTimeOffset? _shutdownAt;
    private bool _isOutOfTime;
    private ulong _index;

    /// <summary>Gets the actions for the runner to execute, in order.</summary>
    public Queue<RunOutput> Outputs { get; } = new();

    /// <summary>Gets the runs whose code is still executing.</summary>
    public IReadOnlyCollection<ClaimRun> Executing => _executing;

    /// <summary>Gets the runs that have not stopped in time.</summary>
    public IEnumerable<ClaimRun> Overdue => _stopping.Where(static run => run.IsOverdue);

    /// <summary>Gets the keys that are still starting after <see cref="MaxStartTime"/>.</summary>
    public IReadOnlyCollection<ClaimRun> SlowStarts => _slowStarts;

    /// <summary>Gets the time to call <see cref="StartDelayed"/>, or null if no key is being throttled.</summary>
    public DateTimeOffset? NextStart => _throttle.NextTimer;

    /// <summary>Gets the number of long-running jobs that have outlived their lease.</summary>
    public int Kept => _kept.Count;

    /// <summary>Gets the time to call <see cref="ExpireKept"/>, or null if no job has outlived its lease.</summary>
    public DateTimeOffset? NextKeptExpiry => _kept.Min(static run => run.KeptUntil);

    /// <summary>Gets whether no run needs a timer. Started keys, leader-only work and held locks need none.</summary>
    public bool IsIdle =>
        NextStart is null
        && _stopping.Count == 0
        && !_executing.Any(static run => run.Work.Rules.IsJob || (run.Work.Rules.HasManyKeys && run.Stage == RunStage.Starting));

    /// <summary>Gets the log index of the last stream message, or 0 if none has arrived under the current lease.</summary>
    public ulong Index => _index;

    /// <summary>Gets whether a stopping host can still wait for a leader to take its reports.</summary>
    public bool HasTimeToReport(DateTimeOffset now) =>
        now < _handoverAt + stopTimes.AbandonWork || (stopTimes.Timeout is null && now < _shutdownAt + WorkDeadlines.DefaultTimeout);

    /// <summary>Gets whether the host's other services can shut down without waiting any longer for work.</summary>
    public bool IsDrained(DateTimeOffset now) =>
        now >= _handoverAt + stopTimes.CancelLocks
        || _isOutOfTime
        || _executing.All(static run => run.IsOverdue || run.Work.Rules.IsHeldByCaller);

    /// <summary>Gets whether jobs or keys are still running past the shutdown deadline.</summary>
    public bool MustAbandonWork(DateTimeOffset now) =>
        now >= _handoverAt + stopTimes.AbandonWork && _executing.Any(static run => !run.Work.Rules.IsHeldByCaller);

    /// <summary>Stops long-running jobs that were not picked up by a new lease in time.</summary>
    public void ExpireKept(DateTimeOffset now)
    {
        if (_kept.Count > 0)
        {
            _kept.Where(run => now >= run.KeptUntil).ToList().ForEach(run => Remove(run.Id, now));
        }
    }

    /// <summary>Starts keys that were delayed by throttling.</summary>
    public void StartDelayed(DateTimeOffset now)
    {
        if (_throttle.NextTimer <= now)
        {
            _throttle.OnTimer(now);
            foreach (StartQueue queue in _work.Values)
            {
                StartNext(queue, now);
            }
        }
    }

    public void OnStreamOpened()
    {
        foreach (ClaimRun run in _assigned.Values)
        {
            run.IsConfirmed = false;
        }
    }

    /// <summary>Applies a stream message. The lease must be valid.</summary>
    /// <returns>False if the message came from a former leader and may contain claims that this host has already released.</returns>
    public bool TryApply(ClaimChanges changes, DateTimeOffset now)
    {
        if (changes.Index < _index)
        {
            return false;
        }

        _index = changes.Index;
        foreach (string id in changes.Removed)
        {
            Remove(id, now);
        }

        foreach (Claim claim in changes.Claims)
        {
            Assign(claim, now);
        }

        if (changes.IsComplete)
        {
            _assigned.Values.Where(static run => !run.IsConfirmed && run.KeptUntil is null).ToList().ForEach(run => Remove(run.Id, now));
        }

        HandOverKeys(now);
        return true;
    }

    /// <summary>Stops all work except long-running jobs.</summary>
    /// <param name="longEnd">When the lease's long-running claims expire.</param>
    public void OnLeaseLost(DateTimeOffset now, DateTimeOffset longEnd)
    {
        foreach (ClaimRun run in _assigned.Values.ToList())
        {
            if (run.IsLong && _executing.Contains(run))
            {
                run.HasSeenOutage = true;
                run.KeptUntil ??= longEnd;
                _kept.Add(run);
            }
            else
            {
                Remove(run.Id, now);
            }
        }

        ExpireKept(now);

        _throttle.Restart();

        // The next lease may come from a new cluster.
        _index = 0;
    }

    /// <summary>Begins stopping all work except locks, which web requests may still need.</summary>
    public void OnHandover(DateTimeOffset now)
    {
        if (_handoverAt is not null)
        {
            return;
        }

        _handoverAt = now;
        _keysToHandOver = new(_assigned.Values.Where(static run => run.Work.Rules.HasManyKeys));
        HandOverKeys(now);
        OnTimer(now);
    }

    /// <summary>Begins stopping all work, including locks.</summary>
    public void OnShutdown(DateTimeOffset now)
    {
        _shutdownAt ??= now;
        OnHandover(now);
    }

    /// <summary>Cuts all grace periods short when the shutdown timeout expires.</summary>
    public void OnOutOfTime(DateTimeOffset now)
    {
        _isOutOfTime = true;
        OnHandover(now);
        OnTimer(now);
    }

    /// <summary>Revokes the claims of all runs.</summary>
    public void RemoveAll(DateTimeOffset now) => _assigned.Keys.ToList().ForEach(id => Remove(id, now));

    /// <summary>
    /// Enforces grace periods. This scans all stopping runs, so call it a few times per second rather than after every input.
    /// </summary>
    public void OnTimer(DateTimeOffset now)
    {
        if (_handoverAt is not null)
        {
            foreach (ClaimRun run in _assigned.Values.Where(run => _isOutOfTime || HasGraceEnded(run.Work, now)))
            {
                Stop(run, StopReason.Shutdown, now);
            }
        }

        foreach (ClaimRun run in _work.Values.Where(static q => q.Work.Rules.HasManyKeys).SelectMany(static q => q.Starting).ToList())
        {
            run.StartingSince ??= now;
            if (now - run.StartingSince >= MaxStartTime)
            {
                OnStarted(run, now);
                _slowStarts.Add(run);
            }
        }

        foreach (StartQueue queue in _work.Values.Where(static q => q.Work.Rules.IsJob && q.Waiting.Count > 0))
        {
            ReturnBlockedJobs(queue, now);
        }

        foreach (ClaimRun run in _shortJobs.Where(run => now - run.StartingSince >= LeaseTimes.LongRunTime).ToList())
        {
            _shortJobs.Remove(run);
            Outputs.Enqueue(new RunOutput.Extend(run));
        }

        foreach (ClaimRun run in _stopping.Where(run => !run.IsOverdue && now >= run.OverdueAt))
        {
            run.IsOverdue = true;
            Outputs.Enqueue(new RunOutput.Overdue(run));
        }
    }

    public void OnStarted(ClaimRun run, DateTimeOffset now)
    {
        _slowStarts.Remove(run);
        if (run.Stage == RunStage.Starting)
        {
            run.Stage = RunStage.Running;
            StartQueue queue = _work[run.Claim.Work];
            queue.Starting.Remove(run);
            StartNext(queue, now);
        }
    }

    public void OnEnded(ClaimRun run, ClaimCommand report, DateTimeOffset now)
    {
        OnStarted(run, now);
        _executing.Remove(run);
        _shortJobs.Remove(run);
        _kept.Remove(run);
        run.KeptUntil = null;
        _stopping.Remove(run);
        run.Stage = report.ActionCase == ClaimAction.Returned ? RunStage.Returned : RunStage.Ended;
        if (run.Stage == RunStage.Ended)
        {
            run.MarkNotHeld();
        }

        if (run.Stage == RunStage.Returned && run.Stop is not null)
        {
            Release(run);
        }
        else if (run.Stage == RunStage.Ended || run.Work.Rules.ReportsReturn)
        {
            // Keys that have returned aren't reported, because the leader must still rebalance them.
            Outputs.Enqueue(new RunOutput.Report(run, report));
        }
    }

    public void Stop(ClaimRun run, StopReason reason, DateTimeOffset now)
    {
        if (run.Stage is RunStage.Queued or RunStage.Returned)
        {
            Release(run);
        }
        else if (run.Stage != RunStage.Ended && run.Stop is null)
        {
            run.Stop = reason;
            LeaseTimes lease = run.IsLong ? times.Long : times;
            run.OverdueAt = now + (reason == StopReason.Lost ? lease.EndAfter - lease.StopAfter : SwarmDefaults.StopGracePeriod);
            _stopping.Add(run);
            Outputs.Enqueue(new RunOutput.Cancel(run));
        }
    }

    // A job counts as starting until its handler returns, so sharing these collections enforces the concurrency of its queue.
    private static Dictionary<string, StartQueue> CreateStartQueues(IEnumerable<ClaimWork> all)
    {
        var byWork = new Dictionary<string, StartQueue>(StringComparer.Ordinal);
        var byQueue = new Dictionary<string, StartQueue>(StringComparer.Ordinal);
        foreach (ClaimWork each in all)
        {
            var queue = new StartQueue(each, new Queue<ClaimRun>(), []);
            if (each.Rules.IsJob && !byQueue.TryAdd(each.Offer.GetQueueName(), queue))
            {
                queue = byQueue[each.Offer.GetQueueName()] with { Work = each };
            }

            byWork.Add(each.Offer.Work, queue);
        }

        return byWork;
    }

    private void ReturnBlockedJobs(StartQueue queue, DateTimeOffset now)
    {
        while (queue.Waiting.TryPeek(out ClaimRun? run) && (_handoverAt is not null || now - run.AssignedAt >= MaxJobWait))
        {
            queue.Waiting.Dequeue();
            if (run.Stage == RunStage.Queued)
            {
                Release(run, isHostFull: true);
            }
        }
    }

    private bool HasGraceEnded(ClaimWork work, DateTimeOffset now) =>
        work.Rules.IsHeldByCaller
            ? now >= _shutdownAt + work.ShutdownGrace || now >= _handoverAt + stopTimes.CancelLocks
            : now >= _handoverAt + work.ShutdownGrace || now >= _handoverAt + stopTimes.CancelWork;

    // Hand keys over in batches. If all stopped together, the last would have no owner until the rest had moved.
    private void HandOverKeys(DateTimeOffset now)
    {
        while (_inHandover.Count < MaxKeysInHandover && _keysToHandOver.TryDequeue(out ClaimRun? run))
        {
            if (_assigned.GetValueOrDefault(run.Id) == run)
            {
                _inHandover.Add(run);
                Stop(run, StopReason.Shutdown, now);
            }
        }
    }

    private void Assign(Claim claim, DateTimeOffset now)
    {
        if (!_work.TryGetValue(claim.Work, out StartQueue? queue))
        {
            return;
        }

        string id = ClaimIds.Of(claim);
        if (!_assigned.TryGetValue(id, out ClaimRun? run) || run.Claim.FencingToken != claim.FencingToken)
        {
            Remove(id, now);
            if (claim.IsLong)
            {
                // This host stopped the job during an outage and will report the outcome.
                return;
            }
            run = new ClaimRun(id, claim, queue.Work) { AssignedAt = now };
            _assigned.Add(id, run);
            queue.Waiting.Enqueue(run);
        }

        run.IsConfirmed = true;
        if (claim.IsLong)
        {
            run.IsLong = true;
            run.KeptUntil = null;
            _kept.Remove(run);
            Outputs.Enqueue(new RunOutput.Extended(run));
        }
        if (claim.Stop != Claim.Types.Stop.None)
        {
            Stop(run, claim.Stop == Claim.Types.Stop.Move ? StopReason.Moved : StopReason.Canceled, now);
        }

        StartNext(queue, now);
    }

    private void StartNext(StartQueue queue, DateTimeOffset now)
    {
        // Keep granting locks, because a job that is finishing during shutdown may need one.
        bool isClosed = _handoverAt is not null && !queue.Work.Rules.IsHeldByCaller;
        while ((isClosed || queue.Starting.Count < queue.Work.MaxStarting) && queue.Waiting.TryPeek(out ClaimRun? run))
        {
            if (run is { Stage: RunStage.Queued, Work.Rules.HasManyKeys: true } && !isClosed && !_throttle.TryStart(run, now))
            {
                return;
            }

            queue.Waiting.Dequeue();
            if (run.Stage == RunStage.Queued && isClosed)
            {
                Release(run);
            }
            else if (run.Stage == RunStage.Queued)
            {
                run.Stage = RunStage.Starting;
                queue.Starting.Add(run);
                _executing.Add(run);
                if (run.Work.Rules.IsJob && times.LongDuration > times.Duration)
                {
                    run.StartingSince = now;
                    _shortJobs.Add(run);
                }
                Outputs.Enqueue(new RunOutput.Start(run));
            }
        }
    }

    private void Remove(string id, DateTimeOffset now)
    {
        if (_assigned.Remove(id, out ClaimRun? run))
        {
            run.MarkNotHeld();
            _inHandover.Remove(run);
            _shortJobs.Remove(run);
            _kept.Remove(run);
            Stop(run, StopReason.Lost, now);
        }
    }

    private void Release(ClaimRun run, bool isHostFull = false)
    {
        run.MarkNotHeld();
        run.Stage = RunStage.Ended;
        ClaimCommand report = run.CreateRelease();
        report.Released.IsHostFull = isHostFull;
        Outputs.Enqueue(new RunOutput.Report(run, report));
    }

    private sealed record StartQueue(ClaimWork Work, Queue<ClaimRun> Waiting, HashSet<ClaimRun> Starting);
}

/// <summary>An output of <see cref="ClaimRunsMachine"/>.</summary>
internal abstract record RunOutput(ClaimRun Run)
{
    /// <summary>Start the work.</summary>
    internal sealed record Start(ClaimRun Run) : RunOutput(Run);

    /// <summary>Cancel the work's token.</summary>
    internal sealed record Cancel(ClaimRun Run) : RunOutput(Run);

    /// <summary>Send a report to the leader, retrying until it responds.</summary>
    internal sealed record Report(ClaimRun Run, ClaimCommand Command) : RunOutput(Run);

    /// <summary>Ask the leader to mark the claim as long-running.</summary>
    internal sealed record Extend(ClaimRun Run) : RunOutput(Run);

    /// <summary>Switch the run to the current lease's deadline for long-running jobs.</summary>
    internal sealed record Extended(ClaimRun Run) : RunOutput(Run);

    /// <summary>Log that the work has not stopped in time.</summary>
    internal sealed record Overdue(ClaimRun Run) : RunOutput(Run);
}
