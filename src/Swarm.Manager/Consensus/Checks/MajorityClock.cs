// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Manager;

/// <summary>
/// The median of the managers' clocks, or the local clock while that is close to the median. With an even count, the earlier middle clock
/// wins, because acting late is safer than acting early or forgetting an ID too soon. Does not affect timers. Thread-safe.
/// </summary>
/// <param name="own">The local clock. Its monotonic counter is used to extrapolate the other clocks' readings.</param>
internal sealed class MajorityClock(TimeProvider own) : TimeProvider
{
    // Larger than the measurement error, but smaller than what the store treats as a clock jump.
    private static readonly TimeSpan Tolerance = TimeSpan.FromSeconds(4);

    private readonly long _start = own.GetTimestamp();
    private volatile DateTimeOffset[] _others = [];

    public override long TimestampFrequency => own.TimestampFrequency;

    /// <summary>Gets how far the local clock is ahead of this one, or a negative value if it is behind.</summary>
    public TimeSpan LocalSkew => own.GetUtcNow() - GetUtcNow();

    public override long GetTimestamp() => own.GetTimestamp();

    /// <summary>Converts another clock's current time to a reading that stays valid as time passes.</summary>
    public DateTimeOffset Read(DateTimeOffset other) => other - own.GetElapsedTime(_start);

    /// <summary>Replaces the readings of the other clocks.</summary>
    public void SetOthers(IEnumerable<DateTimeOffset> readings) => _others = [.. readings.Order()];

    public override DateTimeOffset GetUtcNow()
    {
        DateTimeOffset now = own.GetUtcNow();
        DateTimeOffset[] others = _others;
        if (others.Length == 0)
        {
            return now;
        }

        TimeSpan elapsed = own.GetElapsedTime(_start);
        int middle = others.Length / 2;
        DateTimeOffset latest = others[middle] + elapsed + Tolerance;
        if (now > latest)
        {
            return latest;
        }

        DateTimeOffset earliest = middle == 0 ? now : others[middle - 1] + elapsed - Tolerance;
        return now < earliest ? earliest : now;
    }
}
