// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Testing;

/// <summary>A simulated host's clock.</summary>
internal sealed class SimulatedTimeProvider(SimulatedHost host, bool isDedicated, bool countsSkips = true) : TimeProvider
{
    public override long TimestampFrequency => TimeSpan.TicksPerSecond;

    public override TimeZoneInfo LocalTimeZone => TimeZoneInfo.Utc;

    public override DateTimeOffset GetUtcNow() => host.Loop.Now + host.ClockOffset;

    public override long GetTimestamp() => host.Loop.Now.UtcTicks - (countsSkips ? 0 : host.Loop.Skipped.Ticks);

    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
    {
        var timer = new SimulatedTimer(host, isDedicated, callback, state);
        timer.Change(dueTime, period);
        return timer;
    }
}

/// <summary>A timer on a simulated host. It stops firing when the host crashes.</summary>
internal sealed class SimulatedTimer(SimulatedHost host, bool isDedicated, TimerCallback callback, object? state) : ITimer
{
    private DateTimeOffset? _due;
    private TimeSpan _period = Timeout.InfiniteTimeSpan;

    public SimulatedHost Host => host;

    public TimeSpan Delay { get; private set; }

    public SimulatedMailbox Context => isDedicated ? host.DedicatedTimerContext : host.TimerContext;

    // Rescheduling leaves a stale entry in the loop's queue. Only the entry that matches the current due time is valid.
    public bool IsDue(DateTimeOffset entry) => !host.Crashed && _due == entry;

    public void Fire()
    {
        _due = null;
        if (host.PausedUntil > host.Loop.Now)
        {
            Arm(host.PausedUntil - host.Loop.Now);
            return;
        }

        if (!isDedicated && host.Load.PoolBlockedUntil > host.Loop.Now)
        {
            Arm(host.Load.PoolBlockedUntil - host.Loop.Now);
            return;
        }

        if (_period > TimeSpan.Zero)
        {
            Arm(_period);
        }

        callback(state);
    }

    public bool Change(TimeSpan dueTime, TimeSpan period)
    {
        if (host.Crashed)
        {
            return false;
        }

        _period = period;
        if (dueTime == Timeout.InfiniteTimeSpan)
        {
            _due = null;
        }
        else
        {
            Arm(dueTime);
        }

        return true;
    }

    public void Dispose() => _due = null;

    public ValueTask DisposeAsync()
    {
        Dispose();
        return ValueTask.CompletedTask;
    }

    private void Arm(TimeSpan dueTime)
    {
        DateTimeOffset due = host.Loop.Now + dueTime;
        if (_due == due)
        {
            return;
        }

        _due = due;
        Delay = dueTime;
        host.Loop.SetTimer(this, due);
    }
}
