// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Ext;
using Swarm.Core;
using State = Swarm.Api.Ext.Claim.Types.State;

namespace Swarm.Jobs;

/// <summary>The controller's view of a stored claim, replaced whenever the claim changes. Immutable.</summary>
internal sealed class ClaimEntry(string id, Claim claim, WorkIndex work, int bytes, DateTimeOffset since)
{
    /// <summary>Sorts by queue position. Running claims come first, even if a restore added an earlier claim to their group.</summary>
    public static readonly IComparer<ClaimEntry> InQueueOrder = Comparer<ClaimEntry>.Create(
        static (a, b) =>
        {
            if (a.State != b.State)
            {
                return b.State - a.State;
            }

            return a._position != b._position ? a._position.CompareTo(b._position) : string.CompareOrdinal(a.Id, b.Id);
        }
    );

    /// <summary>Sorts a partition's jobs into start order.</summary>
    public static readonly IComparer<ClaimEntry> ByPriority = Comparer<ClaimEntry>.Create(
        static (a, b) => a.Priority != b.Priority ? b.Priority - a.Priority : InQueueOrder.Compare(a, b)
    );

    public static readonly IComparer<ClaimEntry> ByFailingSince = Comparer<ClaimEntry>.Create(
        static (a, b) =>
            a.FailingSinceMs != b.FailingSinceMs ? a.FailingSinceMs.CompareTo(b.FailingSinceMs) : string.CompareOrdinal(a.Id, b.Id)
    );

    public static readonly IComparer<ClaimEntry> ByDue = Comparer<ClaimEntry>.Create(
        static (a, b) => a._dueTicks != b._dueTicks ? a._dueTicks.CompareTo(b._dueTicks) : string.CompareOrdinal(a.Id, b.Id)
    );

    public const uint MaxSharedCrashes = 2;

    private const long NotDue = -1;
    private readonly long _position = claim.Position;
    private readonly long _dueTicks = GetDue(claim, since)?.UtcTicks ?? NotDue;
    private readonly RareFields? _rare = RareFields.Of(claim);

    public string Id => id;

    public WorkIndex Work => work;

    public int Bytes => bytes;

    public State State { get; } = claim.State;

    public string LeaseId { get; } = claim.LeaseId;

    public string Group { get; } = ClaimRecords.GetGroup(claim);

    public string Partition { get; } = claim.Job?.Partition ?? "";

    public int Priority { get; } = claim.Job?.Priority ?? 0;

    /// <summary>Gets the predecessor's claim id, or an empty string if there is none.</summary>
    public string After => _rare?.After ?? "";

    /// <summary>Gets the batch whose cancellation would affect this job. Empty if it has completed or is stopping.</summary>
    public string Batch => _rare?.Batch ?? "";

    /// <summary>Gets whether the job is kept out of its queue and group because it is waiting for other jobs.</summary>
    public bool IsHeldBack { get; } =
        (claim.State == State.Waiting && claim.Job is { } job && (job.After.Length > 0 || job.WaitsForBatch))
        || IsCanceledButWaiting(claim);

    /// <summary>
    /// Gets whether the job was backed up while being canceled. It has no host, so the controller must complete the cancellation.
    /// </summary>
    public bool IsCancellationPending { get; } = IsCanceledButWaiting(claim);

    /// <summary>Gets whether the attempt holds a rate limit permit and has not yet reported starting.</summary>
    public bool HasPermit { get; } = claim.Job?.Permit is not null;

    public string? ScheduleId => _rare?.ScheduleId;

    public long SinceMs { get; } = claim.SinceMs;

    /// <inheritdoc cref="JobCauses.Of(Claim)"/>
    public ulong Cause => _rare?.Cause ?? 0;

    public long FailingSinceMs => _rare?.FailingSinceMs ?? 0;

    public string FailedNodeId => _rare?.FailedNodeId ?? "";

    public string CrashedHost => _rare?.CrashedHost ?? "";

    /// <summary>Gets the number of confirmed and possible process crashes involving this claim.</summary>
    public int Suspicions => _rare?.Suspicions ?? 0;

    public string[] LostLeaseIds => _rare?.LostLeaseIds ?? [];

    /// <summary>Gets the crashed leases that could still be attributed to another job.</summary>
    public string[] CrashedLeaseIds => _rare?.CrashedLeaseIds ?? [];

    public int ResultBytes { get; } = claim.Job?.Result.Length ?? 0;

    public string[] UnreadableBy => _rare?.UnreadableBy ?? [];

    public bool IsLong { get; } = claim.IsLong;

    /// <summary>Gets whether the claim is kept apart from other suspects, so that another crash identifies the culprit.</summary>
    public bool NeedsIsolation => Suspicions >= CrashPolicy.IsolateAfter;

    /// <summary>Gets how many isolated suspects may share a host, including this one.</summary>
    public int TrialSize => Math.Max(1, _rare?.TrialSize ?? 0);

    /// <summary>Gets whether an isolated job keeps other suspect jobs off its host even if they have nowhere else to run.</summary>
    public bool MustRunAlone => NeedsIsolation && _rare!.SharedCrashes >= MaxSharedCrashes;

    public bool IsOnProbation { get; } = claim.Crashes is { IsOnProbation: true };

    public bool MustConfirmStart { get; } = claim.Crashes is { MustConfirmStart: true };

    public bool IsStopping { get; } = claim.Stop != Claim.Types.Stop.None;

    public bool HasReturned { get; } = claim.Keyed is { HasReturned: true };

    public bool OnlyIfFree { get; } = claim.Lock is { OnlyIfFree: true };

    /// <summary>Gets the time when a delay, quarantine or retention period expires or, for a failed job, when it failed.</summary>
    public DateTimeOffset? Due => _dueTicks == NotDue ? null : new DateTimeOffset(_dueTicks, TimeSpan.Zero);

    public bool IsOpen => State is State.Waiting or State.Running;

    // Keys are cleared only by passing an isolation trial. Otherwise a second faulty key could be cleared, and crash healthy work's trial.
    private static bool CanClearCrashes(Claim claim) =>
        claim.Job is not null && claim.Crashes?.CrashedLeaseIds.Count > 0 && !claim.Crashes.WereCrashesCleared;

    private static bool IsCanceledButWaiting(Claim claim) => claim.State == State.Waiting && claim.Stop == Claim.Types.Stop.Cancel;

    private static DateTimeOffset? GetDue(Claim claim, DateTimeOffset since) =>
        claim.State switch
        {
            State.Waiting when claim.Job is { RunAtMs: > 0 } job => DateTimeOffset.FromUnixTimeMilliseconds(job.RunAtMs),
            State.Waiting when claim.DelayMs > 0 => since.AddClamped(TimeSpan.FromMilliseconds(claim.DelayMs)),
            State.Succeeded or State.Canceled => since.AddClamped(TimeSpan.FromMilliseconds(claim.Job?.KeepMs ?? 0)),
            State.Failed => since.AddClamped(TimeSpan.FromMilliseconds(claim.DelayMs)),
            _ => null,
        };

    // Most jobs need none of these fields, so allocating them separately saves memory in a large backlog.
    private sealed record RareFields(
        string After,
        string Batch,
        string? ScheduleId,
        ulong Cause,
        long FailingSinceMs,
        string FailedNodeId,
        string CrashedHost,
        int Suspicions,
        int TrialSize,
        uint SharedCrashes,
        string[]? LostLeaseIds,
        string[]? CrashedLeaseIds,
        string[]? UnreadableBy
    )
    {
        private static readonly RareFields None = new("", "", null, 0, 0, "", "", 0, 0, 0, null, null, null);

        public static RareFields? Of(Claim claim)
        {
            JobRecord? job = claim.Job;
            CrashRecord? crashes = claim.Crashes;
            var facts = new RareFields(
                job is not null && claim.State == State.Waiting ? job.After : "",
                job is not null && claim.State is State.Waiting or State.Running && claim.Stop != Claim.Types.Stop.Cancel ? job.Batch : "",
                job?.Occurrence?.ScheduleId,
                JobCauses.Of(claim),
                job?.FailingSinceMs ?? 0,
                claim.FailedNodeId,
                crashes?.CrashedHost ?? "",
                claim.CountLostHosts(),
                (int)(crashes?.TrialSize ?? 0),
                crashes?.SharedCrashes ?? 0,
                crashes is { LostLeaseIds.Count: > 0 } ? [.. crashes.LostLeaseIds] : null,
                CanClearCrashes(claim) ? [.. claim.Crashes.CrashedLeaseIds] : null,
                job is { UnreadableBy.Count: > 0 } ? [.. job.UnreadableBy] : null
            );
            return facts == None ? null : facts;
        }
    }
}
