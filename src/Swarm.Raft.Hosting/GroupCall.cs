// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft.Hosting;

/// <summary>The deadline and retry state of one call to a <see cref="RaftGroup"/>. Not thread-safe.</summary>
internal sealed class GroupCall(CallDeadline deadline, CancellationToken caller) : IDisposable
{
    private readonly CancellationTokenSource? _linked = caller.CanBeCanceled
        ? CancellationTokenSource.CreateLinkedTokenSource(caller, deadline.Token)
        : null;

    /// <summary>Gets a token that is canceled at the deadline or by the caller.</summary>
    internal CancellationToken Token => _linked?.Token ?? deadline.Token;

    internal CancellationToken Caller => caller;

    internal TimeSpan Remaining => deadline.Remaining;

    /// <summary>Gets or sets the error from the first attempt that may have taken effect, if any.</summary>
    internal RaftException? Unanswered { get; set; }

    /// <summary>Gets or sets how many forwarded attempts have timed out.</summary>
    internal int Timeouts { get; set; }

    public void Dispose() => _linked?.Dispose();
}

/// <summary>A deadline shared by the calls that start at nearly the same time, which saves a timer per call. Thread-safe.</summary>
internal sealed class CallDeadline(TimeSpan timeout, TimeProvider time)
{
    private readonly long _started = time.GetTimestamp();

    // The source needs no disposal: its timer is released when it fires.
    internal CancellationToken Token { get; } = new CancellationTokenSource(timeout, time).Token;

    /// <summary>Gets whether a new call would still get 99% of the timeout.</summary>
    internal bool IsFresh => time.GetElapsedTime(_started) < timeout / 100;

    internal TimeSpan Remaining => TimeSpan.FromTicks(Math.Max(0, (timeout - time.GetElapsedTime(_started)).Ticks));
}
