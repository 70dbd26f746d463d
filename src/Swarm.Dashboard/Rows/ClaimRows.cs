// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using Swarm.Api.Ext;
using Swarm.Core;
using Swarm.Dashboard.Contract;
using Swarm.Jobs;
using State = Swarm.Api.Ext.Claim.Types.State;

namespace Swarm.Dashboard.Rows;

/// <summary>Builds claim and run rows.</summary>
internal static class ClaimRows
{
    public static ClaimRow Create(Claim claim, JobPrivacy privacy)
    {
        string key = ClaimIds.GetKind(claim.Work) switch
        {
            WorkKind.Lock => claim.Lock.Name,
            WorkKind.LeaderOnly => "",
            _ => claim.Key,
        };

        // A claim keeps its node ID after the host is lost, even though that node no longer holds it.
        string node = claim switch
        {
            { LeaseId.Length: > 0 } => claim.NodeId,
            { State: State.Failed } => claim.FailedNodeId,
            _ => "",
        };
        long notBefore = claim.DelayMs > 0 ? claim.SinceMs + claim.DelayMs : claim.Job?.RunAtMs ?? 0;
        return new ClaimRow(claim.Key, key, RowText.Of(claim.State), DateTimeOffset.FromUnixTimeMilliseconds(claim.SinceMs))
        {
            Node = RowText.OrNull(node),
            NotBefore = claim.State == State.Waiting ? ToTime(notBefore) : null,
            WaitsFor = RowText.OrNull(WaitReasons.Describe(claim.Explanation.WaitReason)),
            IsStopping = claim.State == State.Running && claim.Stop != Claim.Types.Stop.None,
            Failures = claim.Failures,
            Error = privacy.Error(claim.Error),
            AddedMs = claim.Job?.AddedMs ?? claim.SinceMs,
            Partition = RowText.OrNull(claim.Job?.Partition),
            Run = claim.Job?.LastRun is { } run ? Create(run, privacy) : null,
            Progress = claim.Explanation.Progress?.Fraction is { } fraction && double.IsFinite(fraction) ? fraction : null,
            ProgressText = privacy.CanRead ? RowText.OrNull(claim.Explanation.Progress?.Text) : null,
        };
    }

    public static RunRow Create(JobRun run, JobPrivacy privacy) =>
        new(run.Key, RowText.Of(run.Outcome))
        {
            AddedMs = run.AddedMs,
            Started = ToTime(run.StartedMs),
            Ended = ToTime(run.EndedMs),
            ScheduledAt = ToTime(run.Occurrence?.TimeMs ?? 0),
            WaitedMs = run.WaitedMs,
            DurationMs = run.DurationMs,
            Host = RowText.OrNull(run.Host),
            Error = privacy.Error(run.Error),
            TraceId = RowText.OrNull(run.TraceId),
        };

    /// <summary>Converts Unix milliseconds to a timestamp, or returns null for 0.</summary>
    public static DateTimeOffset? ToTime(long milliseconds) =>
        milliseconds > 0 ? DateTimeOffset.FromUnixTimeMilliseconds(milliseconds) : null;

    // Use a string because JavaScript numbers cannot represent all 64-bit integers.
    public static string FormatCause(ulong cause) => cause.ToString("x", CultureInfo.InvariantCulture);

    /// <returns>The cause ID, or 0 if the string is null or empty.</returns>
    /// <exception cref="SwarmException">The string is not a valid cause ID.</exception>
    public static ulong ParseCause(string? text) =>
        ulong.TryParse(
            string.IsNullOrEmpty(text) ? "0" : text,
            NumberStyles.AllowHexSpecifier,
            CultureInfo.InvariantCulture,
            out ulong cause
        )
            ? cause
            : throw new SwarmException(SwarmErrorCode.InvalidArgument, "invalid cause. Use a value from the list of causes");
}
