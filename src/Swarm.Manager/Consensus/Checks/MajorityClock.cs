// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Manager;

/// <summary>
/// The median of the clocks of the managers. It is the own clock while that is near the median. Of two middle clocks, the earlier one counts,
/// because acting late does less harm than acting early or forgetting an id. It has no timers. Thread-safe.
/// </summary>
/// <param name="own">The clock of this machine. Its monotonic counter continues the readings of the other clocks.</param>
internal sealed class MajorityClock(TimeProvider own) : TimeProvider
{
    // More than the error of a reading, and less than a step of the clock for the store.
    private static readonly TimeSpan Tolerance = TimeSpan.FromSeconds(4);

    private readonly long _start = own.GetTimestamp();
    private volatile DateTimeOffset[] _others = [];

    public override long TimestampFrequency => own.TimestampFrequency;

    /// <summary>Gets how far the own clock is ahead of this one. Negative if it is behind.</summary>
    public TimeSpan OwnError => own.GetUtcNow() - GetUtcNow();

    public override long GetTimestamp() => own.GetTimestamp();

    /// <summary>Converts the time that another clock shows now to a reading, which stays valid.</summary>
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
