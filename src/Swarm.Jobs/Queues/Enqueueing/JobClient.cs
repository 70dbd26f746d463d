// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Microsoft.Extensions.DependencyInjection;
using Swarm.Api.Ext;
using Swarm.Core;

namespace Swarm.Jobs;

/// <summary>Runs the middleware for a job, checks its options, and sends its command to a sink.</summary>
/// <param name="catalog">The job kinds.</param>
/// <param name="services">The caller's scope, used to resolve middleware.</param>
/// <param name="sink">Receives the commands.</param>
internal sealed class JobClient(JobCatalog catalog, IServiceProvider services, JobSink sink) : IJobClient
{
    /// <summary>Long enough for a caller to read the result.</summary>
    public static readonly TimeSpan ShortRetention = TimeSpan.FromMinutes(1);

    private static readonly EnqueueOptions DefaultOptions = new();

    public JobCatalog Catalog => catalog;

    public JobSink Sink => sink;

    public Task<EnqueueResult> EnqueueAsync<TJob>(
        TJob job,
        EnqueueOptions? options = null,
        CancellationToken cancellationToken = default
    ) => EnqueueAsync(job, options, change: null, cancellationToken);

    public async Task<IReadOnlyList<EnqueueResult>> EnqueueManyAsync<TJob>(
        IEnumerable<TJob> jobs,
        Func<TJob, EnqueueOptions?>? options = null,
        CancellationToken cancellationToken = default
    )
    {
        ArgumentNullException.ThrowIfNull(jobs);
        await sink.WaitForStartAsync(cancellationToken);
        var results = new List<EnqueueResult>();
        var calls = new Queue<Task<EnqueueResult>>();
        Exception? refused = null;

        // Keep one batch in flight and the next one ready. An outbox writes to a database connection, which allows one call at a time.
        int maxPending = sink.IsDeferred ? 1 : 2 * ClaimLimits.MaxBatch;
        try
        {
            foreach (TJob job in jobs)
            {
                cancellationToken.ThrowIfCancellationRequested();
                Task<EnqueueResult> call = await BeginAsync(job, options?.Invoke(job), cancellationToken);
                calls.Enqueue(call);
                if (call.IsFaulted)
                {
                    // Send nothing after a job that was refused on the spot, so that the caller can resume from it.
                    refused = call.Exception.InnerException;
                    break;
                }

                while (calls.TryPeek(out Task<EnqueueResult>? first) && (first.IsCompleted || calls.Count >= maxPending))
                {
                    results.Add(await calls.Dequeue());
                }
            }

            while (calls.Count > 0)
            {
                results.Add(await calls.Dequeue());
            }

            return results;
        }
        catch (ArgumentException e) when (e == refused)
        {
            throw new ArgumentException(
                $"The job at index {results.Count} is invalid, so only the jobs before it were enqueued. {e.Message}",
                e
            );
        }
        finally
        {
            // Wait for pending calls, because their middleware uses the caller's scope.
            foreach (Task call in calls)
            {
                await call.ConfigureAwait(ConfigureAwaitOptions.ContinueOnCapturedContext | ConfigureAwaitOptions.SuppressThrowing);
            }
        }
    }

    public async Task<JobResult> EnqueueAndWaitAsync<TJob>(
        TJob job,
        EnqueueOptions? options,
        JobWaitUntil until,
        CancellationToken cancellationToken = default
    )
    {
        // A call that cannot wait must fail before it enqueues.
        if (!Enum.IsDefined(until))
        {
            throw new ArgumentOutOfRangeException(nameof(until));
        }

        if (sink is not (ClusterJobSink or RemoteJobSink))
        {
            throw new NotSupportedException("An outbox or a test double cannot wait for a job. Use EnqueueAsync.");
        }

        IJobManager manager = services.GetRequiredService<IJobManager>();
        ClaimCommand? deletion = null;
        EnqueueResult added = await EnqueueAsync(job, options, Retain, cancellationToken);
        try
        {
            JobResult result = await manager.WaitAsync(added.Id, until, cancellationToken);
            if (deletion is not null && sink is ClusterJobSink)
            {
                sink.Runner.Report(deletion);
            }

            return result;
        }
        catch (SwarmException e) when (e.Code is SwarmErrorCode.Unavailable or SwarmErrorCode.PermissionDenied)
        {
            string message = $"the job '{added.Id}' was stored, but waiting for it failed. Do not enqueue it again";
            throw new SwarmException(e.Code, message, e) { Reason = ClaimReasons.JobStored, Arguments = [added.Id] };
        }

        void Retain(ClaimCommand command)
        {
            command.Enqueue.IsAwaited = true;
            if (command.Enqueue.Job.KeepMs == 0)
            {
                command.Enqueue.Job.KeepMs = (long)ShortRetention.TotalMilliseconds;
                deletion = command.WithDelete(new());
            }
        }
    }

    /// <summary>Enqueues a job, and lets the caller change the command just before it is sent.</summary>
    public Task<EnqueueResult> EnqueueAsync<TJob>(
        TJob job,
        EnqueueOptions? options,
        Action<ClaimCommand>? change,
        CancellationToken cancellationToken
    )
    {
        // Reject without throwing: an exception that passes through the async methods below costs more than storing the job.
        return sink.RejectIfOverloaded() is { } overloaded
            ? Task.FromException<EnqueueResult>(overloaded)
            : StoreAsync(job, options, change, cancellationToken);
    }

    /// <summary>Runs the middleware around a call that stores a job.</summary>
    public Task<EnqueueResult> RunMiddlewareAsync<TJob>(
        TJob job,
        JobWork queue,
        EnqueueOptions options,
        Func<TJob, EnqueueOptions, CancellationToken, Task<EnqueueResult>> send,
        CancellationToken cancellationToken
    )
    {
        return catalog.HasMiddleware ? RunAsync() : send(job, options, cancellationToken);

        async Task<EnqueueResult> RunAsync()
        {
            // A singleton caller has no scope, but middleware may need scoped services.
            await using AsyncServiceScope? own = services == catalog.Root ? services.CreateAsyncScope() : null;
            JobMiddleware[] all = [.. (own?.ServiceProvider ?? services).GetServices<JobMiddleware>()];
            return await CallAsync(0, new EnqueueContext(job!, queue.Name, options), cancellationToken);

            async Task<EnqueueResult> CallAsync(int index, EnqueueContext context, CancellationToken token)
            {
                ArgumentNullException.ThrowIfNull(context);
                if (context.Job is not TJob arguments || context.Kind != queue.Name)
                {
                    throw new ArgumentException(
                        "Middleware cannot change a job's type or kind. Enqueue another job instead.",
                        nameof(context)
                    );
                }

                if (index == all.Length)
                {
                    return await send(arguments, GetFinalOptions(context), token);
                }

                Task<EnqueueResult>? call = all[index]
                    .EnqueueAsync(context, (next, nextToken) => CallAsync(index + 1, next, nextToken), token);
                return (call is null ? null : await call)
                    ?? throw new InvalidOperationException(
                        $"{all[index].GetType().Name}.EnqueueAsync returned null. Return the result of calling next."
                    );
            }
        }
    }

    /// <exception cref="ArgumentException">An option is not valid.</exception>
    public ClaimCommand CreateCommand(JobWork queue, ByteString data, EnqueueOptions options)
    {
        Validate(options);
        string id = options.UniqueKey is null ? catalog.CreateId() : ClaimArguments.CheckKey(options.UniqueKey);
        var job = new JobSpec
        {
            AddId = options.UniqueKey is not null && sink.IsDeferred ? catalog.CreateCommandId() : 0,
            IsKeyGenerated = options.UniqueKey is null,
            Group = options.Group is null ? "" : ClaimArguments.CheckKey(options.Group),
            Partition = options.Partition is null ? "" : ClaimArguments.CheckKey(options.Partition),
            Priority = options.Priority ?? queue.Options.Priority,
            Arguments = data,
            Headers = HeaderCodec.Write(options.Headers),
            DelayMs = (long)Math.Ceiling(Math.Max(0, options.Delay.TotalMilliseconds)),
            RunAtMs = Math.Max(0, options.RunAt?.AddTicks(TimeSpan.TicksPerMillisecond - 1).ToUnixTimeMilliseconds() ?? 0),
            KeepMs = (long)(options.UniqueKey is null ? TimeSpan.Zero : queue.Options.Retention).TotalMilliseconds,
        };
        return new ClaimCommand
        {
            Work = queue.Offer.Work,
            Key = id,
            Enqueue = new()
            {
                Job = job,
                Limit = (uint)queue.Options.MaxJobs,
                UniqueUntil = (ClaimCommand.Types.Uniqueness)options.UniqueUntil,
                ReplacesWaiting = options.OnConflict == OnConflict.Replace,
                After = GetClaimId(options.After),
                Batch = GetClaimId(options.Batch?.Id),
            },
        };
    }

    private static string GetClaimId(string? id) =>
        JobId.TryParse(id, out string? kind, out string? key) ? ClaimIds.Of(ClaimIds.OfWork(WorkKind.Job, kind), key) : "";

    private static EnqueueOptions GetFinalOptions(EnqueueContext context)
    {
        var headers = new Dictionary<string, string>(context.Headers);
        foreach ((string name, string value) in context.Options.Headers ?? new Dictionary<string, string>())
        {
            headers[name] = value;
        }

        return context.Options with
        {
            Headers = headers,
        };
    }

    private static void Validate(EnqueueOptions options)
    {
        string? problem = options switch
        {
            _ when options.Delay > ClaimLimits.MaxDelay => "Delay cannot exceed 366 days. Use RunAt for a later time",
            _ when options.RunAt > ClaimLimits.MaxRunAt => "RunAt must be before the year 2200",
            { RunAt: not null, Delay.Ticks: > 0 } => "Set Delay or RunAt, but not both",
            { UniqueKey: null } and not { UniqueUntil: UniqueUntil.Expired, OnConflict: OnConflict.Keep } =>
                "UniqueUntil and OnConflict require a UniqueKey",
            ({ UniqueUntil: UniqueUntil.Started } or { OnConflict: OnConflict.Replace }) and not { After: null, Batch: null } =>
                "A job with After or Batch cannot use UniqueUntil.Started or OnConflict.Replace",
            { After: { } after } when GetClaimId(after).Length == 0 =>
                $"After is '{after}', which is not a job ID. Pass an EnqueueResult.Id",
            { Batch: { } batch } when GetClaimId(batch.Id).Length == 0 => $"'{batch.Id}' is not a batch ID. Get the batch from IJobBatches",
            _ when !Enum.IsDefined(options.UniqueUntil) || !Enum.IsDefined(options.OnConflict) =>
                "Use defined values for UniqueUntil and OnConflict",
            { Priority: < -ClaimLimits.MaxPriority or > ClaimLimits.MaxPriority } =>
                $"Priority must be from -{ClaimLimits.MaxPriority} to {ClaimLimits.MaxPriority}",
            _ => null,
        };
        if (problem is not null)
        {
            throw new ArgumentOutOfRangeException(nameof(options), $"{problem}.");
        }
    }

    private async Task<EnqueueResult> StoreAsync<TJob>(
        TJob job,
        EnqueueOptions? options,
        Action<ClaimCommand>? change,
        CancellationToken cancellationToken
    )
    {
        TypedJobWork<TJob> queue = catalog.GetKind<TJob>();
        ArgumentNullException.ThrowIfNull(job);
        return await RunMiddlewareAsync(job, queue, options ?? DefaultOptions, SendAsync, cancellationToken);

        async Task<EnqueueResult> SendAsync(TJob arguments, EnqueueOptions final, CancellationToken token)
        {
            ClaimCommand command = CreateCommand(queue, queue.Serialize(arguments), final);
            change?.Invoke(command);
            ClaimResult result = await sink.SendAsync(command, token);
            JobState? existing = result.HasExistingState ? (JobState)result.ExistingState : null;
            EnqueueOutcome added = result.HasReplaced ? EnqueueOutcome.Replaced : EnqueueOutcome.Added;
            return new EnqueueResult
            {
                // The unique key may belong to a job that is stored under a former name.
                Id = $"{(result.Work.Length > 0 ? ClaimIds.GetName(result.Work) : queue.Name)}:{command.Key}",
                Outcome = existing is null ? added : EnqueueOutcome.AlreadyExists,
                ExistingState = existing,
            };
        }
    }

    // Returns once the command has reached the sink or the call has ended, so that asynchronous middleware cannot reorder jobs.
    private async ValueTask<Task<EnqueueResult>> BeginAsync<TJob>(TJob job, EnqueueOptions? options, CancellationToken cancellationToken)
    {
        if (!catalog.HasMiddleware)
        {
            return EnqueueAsync(job, options, cancellationToken);
        }

        var begun = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var client = new JobClient(catalog, services, new ObservedSink(sink, begun));
        Task<EnqueueResult> call = client.EnqueueAsync(job, options, cancellationToken);

        // Task.WhenAny would resume on the thread pool, escaping deterministic simulation.
        call.GetAwaiter().OnCompleted(() => begun.TrySetResult());
        await begun.Task;
        return call;
    }

    private sealed class ObservedSink(JobSink inner, TaskCompletionSource begun) : JobSink
    {
        internal override bool IsDeferred => inner.IsDeferred;

        internal override SwarmException? RejectIfOverloaded() => inner.RejectIfOverloaded();

        public override Task<ClaimResult> SendAsync(ClaimCommand command, CancellationToken cancellationToken)
        {
            Task<ClaimResult> call = inner.SendAsync(command, cancellationToken);
            begun.TrySetResult();
            return call;
        }
    }
}
