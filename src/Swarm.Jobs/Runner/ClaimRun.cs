// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Ext;

namespace Swarm.Jobs;

/// <summary>
/// One execution of a claim on this host: a job attempt, a key activation or a lock acquisition. Confined to one mailbox.
/// </summary>
#pragma warning disable CA1001 // A stop request can arrive after the work finishes, so the token source is never disposed.
internal sealed class ClaimRun(string id, Claim claim, ClaimWork work)
#pragma warning restore CA1001
{
    private static readonly AsyncLocal<ClaimRun?> Running = new();

    private volatile bool _hasBegun;
    private volatile bool _isNoLongerHeld;

    /// <summary>Gets or sets the job running in the current async context, or null outside a job handler.</summary>
    public static ClaimRun? Current
    {
        get => Running.Value;
        set
        {
            Running.Value = value;
            Core.Internal.RunOwner.ResourceId = value?.Id;
        }
    }

    public string Id => id;

    /// <summary>Gets the claim as granted by the leader. Safe to read from any thread.</summary>
    public Claim Claim => claim;

    public ClaimWork Work => work;

    public CancellationTokenSource Cancellation { get; } = new();

    /// <summary>Gets or sets the lease deadline. Set before the work starts, and replaced when the claim becomes long-running.</summary>
    public LeaseDeadline? Lease { get; set; }

    /// <summary>Gets whether this host still holds the claim exclusively, according to the local clock. Thread-safe.</summary>
    public bool IsHeld => !_isNoLongerHeld && Lease is { IsValid: true };

    /// <summary>Gets or sets whether the application code has been given a thread. Thread-safe.</summary>
    public bool HasBegun
    {
        get => _hasBegun;
        set => _hasBegun = value;
    }

    public RunStage Stage { get; set; }

    public DateTimeOffset AssignedAt { get; init; }

    /// <summary>Gets or sets whether the leader has recorded the claim as long-running.</summary>
    public bool IsLong { get; set; }

    /// <summary>Gets or sets the time when a long-running claim expires after its lease is lost, or null while it has a valid lease.</summary>
    public DateTimeOffset? KeptUntil { get; set; }

    /// <summary>Gets or sets whether the host has lost a lease during this run.</summary>
    public bool HasSeenOutage { get; set; }

    /// <summary>Gets or sets the job whose handler holds this lock.</summary>
    public ClaimRun? Caller { get; set; }

    /// <summary>Gets or sets why the work must stop, or null if no stop has been requested.</summary>
    public StopReason? Stop { get; set; }

    /// <summary>Gets or sets the deadline for the work to honor its stop request.</summary>
    public DateTimeOffset OverdueAt { get; set; }

    /// <summary>Gets or sets the time when the job started or, for a key, when the timer first saw it starting.</summary>
    public DateTimeOffset? StartingSince { get; set; }

    public bool IsOverdue { get; set; }

    /// <summary>Gets or sets the history entry for this attempt, or null until the job handler finishes.</summary>
    public JobRun? Measured { get; set; }

    /// <summary>Gets or sets whether the current stream has sent the claim.</summary>
    public bool IsConfirmed { get; set; }

    /// <summary>Gets or sets the completion source for the final report's response, or null if nothing is awaiting it.</summary>
    public TaskCompletionSource<ClaimResult>? Reported { get; set; }

    /// <summary>Records that this run no longer holds the claim.</summary>
    public void MarkNotHeld() => _isNoLongerHeld = true;

    /// <summary>Creates a command that identifies this holder. The caller adds the action. Thread-safe.</summary>
    public ClaimCommand CreateReport() =>
        new()
        {
            Work = claim.Work,
            Key = claim.Key,
            FencingToken = claim.FencingToken,
        };

    /// <summary>Creates a report that releases the claim without counting a failure.</summary>
    public ClaimCommand CreateRelease(long delayMs = 0) => CreateReport().WithReleased(new() { DelayMs = delayMs, Run = Measured });

    /// <summary>Creates a report for a failed attempt.</summary>
    public ClaimCommand CreateFailure(Exception error, uint failures, TimeSpan delay)
    {
        ClaimCommand report = CreateReport();
        report.Failed = new()
        {
            Error = ExceptionText.Summarize(error),
            ErrorType = error.GetType().ToString() is { Length: <= ClaimLimits.MaxKeyLength } type ? type : "",
            Failures = failures,
            DelayMs = (long)delay.TotalMilliseconds,
            Run = Measured?.Clone(),
        };
        return report;
    }
}

internal enum RunStage
{
    /// <summary>Waiting because key startup is being throttled or the job's queue is at its concurrency limit.</summary>
    Queued,
    Starting,
    Running,

    /// <summary>The key's work has returned. The host keeps the claim but does not rerun it under the same fencing token.</summary>
    Returned,
    Ended,
}

internal enum StopReason
{
    Moved,
    Canceled,
    TimedOut,
    Shutdown,

    /// <summary>This host has lost the claim or is about to.</summary>
    Lost,
}

/// <summary>Thrown when a claim is lost while its work is still waiting for a thread. The work has not run.</summary>
#pragma warning disable CA1032, CA1064 // Only the runner throws and catches it.
internal sealed class ClaimLostException : Exception;
