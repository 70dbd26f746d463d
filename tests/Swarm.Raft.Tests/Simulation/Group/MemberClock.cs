// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft.Tests.Simulation;

/// <summary>A per-process clock. It can run faster or slower than simulated time, and stops when the process does.</summary>
internal sealed class MemberClock(RaftEventLoop loop, double rate) : TimeProvider
{
    private readonly long _started = loop.Now;
    private readonly long _offset = loop.Now % 7919;
    private double _rate = rate;
    private long _realFrom = loop.Now;
    private double _localFrom;

    internal bool Dead { get; set; }

    internal double Rate
    {
        get => _rate;
        set
        {
            _localFrom = Local;
            _realFrom = loop.Now;
            _rate = value;
        }
    }

    public override long TimestampFrequency => TimeSpan.TicksPerSecond;

    private double Local => _localFrom + ((loop.Now - _realFrom) * _rate);

    public override long GetTimestamp() => _offset + (long)Local;

    public override DateTimeOffset GetUtcNow() => DateTimeOffset.UnixEpoch.AddTicks(_started + (long)Local);

    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
    {
        var timer = new Timer(this, loop, () => callback(state));
        timer.Change(dueTime, period);
        return timer;
    }

    private sealed class Timer(MemberClock clock, RaftEventLoop loop, Action callback) : ITimer
    {
        private int _generation;
        private TimeSpan _period;

        public bool Change(TimeSpan dueTime, TimeSpan period)
        {
            _generation++;
            _period = period;
            if (dueTime >= TimeSpan.Zero)
            {
                Arm(dueTime, _generation);
            }

            return true;
        }

        public void Dispose() => _generation++;

        public ValueTask DisposeAsync()
        {
            Dispose();
            return ValueTask.CompletedTask;
        }

        private void Arm(TimeSpan due, int generation) => loop.After(Math.Max(1, (long)(due.Ticks / clock.Rate)), () =>
            {
                if (generation != _generation || clock.Dead)
                {
                    return;
                }

                callback();
                if (generation == _generation && _period > TimeSpan.Zero)
                {
                    Arm(_period, generation);
                }
            });
    }
}
