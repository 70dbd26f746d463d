// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Microsoft.Extensions.Hosting;
using Swarm.Api.Ext;
using Swarm.Core;
using Swarm.Core.Internal;
using ClaimAction = Swarm.Api.Ext.ClaimCommand.Types.Action;
using State = Swarm.Api.Ext.Claim.Types.State;

namespace Swarm.Hosting;

/// <inheritdoc/>
internal sealed class JobQueue(ClaimRunner runner, IEnumerable<ClaimWork> work, IIdGenerator ids) : IJobQueue
{
    private static readonly EnqueueOptions NoOptions = new();
    private static readonly TimeSpan FirstPollDelay = TimeSpan.FromMilliseconds(2);
    private static readonly TimeSpan MaxPollDelay = TimeSpan.FromMilliseconds(250);

    // Long enough for a caller to read the result, and for a repeated call to arrive.
    private static readonly TimeSpan ShortRetention = TimeSpan.FromMinutes(1);

    private readonly Dictionary<Type, JobWork> _jobs = work.OfType<JobWork>().ToDictionary(static job => job.Type);
    private readonly string _idPrefix = ids.NewId()[..14];
    private long _lastNumber;

    // A repeated call must not add a request of a group again after a later one.
    public Task<string> EnqueueAsync<TRequest>(
        TRequest request,
        EnqueueOptions? options = null,
        CancellationToken cancellationToken = default
    ) => AddAsync(request, options ?? NoOptions, options?.Group is null ? TimeSpan.Zero : ShortRetention, cancellationToken);

    public async Task<string> RunAsync<TRequest>(
        TRequest request,
        EnqueueOptions? options = null,
        CancellationToken cancellationToken = default
    )
    {
        string id = await AddAsync(request, options ?? NoOptions, ShortRetention, cancellationToken);
        return await WaitAsync<TRequest>(id, cancellationToken);
    }

    public Task<string> TriggerAsync<TJob>(CancellationToken cancellationToken = default)
        where TJob : BackgroundService
    {
        JobWork job = GetJob<TJob>();
        return AddAsync(
            job,
            ByteString.Empty,
            new EnqueueOptions { Group = ClaimIds.ScheduleGroup },
            job.Options.Retention,
            cancellationToken
        );
    }

    // The checks of all callers share calls. A stream for each caller could use all streams of the connection.
    public async Task<string> WaitAsync<TRequest>(string id, CancellationToken cancellationToken = default)
    {
        long started = runner.ApplicationTime.GetTimestamp();
        object? longWait = null;
        try
        {
            for (TimeSpan delay = FirstPollDelay; ; delay = ExponentialBackoff.GetNext(delay, MaxPollDelay))
            {
                Claim? claim = await CallAsync<TRequest>(ClaimAction.Get, id, cancellationToken);
                if (claim is not { State: State.Waiting or State.Running })
                {
                    return GetResult(claim, GetJob<TRequest>(), id);
                }

                if (runner.ApplicationTime.GetElapsedTime(started) >= LongWaits.MinTime)
                {
                    runner.Waits.Set(longWait ??= new object(), ClaimRun.Current, claim);
                }

                await Task.Delay(delay, runner.ApplicationTime, cancellationToken);
            }
        }
        finally
        {
            if (longWait is not null)
            {
                runner.Waits.Remove(longWait);
            }
        }
    }

    public async Task<JobRequestStatus?> FindAsync<TRequest>(string id, CancellationToken cancellationToken = default) =>
        await CallAsync<TRequest>(ClaimAction.Get, id, cancellationToken) is { } claim ? ToStatus(claim) : null;

    public async Task<IReadOnlyList<JobRequestStatus>> ListAsync<TRequest>(
        JobRequestState state,
        int limit = 1_000,
        CancellationToken cancellationToken = default
    )
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(limit, 1);
        var request = new ListClaimsRequest
        {
            Work = GetJob<TRequest>().Offer.Work,
            States = { (State)state },
            Limit = (uint)limit,
        };
        List<Claim> claims = await runner.ListAsync(request, cancellationToken);
        return claims.ConvertAll(ToStatus);
    }

    public Task CancelAsync<TRequest>(string id, CancellationToken cancellationToken = default) =>
        CallAsync<TRequest>(ClaimAction.Cancel, id, cancellationToken);

    public Task RetryAsync<TRequest>(string id, CancellationToken cancellationToken = default) =>
        CallAsync<TRequest>(ClaimAction.Retry, id, cancellationToken);

    public Task DeleteAsync<TRequest>(string id, CancellationToken cancellationToken = default) =>
        CallAsync<TRequest>(ClaimAction.Delete, id, cancellationToken);

    public async Task<int> DeleteFailedAsync<TRequest>(CancellationToken cancellationToken = default)
    {
        var request = new ListClaimsRequest { Work = GetJob<TRequest>().Offer.Work, States = { State.Failed } };
        List<Claim> failed = await runner.ListAsync(request, cancellationToken);
        foreach (Claim[] batch in failed.Chunk(ClaimLimits.MaxBatch))
        {
            foreach (Task call in Array.ConvertAll(batch, DeleteIfFailedAsync))
            {
                await call;
            }
        }

        return failed.Count;

        Task DeleteIfFailedAsync(Claim claim) =>
            runner.CallAsync(
                new ClaimCommand
                {
                    Action = ClaimAction.Delete,
                    Claim = new Claim
                    {
                        Work = claim.Work,
                        Key = claim.Key,
                        State = State.Failed,
                    },
                },
                cancellationToken
            );
    }

    public Task PauseAsync<TRequest>(CancellationToken cancellationToken = default) =>
        runner.CallAsync(ClaimAction.Pause, GetJob<TRequest>().Offer.Work, "", cancellationToken);

    public Task ResumeAsync<TRequest>(CancellationToken cancellationToken = default) =>
        runner.CallAsync(ClaimAction.Resume, GetJob<TRequest>().Offer.Work, "", cancellationToken);

    private static JobRequestStatus ToStatus(Claim claim) =>
        new(claim.Key, (JobRequestState)claim.State, (int)claim.Failures, claim.Error) { WaitReason = (JobWaitReason)claim.WaitReason };

    private static string GetResult(Claim? ended, JobWork job, string id) =>
        ended?.State switch
        {
            null => throw new SwarmException(
                SwarmErrorCode.NotFound,
                $"{ClaimIds.Describe(job.Offer.Work)} has no request '{id}'. Only a request with EnqueueOptions.Id "
                    + "stays after its end, for JobOptions.Retention. Set an id, or use RunAsync. A planned run exists from its time on"
            ),
            State.Succeeded => ended.Data.ToStringUtf8(),
            State.Failed => throw new SwarmException(
                SwarmErrorCode.FailedPrecondition,
                $"{ClaimIds.Describe(ended)} has failed: {ended.Error}"
            ),
            _ => throw new SwarmException(SwarmErrorCode.Aborted, $"{ClaimIds.Describe(ended)} was cancelled"),
        };

    private JobWork GetJob<TRequest>() =>
        _jobs.GetValueOrDefault(typeof(TRequest))
        ?? throw new InvalidOperationException($"This host has no job for {typeof(TRequest).Name}. Call AddJob with this type.");

    private Task<Claim?> CallAsync<TRequest>(ClaimAction action, string id, CancellationToken cancellationToken) =>
        runner.CallAsync(action, GetJob<TRequest>().Offer.Work, ClaimArguments.CheckKey(id), cancellationToken);

    private async Task<string> AddAsync<TRequest>(
        TRequest request,
        EnqueueOptions options,
        TimeSpan retentionWithoutId,
        CancellationToken cancellationToken
    )
    {
        HandlerJob<TRequest> job =
            GetJob<TRequest>() as HandlerJob<TRequest>
            ?? throw new InvalidOperationException($"{typeof(TRequest).Name} is a job with a schedule. Start it with TriggerAsync.");
        return await AddAsync(job, job.Serialize(request), options, retentionWithoutId, cancellationToken);
    }

    private async Task<string> AddAsync(
        JobWork job,
        ByteString data,
        EnqueueOptions options,
        TimeSpan retentionWithoutId,
        CancellationToken cancellationToken
    )
    {
        ArgumentOutOfRangeException.ThrowIfGreaterThan(options.Delay, ClaimLimits.MaxDelay);
        TimeSpan retention = options.Id is null ? retentionWithoutId : job.Options.Retention;
        var claim = new Claim
        {
            Work = job.Offer.Work,
            Key = options.Id is null ? CreateId() : ClaimArguments.CheckKey(options.Id),
            Group = options.Group is null ? "" : ClaimArguments.CheckKey(options.Group),
            Data = data,
            DelayMs = (long)Math.Ceiling(Math.Max(0, options.Delay.TotalMilliseconds)),
            KeepMs = (long)retention.TotalMilliseconds,
        };

        using JobTelemetry operation = JobTelemetry.StartSend(claim, runner);
        try
        {
            await runner.CallAsync(
                new ClaimCommand
                {
                    Action = ClaimAction.Add,
                    Claim = claim,
                    Limit = (uint)job.Options.MaxRequests,
                },
                cancellationToken
            );
            return claim.Key;
        }
        catch (Exception e)
        {
            operation.Fail(e);
            throw;
        }
    }

    // Ids with ascending ends are side by side in the store, so a log entry copies few nodes of its trees.
    private string CreateId() => $"{_idPrefix}{Interlocked.Increment(ref _lastNumber):x8}";
}
