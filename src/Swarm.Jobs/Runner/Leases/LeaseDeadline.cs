// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Jobs;

/// <summary>
/// The time until which one lease is valid. Any thread can compare it with the clock, so the result is also right after a pause of the process.
/// Like <see cref="LeaseClock"/>, it counts the time for which the machine was suspended. Thread-safe.
/// </summary>
/// <param name="isAlone">Checks whether no other host could get the claims of the lease. It is then valid at any time.</param>
internal sealed class LeaseDeadline(TimeProvider time, Func<bool>? isAlone = null)
{
    private volatile Period? _period;

    public bool IsValid =>
        _period is { } period && ((!HasRunOut && time.GetUtcNow() - period.SystemTime < period.Length) || isAlone?.Invoke() == true);

    /// <summary>Gets whether the monotonic clock has reached the deadline. The system time can reach it earlier.</summary>
    public bool HasRunOut => _period is not { } period || time.GetElapsedTime(period.Timestamp) >= period.Length;

    /// <summary>Sets the deadline. Call it in the mailbox of the clock.</summary>
    public void Set(DateTimeOffset end, LeaseClock clock)
    {
        // With this order, a pause between the reads makes the period shorter.
        long timestamp = time.GetTimestamp();
        DateTimeOffset systemTime = time.GetUtcNow();
        _period = new Period(timestamp, systemTime, end - clock.Now);
    }

    private sealed record Period(long Timestamp, DateTimeOffset SystemTime, TimeSpan Length);
}
