// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.DependencyInjection;
using Swarm.Api.Ext;
using Swarm.Jobs;
using Change = Swarm.Api.Ext.ClaimResult.Types.Change;
using ClaimAction = Swarm.Api.Ext.ClaimCommand.ActionOneofCase;

namespace Swarm.Testing;

/// <summary>
/// A test double that captures enqueued jobs and runs them on demand, without a cluster. Register it with <c>AddFakeJobs</c>. This type is
/// thread-safe.
/// </summary>
/// <remarks>Delays, retries, limits and unique keys are not simulated. Use <see cref="TestCluster"/> to test them.</remarks>
public sealed class FakeJobs
{
    internal const string NeedsCluster =
        "this test uses fake jobs and has no node. For anything other than enqueuing, batches and schedule changes, use a TestCluster";

    private readonly IServiceProvider _services;
    private readonly List<ClaimCommand> _commands = [];
    private readonly List<Claim> _waiting = [];
    private readonly HashSet<string> _closedBatches = [];
    private readonly List<Claim> _succeeded = [];
    private readonly List<Claim> _failed = [];
    private readonly List<Claim> _canceled = [];

    internal FakeJobs(IServiceProvider services)
    {
        _services = services;
        Sink = new ListSink(this);
    }

    internal ListSink Sink { get; }

    private JobPipeline Pipeline => _services.GetRequiredService<JobPipeline>();

    /// <summary>
    /// Gets the enqueued and recurring jobs of a type in the order they were added, including those that have already run.
    /// </summary>
    /// <typeparam name="TJob">The job type.</typeparam>
    public IReadOnlyList<EnqueuedJob<TJob>> GetEnqueued<TJob>()
    {
        var jobs = new List<EnqueuedJob<TJob>>();
        lock (_commands)
        {
            foreach (ClaimCommand command in _commands)
            {
                if (Pipeline.ReadArguments(CreateJob(command)) is TJob job)
                {
                    jobs.Add(
                        new()
                        {
                            Id = command.SetSchedule is null ? ToJobId(ClaimIds.Of(command))! : command.ScheduleId,
                            Job = job,
                            Options = ReadOptions(command),
                            Cron = command.SetSchedule?.Rule.Expression,
                        }
                    );
                }
            }
        }

        return jobs;
    }

    /// <summary>
    /// Runs a job once through the enqueue and execution middleware. The job does not appear in <see cref="GetEnqueued"/>.
    /// </summary>
    /// <typeparam name="TJob">The job type, which determines the job kind.</typeparam>
    /// <param name="options">Optional enqueue settings, such as headers.</param>
    /// <param name="cancellationToken">The token passed to the handler.</param>
    /// <returns>The attempt and its result. If the handler throws, the exception is propagated.</returns>
    public async Task<JobAttempt> RunAsync<TJob>(TJob job, EnqueueOptions? options = null, CancellationToken cancellationToken = default)
    {
        var single = new FakeJobs(_services);
        await Pipeline.CreateClient(single.Sink).EnqueueAsync(job, options, cancellationToken);
        return await Pipeline.RunAsync(single._waiting.Single(), cancellationToken);
    }

    /// <summary>
    /// Runs each pending job once, in order, including jobs enqueued along the way. A continuation runs only after its parent has succeeded
    /// or its batch has been closed and has finished.
    /// </summary>
    /// <param name="cancellationToken">The token passed to the handlers.</param>
    /// <returns>
    /// The number of jobs run. If a handler throws, the exception is propagated, that job fails permanently, and the rest stay pending.
    /// </returns>
    public async Task<int> RunAllAsync(CancellationToken cancellationToken = default)
    {
        int count = 0;
        for (; TakeNext() is { } job; count++)
        {
            List<Claim> ended = _failed;
            try
            {
                await Pipeline.RunAsync(job, cancellationToken);
                ended = _succeeded;
            }
            finally
            {
                lock (_commands)
                {
                    ended.Add(job);
                }
            }
        }

        return count;
    }

    private static JobSpec GetSpec(ClaimCommand command) => command.Enqueue?.Job ?? command.SetSchedule.Job;

    private static Claim CreateJob(ClaimCommand command)
    {
        Claim claim = JobPipeline.CreateJob(command.Work, command.Key, GetSpec(command));
        if (command.Enqueue is { } enqueue)
        {
            claim.Job.After = enqueue.After;
            claim.Job.Batch = enqueue.Batch;
            claim.Job.WaitsForBatch = enqueue.WaitsForBatch;
        }

        return claim;
    }

    private EnqueueOptions ReadOptions(ClaimCommand command)
    {
        JobSpec job = GetSpec(command);
        ClaimCommand.Types.Enqueue enqueue = command.Enqueue ?? new();
        return new EnqueueOptions
        {
            UniqueKey = command.Enqueue is null || job.IsKeyGenerated ? null : command.Key,
            UniqueUntil = (UniqueUntil)enqueue.UniqueUntil,
            OnConflict = enqueue.ReplacesWaiting ? OnConflict.Replace : OnConflict.Keep,
            Group = job.Group.Length == 0 ? null : job.Group,
            Partition = job.Partition.Length == 0 ? null : job.Partition,
            Priority = job.Priority,
            Delay = TimeSpan.FromMilliseconds(job.DelayMs),
            RunAt = job.RunAtMs == 0 ? null : DateTimeOffset.FromUnixTimeMilliseconds(job.RunAtMs),
            After = ToJobId(enqueue.After),
            Batch = ToJobId(enqueue.Batch) is { } batch ? _services.GetRequiredService<IJobBatches>().Get(batch) : null,
            Headers = JobHeaders.Parser.ParseFrom(job.Headers).Values,
        };
    }

    private static string? ToJobId(string claimId) => claimId.Split('/', 3) is [_, var kind, var key] ? JobId.Create(kind, key) : null;

    private static uint Count(List<Claim> jobs, string batch) => (uint)jobs.Count(claim => claim.Job.Batch == batch);

    private BatchRecord? FindBatch(string id)
    {
        if (!_commands.Exists(command => command.Enqueue is { WaitsForBatch: true } && ClaimIds.Of(command) == id))
        {
            return null;
        }

        var ended = new BatchRecord.Types.Counts
        {
            Succeeded = Count(_succeeded, id),
            Failed = Count(_failed, id),
            Canceled = Count(_canceled, id),
        };
        return new BatchRecord
        {
            Open = (uint)_commands.Count(command => command.Enqueue?.Batch == id) - ended.Succeeded - ended.Failed - ended.Canceled,
            Ended = ended,
            IsClosed = _closedBatches.Contains(id),
        };
    }

    private Change CancelBatch(string id)
    {
        if (FindBatch(id) is null)
        {
            return Change.NotFound;
        }

        _closedBatches.Add(id);
        _canceled.AddRange(_waiting.FindAll(IsInBatch));
        return _waiting.RemoveAll(IsInBatch) > 0 ? Change.Applied : Change.Unchanged;

        bool IsInBatch(Claim job) => job.Job.Batch == id || ClaimIds.Of(job) == id;
    }

    private Claim Trigger(string scheduleId, string jobId)
    {
        Claim claim = _commands.Where(command => command.ScheduleId == scheduleId).Select(CreateJob).FirstOrDefault()
            ?? Pipeline.CreateScheduledJob(scheduleId)
            ?? throw new Core.SwarmException(Core.SwarmErrorCode.NotFound, $"there is no schedule '{scheduleId}'");
        claim.Key = jobId;
        claim.Job.Occurrence = new() { ScheduleId = scheduleId };
        _waiting.Add(claim);
        return claim;
    }

    private Claim? TakeNext()
    {
        lock (_commands)
        {
            Claim? next = _waiting.Find(claim =>
                (!claim.Job.WaitsForBatch || _closedBatches.Contains(ClaimIds.Of(claim)))
                && (claim.Job.After.Length == 0 || _succeeded.Exists(other => claim.Job.After == ClaimIds.Of(other)))
                && !_waiting.Exists(other =>
                    other.Job.Batch == ClaimIds.Of(claim) || (claim.Job.After.Length > 0 && claim.Job.After == ClaimIds.Of(other))
                )
            );
            if (next is not null)
            {
                _waiting.Remove(next);
                next.Job.BatchCounts = next.Job.WaitsForBatch ? FindBatch(ClaimIds.Of(next))?.Ended : null;
            }

            return next;
        }
    }

    internal sealed class ListSink(FakeJobs jobs) : JobSink, IJobOutboxObserver
    {
        // No relay runs without a node. SendAsync completes synchronously.
        public void OnSaved(OutboxJob job) => _ = jobs.Pipeline.RelayAsync(job);

        public override Task<ClaimResult> SendAsync(ClaimCommand command, CancellationToken cancellationToken)
        {
            lock (jobs._commands)
            {
                switch (command.ActionCase)
                {
                    case ClaimAction.Enqueue
                        when jobs
                            ._succeeded.Concat(jobs._failed)
                            .Concat(jobs._canceled)
                            .Any(job => ClaimIds.Of(job) == command.Enqueue.Batch):
                        throw new Core.SwarmException(
                            Core.SwarmErrorCode.FailedPrecondition,
                            "the batch has finished and accepts no more jobs"
                        );
                    case ClaimAction.SetSchedule
                    or ClaimAction.RemoveSchedule when jobs.Pipeline.CreateScheduledJob(command.ScheduleId) is not null:
                        throw new Core.SwarmException(
                            Core.SwarmErrorCode.FailedPrecondition,
                            $"the schedule '{command.ScheduleId}' is declared with AddSchedule. Change or remove that call"
                        );
                    case ClaimAction.Enqueue:
                        jobs._commands.Add(command);
                        jobs._waiting.Add(CreateJob(command).WithFencingToken(jobs._commands.Count));
                        break;
                    case ClaimAction.SetSchedule:
                        jobs._commands.RemoveAll(other => other.ScheduleId == command.ScheduleId);
                        jobs._commands.Add(command);
                        break;
                    case ClaimAction.RemoveSchedule when !jobs._commands.Exists(other => other.ScheduleId == command.ScheduleId):
                        return Task.FromResult(new ClaimResult { Change = ClaimResult.Types.Change.NotFound });
                    case ClaimAction.RemoveSchedule:
                        jobs._commands.RemoveAll(other => other.ScheduleId == command.ScheduleId);
                        break;
                    case ClaimAction.TriggerSchedule:
                        return Task.FromResult(new ClaimResult { Work = jobs.Trigger(command.ScheduleId, command.Key).Work });
                    case ClaimAction.CloseBatch:
                        jobs._closedBatches.Add(ClaimIds.Of(command));
                        break;
                    case ClaimAction.GetBatch:
                        return Task.FromResult(new ClaimResult { Batch = jobs.FindBatch(ClaimIds.Of(command)) });
                    case ClaimAction.CancelBatch:
                        return Task.FromResult(new ClaimResult { Change = jobs.CancelBatch(ClaimIds.Of(command)) });
                    default:
                        throw new InvalidOperationException($"This call is not supported because {NeedsCluster}.");
                }
            }

            return Task.FromResult(new ClaimResult());
        }
    }
}
