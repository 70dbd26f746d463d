// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Ext;

namespace Swarm.Jobs;

/// <summary>One execution of a claim on this host: one attempt of a job, one start of a key, or one hold of a lock. Belongs to one mailbox.</summary>
#pragma warning disable CA1001 // A stop request can arrive after the work has ended. So the source of the token is never disposed.
internal sealed class ClaimRun(string id, Claim claim, ClaimWork work)
#pragma warning restore CA1001
{
    private static readonly AsyncLocal<ClaimRun?> Running = new();

    private volatile bool _hasBegun;
    private volatile bool _isGone;

    /// <summary>Gets or sets the job whose handler has started the calling code. Null for other code.</summary>
    public static ClaimRun? Current
    {
        get => Running.Value;
        set => Running.Value = value;
    }

    public string Id => id;

    /// <summary>Gets the claim as the leader has granted it. Any thread can read it.</summary>
    public Claim Claim => claim;

    public ClaimWork Work => work;

    public CancellationTokenSource Cancellation { get; } = new();

    /// <summary>Gets or sets the deadline of the lease. It is set before the work starts, and changes when the claim becomes long.</summary>
    public LeaseDeadline? Lease { get; set; }

    /// <summary>Gets whether no other host can have the claim now, by the clock. Thread-safe.</summary>
    public bool IsHeld => !_isGone && Lease is { IsValid: true };

    /// <summary>Gets or sets whether the code of the application has got a thread. Thread-safe.</summary>
    public bool HasBegun
    {
        get => _hasBegun;
        set => _hasBegun = value;
    }

    public RunStage Stage { get; set; }

    public DateTimeOffset AssignedAt { get; init; }

    /// <summary>Gets or sets whether the leader has stored that the claim is long.</summary>
    public bool IsLong { get; set; }

    /// <summary>Gets or sets the time until which a long claim lasts after the loss of its lease. Null while it belongs to a valid one.</summary>
    public DateTimeOffset? KeptUntil { get; set; }

    /// <summary>Gets or sets whether the host has lost a lease during this run.</summary>
    public bool HasSeenOutage { get; set; }

    /// <summary>Gets or sets the job whose handler holds this lock.</summary>
    public ClaimRun? Caller { get; set; }

    /// <summary>Gets or sets why the work must stop. Null if it need not.</summary>
    public StopReason? Stop { get; set; }

    /// <summary>Gets or sets the time after which the work has ignored its stop request.</summary>
    public DateTimeOffset OverdueAt { get; set; }

    /// <summary>Gets or sets the time at which this job has started, or at which a timer has first found this key starting.</summary>
    public DateTimeOffset? StartingSince { get; set; }

    public bool IsOverdue { get; set; }

    /// <summary>Gets or sets what the history keeps of this attempt. Null until the handler of a job has ended.</summary>
    public JobRun? Measured { get; set; }

    /// <summary>Gets or sets whether the current stream has sent the claim.</summary>
    public bool IsConfirmed { get; set; }

    /// <summary>Gets or sets the receiver of the response to the last report. Null if nobody waits for it.</summary>
    public TaskCompletionSource<ClaimResult>? Reported { get; set; }

    /// <summary>Notes that the claim no longer belongs to this run.</summary>
    public void SetGone() => _isGone = true;

    /// <summary>Creates a command that identifies this holder. The caller adds the action. Thread-safe.</summary>
    public ClaimCommand CreateReport() =>
        new()
        {
            Work = claim.Work,
            Key = claim.Key,
            FencingToken = claim.FencingToken,
        };

    /// <summary>Creates the report that gives the claim back without counting a failure.</summary>
    public ClaimCommand CreateRelease(long delayMs = 0) => CreateReport().WithReleased(new() { DelayMs = delayMs, Run = Measured });

    /// <summary>Creates the report of a failed attempt.</summary>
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
    /// <summary>Too many other keys are starting or have just started, or the job's queue is at its concurrency.</summary>
    Queued,
    Starting,
    Running,

    /// <summary>The work of a key has returned. It does not run again with the same token, so the host keeps the claim.</summary>
    Returned,
    Ended,
}

internal enum StopReason
{
    Moved,
    Cancelled,
    TimedOut,
    Shutdown,

    /// <summary>The claim no longer belongs to this host, or will not in a moment.</summary>
    Lost,
}

/// <summary>The work of a claim has not started, because the claim was lost while the work waited for a thread.</summary>
#pragma warning disable CA1032, CA1064 // Only the runner throws and catches it.
internal sealed class ClaimLostException : Exception;
