// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Swarm.Api.Ext;
using Swarm.Core;
using Swarm.Core.Internal;
using ClaimAction = Swarm.Api.Ext.ClaimCommand.Types.Action;

namespace Swarm.Hosting;

/// <inheritdoc/>
internal sealed class JobClient : IJobClient
{
    private static readonly EnqueueOptions NoOptions = new();

    // Long enough for a caller to read the result, and for a repeated call to arrive.
    private static readonly TimeSpan ShortRetention = TimeSpan.FromMinutes(1);

    private readonly Dictionary<Type, QueueWork> _byType;
    private readonly Dictionary<string, QueueWork> _byId;
    private readonly string _idPrefix;
    private long _lastNumber;

    public JobClient(ClaimRunner runner, IEnumerable<ClaimWork> work, IIdGenerator ids)
    {
        Runner = runner;
        _byId = work.OfType<QueueWork>().ToDictionary(static queue => queue.Offer.Work);
        _byType = _byId.Values.Where(static queue => queue.Type is not null).ToDictionary(static queue => queue.Type!);
        _idPrefix = ids.NewId()[..14];
    }

    public ClaimRunner Runner { get; }

    // A repeated call must not add a job of a group again after a later one.
    public Task<EnqueueResult> EnqueueAsync<TJob>(
        TJob job,
        EnqueueOptions? options = null,
        CancellationToken cancellationToken = default
    ) => AddAsync(job, options ?? NoOptions, options?.Group is null ? TimeSpan.Zero : ShortRetention, cancellationToken);

    public async Task<JobResult> EnqueueAndWaitAsync<TJob>(TJob job, EnqueueOptions? options, CancellationToken cancellationToken)
    {
        EnqueueResult added = await AddAsync(job, options ?? NoOptions, ShortRetention, cancellationToken);
        return await new JobQueue(GetQueue<TJob>(), Runner).WaitAsync(added.Id, cancellationToken);
    }

    public QueueWork GetQueue<TJob>() =>
        _byType.GetValueOrDefault(typeof(TJob))
        ?? throw new InvalidOperationException($"This host has no queue for {typeof(TJob).Name}. Call AddJobQueue with this type.");

    public QueueWork? FindQueue(string name)
    {
        ArgumentNullException.ThrowIfNull(name);
        return _byId.GetValueOrDefault(ClaimIds.OfWork(WorkKind.Queue, name));
    }

    public async Task<EnqueueResult> AddAsync(
        QueueWork queue,
        ByteString data,
        EnqueueOptions options,
        TimeSpan retentionWithoutId,
        CancellationToken cancellationToken
    )
    {
        ArgumentOutOfRangeException.ThrowIfGreaterThan(options.Delay, ClaimLimits.MaxDelay);
        TimeSpan retention = options.Id is null ? retentionWithoutId : queue.Options.Retention;
        var claim = new Claim
        {
            Work = queue.Offer.Work,
            Key = options.Id is null ? CreateId() : ClaimArguments.CheckKey(options.Id),
            Group = options.Group is null ? "" : ClaimArguments.CheckKey(options.Group),
            Data = data,
            DelayMs = (long)Math.Ceiling(Math.Max(0, options.Delay.TotalMilliseconds)),
            KeepMs = (long)retention.TotalMilliseconds,
        };

        using JobTelemetry operation = JobTelemetry.StartSend(claim, Runner);
        try
        {
            await Runner.CallAsync(
                new ClaimCommand
                {
                    Action = ClaimAction.Add,
                    Claim = claim,
                    Limit = (uint)queue.Options.MaxJobs,
                },
                cancellationToken
            );
            return new EnqueueResult { Id = claim.Key };
        }
        catch (Exception e)
        {
            operation.Fail(e);
            throw;
        }
    }

    private async Task<EnqueueResult> AddAsync<TJob>(
        TJob job,
        EnqueueOptions options,
        TimeSpan retentionWithoutId,
        CancellationToken cancellationToken
    )
    {
        var queue = (TypedQueueWork<TJob>)GetQueue<TJob>();
        return await AddAsync(queue, queue.Serialize(job), options, retentionWithoutId, cancellationToken);
    }

    // Ids with ascending ends are side by side in the store, so a log entry copies few nodes of its trees.
    private string CreateId() => $"{_idPrefix}{Interlocked.Increment(ref _lastNumber):x8}";
}
