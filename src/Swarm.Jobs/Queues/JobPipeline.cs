// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Swarm.Api.Ext;
using Swarm.Core;

namespace Swarm.Jobs;

/// <summary>Gives outboxes and test doubles access to an application's job serialization, middleware and handlers. Thread-safe.</summary>
/// <remarks>Resolve it from the caller's scope, which supplies the services for enqueue middleware.</remarks>
public sealed class JobPipeline
{
    private readonly IServiceProvider _scope;
    private readonly JobSink _sink;

    internal JobPipeline(IServiceProvider scope)
    {
        _scope = scope;
        _sink = scope.GetRequiredService<JobSink>();
    }

    private JobCatalog Catalog => _scope.GetRequiredService<JobCatalog>();

    /// <summary>Creates a client that runs the enqueue middleware, and then hands each job to your outbox instead of the cluster.</summary>
    /// <param name="store">
    /// Stores a job for <see cref="RelayAsync"/>. <see cref="IJobClient.EnqueueManyAsync"/> calls it for one job at a time.
    /// </param>
    /// <returns>A client that always reports <see cref="EnqueueOutcome.Added"/>, and rejects jobs that belong to a batch.</returns>
    /// <remarks>
    /// Insert the job's properties in the caller's transaction. To let fake jobs receive it, also pass it to the registered
    /// <see cref="IJobOutboxObserver"/> services.
    /// </remarks>
    public IJobClient CreateOutboxClient(Func<OutboxJob, CancellationToken, Task> store)
    {
        ArgumentNullException.ThrowIfNull(store);
        return CreateClient(new OutboxSink(store));
    }

    /// <summary>Waits for the node to start. From then on, overlapping <see cref="RelayAsync"/> calls enqueue in call order.</summary>
    public Task WaitForStartAsync(CancellationToken cancellationToken = default) => _sink.WaitForStartAsync(cancellationToken);

    /// <summary>Enqueues a job from an outbox. Idempotent for at least 5 minutes after the job completes.</summary>
    /// <param name="job">A job from <see cref="CreateOutboxClient"/>.</param>
    /// <param name="cancellationToken">Cancels the call. The job may still be enqueued.</param>
    /// <returns>A task that completes when the job is committed and can be deleted from the outbox.</returns>
    /// <exception cref="SwarmException">
    /// InvalidArgument: the job is corrupt or has an unknown version. For other codes, see <see cref="IJobClient.EnqueueAsync"/>.
    /// </exception>
    public Task RelayAsync(OutboxJob job, CancellationToken cancellationToken = default) =>
        RelayCoreAsync(job, failsIfOrphaned: false, cancellationToken);

    /// <summary>Works like <see cref="RelayAsync"/>, but stores a continuation of a missing job as failed instead of throwing.</summary>
    /// <remarks>Call it once you no longer expect the predecessor to arrive.</remarks>
    public Task RelayOrFailAsync(OutboxJob job, CancellationToken cancellationToken = default) =>
        RelayCoreAsync(job, failsIfOrphaned: true, cancellationToken);

    /// <summary>Gets the id of the job that an outbox job follows, or null if it is not a continuation.</summary>
    /// <exception cref="SwarmException">InvalidArgument: the job is corrupt or has an unknown version.</exception>
    public static string? GetPredecessorId(OutboxJob job)
    {
        ArgumentNullException.ThrowIfNull(job);
        return OutboxFormat.Read(job).Enqueue.After.Split('/', 3) is [_, var kind, var key] ? JobId.Create(kind, key) : null;
    }

    /// <summary>Creates a client that runs the enqueue middleware, and then sends each job to <paramref name="sink"/>.</summary>
    public IJobClient CreateClient(JobSink sink)
    {
        ArgumentNullException.ThrowIfNull(sink);
        return new JobClient(Catalog, _scope, sink);
    }

    /// <summary>Deserializes a job's arguments as its handler would receive them.</summary>
    /// <exception cref="ArgumentException">The job's kind is not registered.</exception>
    public object ReadArguments(Claim job) => GetQueue(job).Read(job.Job);

    /// <summary>Runs a job's middleware and handler once, in a new scope and without a cluster. Their exceptions propagate.</summary>
    /// <returns>The attempt, with its result.</returns>
    /// <exception cref="ArgumentException">The job's kind is not registered.</exception>
    public async Task<JobAttempt> RunAsync(Claim job, CancellationToken cancellationToken = default)
    {
        JobWork queue = GetQueue(job);
        HostedAttempt attempt = HostedAttempt.Of(job, queue, holder: null);
        await queue.InvokeAsync(job, attempt, cancellationToken);
        return attempt;
    }

    /// <summary>Creates the waiting job that the leader would store for a command's work id, key and spec.</summary>
    public static Claim CreateJob(string work, string id, JobSpec spec)
    {
        ArgumentNullException.ThrowIfNull(spec);
        return JobClaims.Create(work, id, spec);
    }

    /// <summary>Creates a job for a schedule that was registered with <c>AddSchedule</c>.</summary>
    /// <returns>The job, or null if no schedule has this name.</returns>
    public Claim? CreateScheduledJob(string name) => Catalog.CreateScheduledJob(name);

    private async Task RelayCoreAsync(OutboxJob job, bool failsIfOrphaned, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(job);
        ClaimCommand command = OutboxFormat.Read(job);
        command.Enqueue.IsRelayed = true;
        command.Enqueue.FailsIfOrphaned = failsIfOrphaned;
        ClaimResult result = await _sink.SendAsync(command, cancellationToken);
        if ((result.IsCanceled || result.IsOrphaned) && _scope.GetService<ILogger<JobPipeline>>() is { } logger)
        {
            string reason = result.IsCanceled ? "its predecessor was canceled" : "it failed because its predecessor is missing";
            ClaimLog.OutboxJobWillNotRun(logger, JobId.Create(job.Kind, job.Key), reason);
        }
    }

    private JobWork GetQueue(Claim job)
    {
        ArgumentNullException.ThrowIfNull(job);
        return job.Job is not null && Catalog.FindKind(ClaimIds.GetName(job.Work)) is { } queue
            ? queue
            : throw new ArgumentException($"'{ClaimIds.Of(job)}' is not a job of a registered kind. Call AddJob first.", nameof(job));
    }

    private sealed class OutboxSink(Func<OutboxJob, CancellationToken, Task> store) : JobSink
    {
        // A relay can crash between enqueuing a job and deleting its row. The cluster must still know the id when the next relay retries.
        private const long MinKeepMs = 5 * TimeSpan.MillisecondsPerMinute;

        internal override bool IsDeferred => true;

        public override async Task<ClaimResult> SendAsync(ClaimCommand command, CancellationToken cancellationToken)
        {
            if (command.Enqueue.Batch.Length > 0)
            {
                throw new InvalidOperationException(
                    "The batch could complete while this job waits in the outbox. "
                        + "Add a single job to the outbox, and enqueue the batch from its handler."
                );
            }

            command.Enqueue.Job.KeepMs = Math.Max(command.Enqueue.Job.KeepMs, MinKeepMs);
            command.Enqueue.Job.TraceParent = JobTelemetry.CurrentTraceParent ?? "";
            await store(OutboxFormat.Write(command), cancellationToken);
            return new ClaimResult();
        }
    }
}
