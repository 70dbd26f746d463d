// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.DependencyInjection;
using Swarm.Api.Ext;
using Swarm.Jobs;
using ClaimAction = Swarm.Api.Ext.ClaimCommand.ActionOneofCase;

namespace Swarm.Testing;

/// <summary>
/// Receives the jobs of an application instead of a cluster, and runs them when the test says so. <c>AddFakeJobs</c> adds it to dependency
/// injection. Thread-safe.
/// </summary>
/// <remarks>It has no delays, retries, limits or unique ids. To test these, use <see cref="TestCluster"/>.</remarks>
public sealed class FakeJobs
{
    internal const string NeedsCluster =
        "this test has fake jobs and no node. To use more than enqueues, batches and changes of schedules, use a TestCluster";

    private readonly IServiceProvider _services;
    private readonly List<ClaimCommand> _commands = [];
    private readonly List<Claim> _waiting = [];
    private readonly HashSet<string> _closedBatches = [];
    private readonly List<Claim> _succeeded = [];
    private readonly List<Claim> _failed = [];

    internal FakeJobs(IServiceProvider services)
    {
        _services = services;
        Sink = new ListSink(this);
    }

    internal ListSink Sink { get; }

    private JobPipeline Pipeline => _services.GetRequiredService<JobPipeline>();

    /// <summary>Gets all jobs of a type that were enqueued or set as a schedule, in their order. They stay in this list after they have run.</summary>
    /// <typeparam name="TJob">The type of the jobs.</typeparam>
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

    /// <summary>Runs one attempt of a job, with all middleware of the enqueue and of the attempt. The job is not in <see cref="GetEnqueued"/>.</summary>
    /// <typeparam name="TJob">The type that selects the queue.</typeparam>
    /// <param name="options">Its options, such as the headers. Default: none.</param>
    /// <param name="cancellationToken">The token of the handler.</param>
    /// <returns>The attempt, with the result. The task has the exception of the handler.</returns>
    public async Task<JobAttempt> RunAsync<TJob>(TJob job, EnqueueOptions? options = null, CancellationToken cancellationToken = default)
    {
        var single = new FakeJobs(_services);
        await Pipeline.CreateClient(single.Sink).EnqueueAsync(job, options, cancellationToken);
        return await Pipeline.RunAsync(single._waiting.Single(), cancellationToken);
    }

    /// <summary>
    /// Runs each enqueued job that has not run yet, once, in their order. So do the jobs that these add. A job waits for its predecessor and
    /// for its batch, which must be closed.
    /// </summary>
    /// <param name="cancellationToken">The token of the handlers.</param>
    /// <returns>The number of jobs. The task has the first exception of a handler: that job has failed for good, and the others still wait.</returns>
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

    private static EnqueueOptions ReadOptions(ClaimCommand command)
    {
        JobSpec job = GetSpec(command);
        ClaimCommand.Types.Enqueue enqueue = command.Enqueue ?? new();
        return new EnqueueOptions
        {
            Id = command.SetSchedule is null ? command.Key : command.ScheduleId,
            IfExists = (ExistingJob)enqueue.IfExists,
            Group = job.Group.Length == 0 ? null : job.Group,
            Partition = job.Partition.Length == 0 ? null : job.Partition,
            Priority = (JobPriority)job.Priority,
            Delay = TimeSpan.FromMilliseconds(job.DelayMs),
            RunAt = job.RunAtMs == 0 ? null : DateTimeOffset.FromUnixTimeMilliseconds(job.RunAtMs),
            After = ReadReference(enqueue.After),
            Batch = ReadReference(enqueue.Batch),
            Headers = JobHeaders.Parser.ParseFrom(job.Headers).Values,
        };
    }

    private static JobReference? ReadReference(string claimId) => claimId.Split('/', 3) is [_, var queue, var id] ? new(queue, id) : null;

    private static uint Count(List<Claim> jobs, Claim batch) => (uint)jobs.Count(claim => claim.Job.Batch == ClaimIds.Of(batch));

    private Claim Trigger(string scheduleId, string jobId)
    {
        Claim claim = _commands.Where(command => command.ScheduleId == scheduleId).Select(CreateJob).FirstOrDefault()
            ?? Pipeline.CreateScheduledJob(scheduleId)
            ?? throw new Core.SwarmException(Core.SwarmErrorCode.NotFound, $"there is no schedule '{scheduleId}'");
        claim.Key = jobId;
        claim.Job.Planned = new() { ScheduleId = scheduleId };
        _waiting.Add(claim);
        return claim;
    }

    private Claim? TakeNext()
    {
        lock (_commands)
        {
            Claim? next = _waiting.Find(claim =>
                (!claim.Job.WaitsForBatch || _closedBatches.Contains(ClaimIds.Of(claim)))
                && !_failed.Exists(other => claim.Job.After == ClaimIds.Of(other))
                && !_waiting.Exists(other =>
                    other.Job.Batch == ClaimIds.Of(claim) || (claim.Job.After.Length > 0 && claim.Job.After == ClaimIds.Of(other))
                )
            );
            if (next is not null)
            {
                _waiting.Remove(next);
                next.Job.BatchCounts = next.Job.WaitsForBatch
                    ? new() { Succeeded = Count(_succeeded, next), Failed = Count(_failed, next) }
                    : null;
            }

            return next;
        }
    }

    internal sealed class ListSink(FakeJobs jobs) : JobSink, IJobOutboxObserver
    {
        // No relay runs without a node. SendAsync completes synchronously.
        public void OnSaved(ReadOnlyMemory<byte> payload) =>
            _ = SendAsync(ClaimCommand.Parser.ParseFrom(payload.Span), CancellationToken.None);

        public override Task<ClaimResult> SendAsync(ClaimCommand command, CancellationToken cancellationToken)
        {
            lock (jobs._commands)
            {
                switch (command.ActionCase)
                {
                    case ClaimAction.Enqueue
                        when jobs._succeeded.Concat(jobs._failed).Any(job => ClaimIds.Of(job) == command.Enqueue.Batch):
                        throw new Core.SwarmException(
                            Core.SwarmErrorCode.FailedPrecondition,
                            "the batch has ended, so it accepts no more jobs"
                        );
                    case ClaimAction.SetSchedule when jobs.Pipeline.CreateScheduledJob(command.ScheduleId) is not null:
                        throw new Core.SwarmException(
                            Core.SwarmErrorCode.FailedPrecondition,
                            $"the code has the schedule '{command.ScheduleId}'. Use another id"
                        );
                    case ClaimAction.Enqueue:
                        jobs._commands.Add(command);
                        jobs._waiting.Add(CreateJob(command).WithFencingToken(jobs._commands.Count));
                        break;
                    case ClaimAction.SetSchedule:
                        jobs._commands.RemoveAll(other => other.ScheduleId == command.ScheduleId);
                        jobs._commands.Add(command);
                        break;
                    case ClaimAction.RemoveSchedule:
                        jobs._commands.RemoveAll(other => other.ScheduleId == command.ScheduleId);
                        break;
                    case ClaimAction.TriggerSchedule:
                        return Task.FromResult(new ClaimResult { Work = jobs.Trigger(command.ScheduleId, command.Key).Work });
                    case ClaimAction.CloseBatch:
                        jobs._closedBatches.Add(ClaimIds.Of(command));
                        break;
                    default:
                        throw new InvalidOperationException($"The call cannot work, because {NeedsCluster}.");
                }
            }

            return Task.FromResult(new ClaimResult());
        }
    }
}
