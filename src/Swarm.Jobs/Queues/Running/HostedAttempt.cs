// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics.CodeAnalysis;
using System.Text;
using System.Text.Json.Serialization.Metadata;
using Google.Protobuf;
using Swarm.Api.Ext;
using Swarm.Hosting;

namespace Swarm.Jobs;

/// <summary>The attempt that a host passes to a handler.</summary>
/// <remarks>Its own properties are internal, so that serializers and structured loggers do not walk into the runner.</remarks>
internal sealed class HostedAttempt : JobAttempt
{
    private ulong _lastCheckpoint;
    private AttemptProgress? _progress;

    /// <summary>Gets the run that holds the job. Null if the job runs without a cluster.</summary>
    internal (ClaimRun Run, ClaimRunner Runner)? Holder { get; init; }

    internal ClaimRun? Run => Holder?.Run;

    internal string ResultText => base.Result.Text;

    public override JobResult Result => new HostedResult { Text = ResultText };

    public override bool IsHeld => Run?.IsHeld ?? true;

    public static HostedAttempt Of(Claim claim, (ClaimRun, ClaimRunner)? holder) =>
        new()
        {
            JobId = claim.Key,
            Queue = ClaimIds.GetName(claim.Work),
            Number = (int)claim.Failures + 1,
            FencingToken = claim.FencingToken,
            Holder = holder,
            ScheduleId = claim.Job.Planned?.ScheduleId,
            ScheduledAt = claim.Job.Planned is { TimeMs: > 0 and var time } ? DateTimeOffset.FromUnixTimeMilliseconds(time) : null,
            Partition = claim.Job.Partition.Length == 0 ? null : claim.Job.Partition,
            Headers = HeaderCodec.Read(claim.Job.Headers),
            Batch = claim.Job.Batch.Length == 0 ? null : ReadReference(claim.Job.Batch),
            BatchResult = claim.Job.BatchCounts is null ? null : ReadCounts(claim.Job.BatchCounts),
            Checkpoint = claim.Job.Checkpoint.ToStringUtf8(),
        };

    [RequiresUnreferencedCode(JobCatalog.NeedsReflection)]
    [RequiresDynamicCode(JobCatalog.NeedsReflection)]
    public override void SetResult<T>(T value) => SetResult(value, MessageJson.Create<T>());

    public override void SetResult<T>(T value, JsonTypeInfo<T> json) =>
        SetResultText(Encoding.UTF8.GetString(MessageJson.Serialize(value, json).Span));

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

    private static JobReference? ReadReference(string claimId) =>
        claimId.Split('/', 3) is [_, var queue, var id] ? new JobReference(queue, id) { SucceededIfMissing = true } : null;

    private static JobBatchResult ReadCounts(JobBatch.Types.Counts counts) =>
        new()
        {
            Succeeded = counts.Succeeded,
            Failed = counts.Failed,
            Cancelled = counts.Cancelled,
        };
}

/// <summary>A result that is deserialized with the same rules as job arguments.</summary>
internal sealed class HostedResult : JobResult
{
    [RequiresUnreferencedCode(JobCatalog.NeedsReflection)]
    [RequiresDynamicCode(JobCatalog.NeedsReflection)]
    public override T? Read<T>()
        where T : default => Read(MessageJson.Create<T>());
}
