// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Jobs;

/// <summary>
/// A lease's expiration time. It is checked directly against the clock, so the result is correct even right after a process pause. Like
/// <see cref="LeaseClock"/>, it counts time during which the machine was suspended. Thread-safe.
/// </summary>
/// <param name="isAlone">Returns true if no other host could take over the lease's claims, in which case the lease does not expire.</param>
internal sealed class LeaseDeadline(TimeProvider time, Func<bool>? isAlone = null)
{
    private volatile Period? _period;
    private volatile Period? _afterWake;

    // OnWake runs before the node stops being alone, so this order leaves no gap between the last two conditions.
    public bool IsValid => _period is { } period && (IsCurrent(period) || isAlone?.Invoke() == true || IsCurrent(_afterWake));

    /// <summary>Gets the time since <see cref="OnWake"/> last renewed the lease, or null if it never did.</summary>
    public TimeSpan? TimeSinceWake => _afterWake is { } period ? GetAge(period) : null;

    /// <summary>Gets whether the monotonic clock has reached the deadline. The system time can reach it earlier.</summary>
    public bool HasElapsed => _period is not { } period || time.GetElapsedTime(period.Timestamp) >= period.Length;

    /// <summary>Sets the deadline. Must be called on the clock's mailbox.</summary>
    public void Set(DateTimeOffset end, LeaseClock clock)
    {
        // Read in this order so that a pause between the reads can only shorten the period.
        long timestamp = time.GetTimestamp();
        DateTimeOffset systemTime = time.GetUtcNow();
        _period = new Period(timestamp, systemTime, end - clock.Now);
    }

    /// <summary>Renews the lease of a host that has been asleep, provided that it is still the only node.</summary>
    public void OnWake(TimeSpan length)
    {
        // The clocks are read first, so a pause at any point can only shorten the lease.
        var period = new Period(time.GetTimestamp(), time.GetUtcNow(), length);
        if (isAlone?.Invoke() == true)
        {
            _afterWake = period;
        }
    }

    private bool IsCurrent(Period? period) => period is not null && GetAge(period) < period.Length;

    private TimeSpan GetAge(Period period) =>
        TimeSpan.FromTicks(Math.Max(time.GetElapsedTime(period.Timestamp).Ticks, (time.GetUtcNow() - period.SystemTime).Ticks));

    private sealed record Period(long Timestamp, DateTimeOffset SystemTime, TimeSpan Length);
}
