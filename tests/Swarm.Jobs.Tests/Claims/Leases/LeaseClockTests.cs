// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Jobs.Tests;

/// <summary>Tests a lease holder's clock when the system time changes.</summary>
public sealed class LeaseClockTests
{
    private readonly TwoClocks _time = new();

    [Theory]
    [InlineData(5, 5, 5)]
    [InlineData(0, 3600, 3600)] // The machine was suspended, so the monotonic clock stopped.
    [InlineData(5, -3600, 5)] // Someone set the system time back.
    public void Now_AdvancesByTheLongerTime(int counted, int system, int expected)
    {
        var clock = new LeaseClock(_time);
        DateTimeOffset start = clock.Now;

        _time.Counted += TimeSpan.FromSeconds(counted);
        _time.Wall += TimeSpan.FromSeconds(system);

        Assert.Equal(start + TimeSpan.FromSeconds(expected), clock.Now);
        Assert.Equal(start + TimeSpan.FromSeconds(expected), clock.Now);
    }

    private sealed class TwoClocks : TimeProvider
    {
        public TimeSpan Counted { get; set; }

        public DateTimeOffset Wall { get; set; } = new(2026, 1, 1, 0, 0, 0, TimeSpan.Zero);

        public override long TimestampFrequency => TimeSpan.TicksPerSecond;

        public override long GetTimestamp() => Counted.Ticks;

        public override DateTimeOffset GetUtcNow() => Wall;
    }
}
