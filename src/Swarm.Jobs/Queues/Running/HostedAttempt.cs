// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics.CodeAnalysis;
using System.Text;
using System.Text.Json.Serialization.Metadata;
using Google.Protobuf;
using Swarm.Api.Ext;
using Swarm.Core.Internal;

namespace Swarm.Jobs;

/// <summary>The attempt that a host passes to a handler.</summary>
/// <remarks>Its own properties are internal, so that serializers and structured loggers do not walk into the runner.</remarks>
internal sealed class HostedAttempt : JobAttempt
{
    private ulong _lastCheckpoint;
    private AttemptProgress? _progress;

    /// <summary>Gets the run that holds the job, or null if the job is running without a cluster.</summary>
    internal (ClaimRun Run, ClaimRunner Runner)? Holder { get; init; }

    internal ClaimRun? Run => Holder?.Run;

    /// <summary>Gets or sets the token that the innermost middleware passed on.</summary>
    internal CancellationToken MiddlewareToken { get; set; }

    internal string ResultText => base.Result.Text;

    public override JobResult Result => new HostedResult { Text = ResultText };

    public override bool IsHeld => Run?.IsHeld ?? true;

    public override JobCancellationReason CancellationReason
    {
        get
        {
            // The runner writes Stop once, before it cancels the token, so checking the token first makes this safe on any thread.
            if (Run is not { Cancellation.IsCancellationRequested: true } run)
            {
                return MiddlewareToken.IsCancellationRequested ? JobCancellationReason.Middleware : JobCancellationReason.None;
            }

            return run.Stop switch
            {
                StopReason.Canceled => JobCancellationReason.Canceled,
                StopReason.TimedOut => JobCancellationReason.Timeout,
                StopReason.Shutdown => JobCancellationReason.Shutdown,
                _ => JobCancellationReason.LeaseLost,
            };
        }
    }

    public static HostedAttempt Of(Claim claim, JobWork kind, (ClaimRun, ClaimRunner)? holder) =>
        new()
        {
            JobId = $"{kind.Name}:{claim.Key}",
            UniqueKey = claim.Key,
            Kind = kind.Name,
            Queue = kind.Offer.Queue,
            Number = (int)claim.Failures + 1,
            FencingToken = claim.FencingToken,
            Holder = holder,
            ScheduleId = claim.Job.Occurrence?.ScheduleId,
            ScheduledAt = claim.Job.Occurrence?.TimeMs > 0 ? DateTimeOffset.FromUnixTimeMilliseconds(claim.Job.Occurrence.TimeMs) : null,
            Partition = claim.Job.Partition.Length == 0 ? null : claim.Job.Partition,
            Headers = HeaderCodec.Read(claim.Job.Headers),
            Batch = claim.Job.Batch.Length == 0 ? null : ReadBatch(claim.Job.Batch, kind.Services),
            BatchResult = claim.Job.BatchCounts is null ? null : ReadCounts(claim.Job.BatchCounts),
            Checkpoint = claim.Job.Checkpoint.ToStringUtf8(),
        };

    [RequiresUnreferencedCode(JobCatalog.NeedsReflection)]
    [RequiresDynamicCode(JobCatalog.NeedsReflection)]
    public override void SetResult<T>(T value) => SetResult(value, JobJson.Create<T>());

    public override void SetResult<T>(T value, JsonTypeInfo<T> json)
    {
        // The errors are permanent, because a retry would only repeat the job's work.
        if (JobJson.FindProblem(json) is { } problem)
        {
            throw new PermanentJobException(problem);
        }

        try
        {
            SetResultText(Encoding.UTF8.GetString(json.ForStorage().SerializeWhole(value).Span));
        }
        catch (ArgumentException e)
        {
            throw new PermanentJobException($"The result can't be stored. {e.Message}", e);
        }
    }

    public override async Task SaveCheckpointAsync(string checkpoint, CancellationToken cancellationToken = default)
    {
        ByteString data = ClaimArguments.ToData(checkpoint);
        if (Holder is var (run, runner))
        {
            ulong number = Interlocked.Increment(ref _lastCheckpoint);
            ClaimCommand command = run.CreateReport().WithCheckpoint(new() { Data = data, Number = number });
            await runner.CallAsync(command, cancellationToken);
        }
    }

    public override void ReportProgress(double fraction, string? text = null)
    {
        if (Holder is var (run, runner))
        {
            LazyInitializer.EnsureInitialized(ref _progress, () => new AttemptProgress(run, runner)).Set(fraction, text ?? "");
        }
    }

    private static BatchHandle? ReadBatch(string claimId, IServiceProvider services) =>
        claimId.Split('/', 3) is [_, var kind, var key] ? new BatchHandle(kind, key, services) : null;

    private static JobBatchProgress ReadCounts(BatchRecord.Types.Counts counts) =>
        new()
        {
            Succeeded = counts.Succeeded,
            Failed = counts.Failed,
            Canceled = counts.Canceled,
            IsClosed = true,
        };
}

/// <summary>A result that is deserialized with the same rules as job arguments.</summary>
internal sealed class HostedResult : JobResult
{
    [RequiresUnreferencedCode(JobCatalog.NeedsReflection)]
    [RequiresDynamicCode(JobCatalog.NeedsReflection)]
    public override T? Read<T>()
        where T : default => Read(JobJson.Create<T>());
}
