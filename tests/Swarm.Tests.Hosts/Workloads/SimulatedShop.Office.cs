// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Swarm.Api.Ext;
using Swarm.Core;
using Swarm.Jobs;
using Swarm.Runtime;
using Swarm.Store;

namespace Swarm.Tests.Hosts;

// Exercises job limits, partitions, priorities, batches, continuations, unique keys, failure handlers and schedules, with an invariant for
// each guarantee.
internal sealed partial class SimulatedShop
{
    // Calls and faxes share this queue, so every invariant on calls counts both kinds.
    private const string PhoneQueue = "phone";
    private const int MaxCalls = 3;
    private const int MaxCallsPerHost = 2;
    private const int MaxCallsPerPartition = 2;
    private const int CallRate = 5;
    private const int CallRatePerPartition = 3;
    private const string BigTenant = "big";

    // Allows for each new leader restarting the round-robin across partitions.
    private const int MaxOtherPartitionTurns = 4;

    private static readonly TimeSpan CallPeriod = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan Never = TimeSpan.FromDays(3_000);

    private readonly List<(JobAttempt Attempt, Branch Branch)> _runningCalls = [];
    private readonly List<(DateTimeOffset Time, string? Partition)> _callStarts = [];
    private readonly List<long> _bigTenantTokens = [];
    private readonly HashSet<string> _expected = [];
    private readonly HashSet<string> _expectedIfClockUnchanged = [];
    private readonly HashSet<string> _done = [];
    private readonly Dictionary<string, HashSet<string>> _batchMembers = [];
    private readonly HashSet<string> _batchesWithCanceledJob = [];
    private readonly Dictionary<string, long> _positions = [];

    // Pairs of jobs that become ready simultaneously, with the lower-priority job's first fencing token.
    private readonly Dictionary<string, (DateTimeOffset Enqueued, long? LowToken)> _races = [];
    private DateTimeOffset? _syncRequested;
    private DateTimeOffset _syncedSince;
    private (int Count, DateTimeOffset Last) _disturbances;

    private enum StepKind
    {
        Member,
        ParentMember,
        EndOfBatch,
        First,
        Continuation,
        Sync,
        Scheduled,
        Low,
        High,
        Canceled,
        Committed,
        RolledBack,
    }

    /// <summary>Gets or sets whether any clock has been changed. A job that finishes while a clock is wrong may be purged early.</summary>
    public bool WasClockSet { get; set; }

    private bool IsForgottenEarly(Exception error) =>
        WasClockSet && error is SwarmException { Code: SwarmErrorCode.NotFound or SwarmErrorCode.FailedPrecondition };

    private static void AddOffice(ISwarmBuilder node)
    {
        node.AddJobQueue(PhoneQueue, static queue =>
            {
                queue.Concurrency = MaxCallsPerHost;
                queue.Limits.MaxConcurrency = MaxCalls;
                queue.Limits.MaxConcurrencyPerPartition = MaxCallsPerPartition;
                queue.Limits.Rate = new JobRate(CallRate, CallPeriod);
                queue.Limits.RatePerPartition = new JobRate(CallRatePerPartition, CallPeriod);
            })
            .AddJob<Call, CallHandler>(static job => job.Queue = PhoneQueue)
            .AddJob<Fax, FaxHandler>(static job => job.Queue = PhoneQueue)
            .AddJobFailureHandler<Call, FailedCallHandler>()
            .AddJobQueue("step")
            .AddJob<Step, StepHandler>(static job =>
            {
                job.Queue = "step";
                job.Retry.Delays = [TimeSpan.FromSeconds(1)];
            })
            .AddJobMiddleware<Signature>();
        node.Services.AddHostedService<Clerk>();
    }

    private string? FindOfficeProblem(StoreView state)
    {
        // A job that was running during three crashes fails, along with its dependents. The order invariant verifies that such failures are
        // justified.
        if (
            ListClaims("job/step/")
                .Concat(ListClaims("job/call.failed/"))
                .Concat(ListClaims("job/fax/"))
                .Any(static job => job.State == Claim.Types.State.Failed && job.Crashes?.CrashCount > 0)
        )
        {
            return null;
        }

        if (_expected.Concat(WasClockSet ? [] : _expectedIfClockUnchanged).Except(_done).FirstOrDefault() is { } missing)
        {
            return $"the job {missing} has not run: {ListClaims("job/").FirstOrDefault(job => GetJobId(job) == missing)}";
        }

        return _syncRequested > _syncedSince ? $"no sync has started since the request at {_syncRequested:HH:mm:ss.fff}" : null;

        IEnumerable<Claim> ListClaims(string prefix) =>
            state.ResourcesByKind(ClaimRecords.ClaimKind, prefix).Select(ClaimRecords.ReadClaim).OfType<Claim>();
    }

    // Until the leader notices that a host has stopped or lost its lease, a job can be assigned to that host and miss its turn.
    private bool IsStableSince(DateTimeOffset time)
    {
        int count =
            _allRunners.Sum(static runner => runner.LostLeases)
            + _stops.Count(static stop => stop.Key.Crashed || stop.Value.IsCancellationRequested);
        _disturbances = count == _disturbances.Count ? _disturbances : (count, loop.Now);
        return time - _disturbances.Last > 2 * ClaimLimits.MaxLeaseDuration;
    }

    private void OnCallStarted(Call call, JobAttempt attempt, Branch branch)
    {
        _runningCalls.RemoveAll(static other => other.Branch.Host.Crashed);
        _runningCalls.Add((attempt, branch));

        // Unlike the cluster limits, this includes handlers that are still winding down after losing their claims.
        Require(_runningCalls.Count(other => other.Branch.Host == branch.Host) <= MaxCallsPerHost, "a host exceeded its concurrency limit");
        List<JobAttempt> holders = [.. _runningCalls.Select(static other => other.Attempt).Where(static other => other.IsHeld)];
        Require(holders.Count <= MaxCalls, $"{holders.Count} calls are running");
        Require(
            holders.Count(other => other.Partition == attempt.Partition) <= MaxCallsPerPartition,
            $"too many calls are running for {attempt.Partition}"
        );

        _callStarts.RemoveAll(start => start.Time <= loop.Now - CallPeriod);
        _callStarts.Add((loop.Now, attempt.Partition));
        Require(_callStarts.Count <= CallRate, $"{_callStarts.Count} calls started in one period");
        Require(
            _callStarts.Count(start => start.Partition == attempt.Partition) <= CallRatePerPartition,
            $"{attempt.Partition} exceeded its rate limit: {string.Join(", ", _callStarts.Select(static start => $"{start.Partition} {start.Time:ss.fff}"))}"
        );

        // Positions and fencing tokens are comparable because the leader draws both from one counter.
        if (attempt.Partition == BigTenant)
        {
            _bigTenantTokens.Add(attempt.FencingToken);
        }
        else if (IsStableSince(call.Enqueued) && attempt is HostedAttempt { Number: 1, Run.Claim.Crashes: null or { LostLeaseIds: [] } })
        {
            long enqueuedAt = ((HostedAttempt)attempt).Run!.Claim.Position;
            int turns = _bigTenantTokens.Count(token => enqueuedAt < token && token < attempt.FencingToken);
            Require(turns <= MaxOtherPartitionTurns, $"{attempt.Partition} waited behind {turns} of the big tenant's jobs");
        }
    }

    // A job's position is stable across attempts, so a different position indicates a duplicate job.
    private void RequireOneJob(string name, JobAttempt attempt)
    {
        long position = ((HostedAttempt)attempt).Run!.Claim.Position;
        Require(_positions.GetValueOrDefault(name, position) == position, $"{name} produced two jobs");
        _positions[name] = position;
    }

    private void OnStepStarted(Step step, JobAttempt attempt)
    {
        switch (step.Kind)
        {
            case StepKind.Continuation:
                Require(_done.Contains(step.Other), $"{attempt.JobId} started before {step.Other} completed");
                break;
            case StepKind.Low or StepKind.High:
                OnRaceStarted(step, attempt);
                break;
            case StepKind.Canceled or StepKind.RolledBack:
                Require(false, $"{attempt.JobId} started even though it was {step.Kind}");
                break;
            case StepKind.Committed:
                OnCommittedJobStarted(attempt);
                break;
            case StepKind.Scheduled:
                RequireOneJob($"occurrence {attempt.ScheduledAt:O} of {attempt.ScheduleId}", attempt);
                break;
            case StepKind.EndOfBatch:
                RequireOneJob(attempt.JobId, attempt);
                HashSet<string> members = _batchMembers[attempt.JobId];
                JobBatchProgress result = attempt.BatchResult!;
                Require(result.Failed > 0 || members.IsSubsetOf(_done), $"{attempt.JobId} completed before its jobs");
                Require(
                    result.Failed > 0 || result.Succeeded == members.Count,
                    $"{attempt.JobId} counts {result.Succeeded} of {members.Count} jobs"
                );
                Require(
                    result.Canceled == (_batchesWithCanceledJob.Contains(attempt.JobId) ? 1 : 0),
                    $"{attempt.JobId} counts {result.Canceled} canceled jobs"
                );
                break;
        }
    }

    private void OnRaceStarted(Step step, JobAttempt attempt)
    {
        Claim claim = ((HostedAttempt)attempt).Run!.Claim;
        Require(WasClockSet || claim.SinceMs >= step.RunAtMs, $"{attempt.JobId} started before its scheduled time");
        if (!_races.TryGetValue(step.Other, out (DateTimeOffset Enqueued, long? LowToken) race))
        {
            return;
        }

        if (step.Kind == StepKind.Low)
        {
            _races[step.Other] = (race.Enqueued, race.LowToken ?? attempt.FencingToken);
            return;
        }

        _races.Remove(step.Other);
        bool isFirstGrant = IsStableSince(race.Enqueued) && attempt.Number == 1 && claim.Crashes is null or { LostLeaseIds: [] };
        Require(
            WasClockSet || !isFirstGrant || !(race.LowToken < attempt.FencingToken),
            $"{attempt.JobId} started after a lower-priority job"
        );
    }

    private sealed record Call(bool Fails, DateTimeOffset Enqueued);

    private sealed record Fax(DateTimeOffset Enqueued);

    private sealed record Step(StepKind Kind, string Other = "", long RunAtMs = 0);

    private sealed class Signature(Branch branch) : JobMiddleware
    {
        public override Task<EnqueueResult> EnqueueAsync(
            EnqueueContext context,
            Func<EnqueueContext, CancellationToken, Task<EnqueueResult>> next,
            CancellationToken cancellationToken
        )
        {
            context.Headers["signed"] = "yes";
            return next(context, cancellationToken);
        }

        public override Task HandleAsync(
            JobContext context,
            Func<JobContext, CancellationToken, Task> next,
            CancellationToken cancellationToken
        )
        {
            branch.Shop.Require(
                context.Job is not (Call or Step or FailedJob<Call>) || context.Attempt.Headers.ContainsKey("signed"),
                $"{context.Job} has lost its header"
            );
            return next(context, cancellationToken);
        }
    }

    private sealed class CallHandler(Branch branch) : IJobHandler<Call>
    {
        public async Task HandleAsync(Call job, JobAttempt attempt, CancellationToken cancellationToken)
        {
            branch.Shop.OnCallStarted(job, attempt, branch);
            try
            {
                await branch.WorkAsync(branch.OneIn(3) ? 3 : 0.1, cancellationToken);
            }
            finally
            {
                branch.Shop._runningCalls.Remove((attempt, branch));
            }

            if (job.Fails)
            {
                throw new PermanentJobException("the number does not exist");
            }

            branch.Shop._done.Add(attempt.JobId);
        }
    }

    private sealed class FaxHandler(Branch branch) : IJobHandler<Fax>
    {
        public Task HandleAsync(Fax job, JobAttempt attempt, CancellationToken cancellationToken) =>
            new CallHandler(branch).HandleAsync(new Call(Fails: false, job.Enqueued), attempt, cancellationToken);
    }

    private sealed class FailedCallHandler(Branch branch) : IJobHandler<FailedJob<Call>>
    {
        public Task HandleAsync(FailedJob<Call> job, JobAttempt attempt, CancellationToken cancellationToken)
        {
            branch.Shop.RequireOneJob($"the failure of {job.Id}", attempt);
            branch.Shop._done.Add(job.Id);
            return Task.CompletedTask;
        }
    }

    private sealed class StepHandler(Branch branch, IJobClient jobs) : IJobHandler<Step>
    {
        public async Task HandleAsync(Step job, JobAttempt attempt, CancellationToken cancellationToken)
        {
            SimulatedShop shop = branch.Shop;
            DateTimeOffset started = branch.Host.Loop.Now;
            shop.OnStepStarted(job, attempt);
            attempt.ReportProgress(0.5);
            await branch.WorkAsync(2, cancellationToken);
            if (job.Kind == StepKind.ParentMember && attempt.Checkpoint.Length == 0)
            {
                var options = new EnqueueOptions { UniqueKey = $"{attempt.UniqueKey}-child", Batch = attempt.Batch };
                EnqueueResult child = await jobs.EnqueueAsync(new Step(StepKind.Member), options, cancellationToken);
                shop._batchMembers[attempt.Batch!.Id].Add(child.Id);
                await attempt.SaveCheckpointAsync("added", cancellationToken);
                throw new JobDeferredException(branch.UpTo(2));
            }

            if (attempt.Number == 1 && branch.OneIn(8))
            {
                throw new IOException("the printer is busy");
            }

            shop._done.Add(attempt.JobId);
            shop._syncedSince = job.Kind == StepKind.Sync && started > shop._syncedSince ? started : shop._syncedSince;
        }
    }

    private sealed class Clerk(
        Branch branch,
        IJobClient jobs,
        IJobManager manager,
        IJobBatches batches,
        IJobSchedules schedules,
        IHostApplicationLifetime lifetime
    ) : SimulatedService
    {
        private readonly SimulatedShop _shop = branch.Shop;

        protected override async Task ExecuteAsync(CancellationToken stoppingToken)
        {
            Func<string, Task>[] actions =
            [
                CallAsync,
                RunBatchAsync,
                EnqueueContinuationAsync,
                SyncAsync,
                ScheduleAsync,
                RaceAsync,
                CancelAsync,
            ];
            while (true)
            {
                await branch.WorkAsync(9, lifetime.ApplicationStopping);
                try
                {
                    await (
                        _shop.IsOpen ? actions[_shop._random.Next(actions.Length)]($"office-{++_shop._lastNumber}") : Task.CompletedTask
                    );
                }
                catch (Exception e)
                {
                    _shop.Require(IsExpectedError(e) || _shop.IsForgottenEarly(e), $"the clerk got {e}");
                }
            }
        }

        private static string GetStepId(string key) => JobId.Create("step", key);

        // A job that has expired cannot be retried, so the caller must not expect it to run.
        private async Task RetryAsync(string id)
        {
            if (await manager.RetryAsync(id) == JobChangeOutcome.NotFound)
            {
                throw new SwarmException(SwarmErrorCode.NotFound, $"the job '{id}' does not exist");
            }
        }

        private async Task CallAsync(string key)
        {
            DateTimeOffset now = branch.Host.Loop.Now;
            Fax[] faxes = [new(now), new(now)];
            Call[] calls = [.. Enumerable.Range(0, 4).Select(_ => new Call(Fails: branch.OneIn(10), now))];
            int count = 0;
            IReadOnlyList<EnqueueResult> faxed = await jobs.EnqueueManyAsync(faxes, _ => CreateOptions());
            IReadOnlyList<EnqueueResult> called = await jobs.EnqueueManyAsync(calls, _ => CreateOptions());
            foreach (EnqueueResult result in faxed.Concat(called))
            {
                _shop.Require(result.Outcome == EnqueueOutcome.Added, $"a retry changed the outcome of {key}");
                _shop._expected.Add(result.Id);
            }

            EnqueueOptions CreateOptions()
            {
                count++;
                return new() { UniqueKey = $"{key}-{count}", Partition = count == faxes.Length + calls.Length ? key : BigTenant };
            }
        }

        private async Task RunBatchAsync(string key)
        {
            HashSet<string> members = _shop._batchMembers[GetStepId(key)] = [];
            JobBatch batch = await batches.StartAsync(new Step(StepKind.EndOfBatch), new() { UniqueKey = key });
            for (int number = _shop._random.Next(3); number > 0; number--)
            {
                var member = new Step(branch.OneIn(2) ? StepKind.ParentMember : StepKind.Member);
                members.Add((await jobs.EnqueueAsync(member, new() { UniqueKey = $"{key}-{number}", Batch = batch })).Id);
            }

            if (branch.OneIn(2))
            {
                await CancelMemberAsync(batch, $"{key}-late");
            }

            await batch.CloseAsync();
            _shop._expected.Add(GetStepId(key));
        }

        private async Task CancelMemberAsync(JobBatch batch, string key)
        {
            bool isRetried = branch.OneIn(2);
            var job = new Step(isRetried ? StepKind.Member : StepKind.Canceled);
            await jobs.EnqueueAsync(
                job,
                new()
                {
                    UniqueKey = key,
                    Batch = batch,
                    RunAt = branch.Host.Loop.Now + Never,
                }
            );
            await manager.CancelAsync(GetStepId(key));
            if (isRetried)
            {
                _shop._batchMembers[batch.Id].Add(GetStepId(key));
                await RetryAsync(GetStepId(key));
            }
            else
            {
                _shop._batchesWithCanceledJob.Add(batch.Id);
            }
        }

        private async Task CancelAsync(string key)
        {
            bool isRetried = branch.OneIn(2);
            var options = new EnqueueOptions { UniqueKey = $"{key}-first", RunAt = branch.Host.Loop.Now + Never };
            EnqueueResult first = await jobs.EnqueueAsync(new Step(isRetried ? StepKind.First : StepKind.Canceled), options);
            await jobs.EnqueueAsync(new Step(StepKind.Continuation, first.Id), new() { UniqueKey = key, After = first.Id });
            await manager.CancelAsync(first.Id);
            await Task.Delay(branch.UpTo(2), branch.Host.Time);
            if (isRetried)
            {
                await RetryAsync(first.Id);
                _shop._expected.Add(first.Id);
                if (await manager.FindAsync(GetStepId(key)) is { State: JobState.Canceled, IsArchived: false })
                {
                    await RetryAsync(GetStepId(key));
                    _shop._expected.Add(GetStepId(key));
                }
            }
        }

        private async Task RaceAsync(string key)
        {
            DateTimeOffset enqueued = branch.Host.Loop.Now;
            DateTimeOffset time = enqueued.AddSeconds(5);
            Step[] pair = [new(StepKind.Low, key, time.ToUnixTimeMilliseconds()), new(StepKind.High, key, time.ToUnixTimeMilliseconds())];
            IReadOnlyList<EnqueueResult> results = await jobs.EnqueueManyAsync(pair, step => new()
                {
                    UniqueKey = $"{key}-{step.Kind}",
                    RunAt = time,
                    Priority = step.Kind == StepKind.Low ? -1 : 1,
                });
            _shop._expectedIfClockUnchanged.UnionWith(results.Select(static result => result.Id));

            // Check priority order only if both jobs were stored before they became due by the leader's clock.
            if (await manager.FindAsync(results[0].Id) is { WaitReason: JobWaitReason.Delay })
            {
                _shop._races[key] = (enqueued, null);
            }
        }

        private async Task EnqueueContinuationAsync(string key)
        {
            var options = new EnqueueOptions { UniqueKey = branch.OneIn(2) ? $"{key}-first" : null };
            EnqueueResult first = await jobs.EnqueueAsync(new Step(StepKind.First), options);
            await Task.Delay(branch.UpTo(2), branch.Host.Time);
            await jobs.EnqueueAsync(new Step(StepKind.Continuation, first.Id), new() { UniqueKey = key, After = first.Id });
            _shop._expected.Add(GetStepId(key));
        }

        private async Task SyncAsync(string key)
        {
            DateTimeOffset requested = branch.Host.Loop.Now;
            OnConflict rule = branch.OneIn(2) ? OnConflict.Replace : OnConflict.Keep;
            await jobs.EnqueueAsync(
                new Step(StepKind.Sync),
                new()
                {
                    UniqueKey = "sync",
                    UniqueUntil = UniqueUntil.Started,
                    OnConflict = rule,
                    Delay = branch.UpTo(1),
                }
            );
            _shop._syncRequested = requested > _shop._syncRequested.GetValueOrDefault() ? requested : _shop._syncRequested;
        }

        private Task ScheduleAsync(string key) =>
            branch.OneIn(2)
                ? schedules.SetAsync("cron", "*/20 * * * * *", new Step(StepKind.Scheduled), new() { Overlap = OverlapPolicy.Allow })
                : schedules.SetAsync(
                    "interval",
                    "@every 25s",
                    new Step(StepKind.Scheduled),
                    new() { Misfire = MisfirePolicy.RunAll, MaxMisfires = 3 }
                );
    }
}
