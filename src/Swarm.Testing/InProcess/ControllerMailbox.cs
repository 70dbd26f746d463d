// SPDX-License-Identifier: Apache-2.0
using Swarm.Core;
using Swarm.Core.Internal;

namespace Swarm.Testing;

/// <summary>The mailbox of a store whose controllers follow the clock of a test. The test can advance this clock at any moment.</summary>
/// <remarks>
/// Before each input, the controllers handle their due timers, each at its own time. After a plain jump, a planned time would count as
/// missed.
/// </remarks>
internal sealed class ControllerMailbox(Mailbox inner, TimeProvider clock) : WrappingMailbox(inner)
{
    // After so many timers, the time jumps.
    private const int MaxSteps = 10_000;

    private readonly SteppedClock _time = new(clock.GetUtcNow());

    // The work that the store posts to itself. It must end before the time continues.
    private readonly Queue<Action> _own = new();

    public override TimeProvider Time => _time;

    public override void Post(SendOrPostCallback d, object? state)
    {
        if (Current == this)
        {
            _own.Enqueue(() => d(state));
            return;
        }

        base.Post(
            _ =>
            {
                CatchUp();
                d(state);
                RunOwnWork();
            },
            null
        );
    }

    protected override void EndWork() { }

    private void CatchUp()
    {
        DateTimeOffset now = clock.GetUtcNow();
        for (int step = 0; step < MaxSteps && _time.ControllerTimer is { Due: { } due } timer && due <= now; step++)
        {
            _time.Set(due);
            timer.Fire();
            RunOwnWork();
        }

        _time.Set(now);
    }

    private void RunOwnWork()
    {
        while (_own.TryDequeue(out Action? work))
        {
            work();
        }
    }

    // The time stands still during a work item. The store would take a jump between two reads for a change of the system time.
    private sealed class SteppedClock(DateTimeOffset start) : TimeProvider
    {
        private long _ticks = start.UtcTicks;

        public EarlyTimer? ControllerTimer { get; private set; }

        public override long TimestampFrequency => TimeSpan.TicksPerSecond;

        public void Set(DateTimeOffset now) => Volatile.Write(ref _ticks, Math.Max(_ticks, now.UtcTicks));

        public override DateTimeOffset GetUtcNow() => new(GetTimestamp(), TimeSpan.Zero);

        public override long GetTimestamp() => Volatile.Read(ref _ticks);

        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
        {
            ITimer real = System.CreateTimer(callback, state, dueTime, period);
            if (state is not MailboxTimer)
            {
                return real;
            }

            ControllerTimer = new EarlyTimer(real, this, () => callback(state));
            return ControllerTimer;
        }
    }

    // A fake timer is late if the clock advances just before it is set. This real timer is early: the store checks the time, and sets it
    // again.
    private sealed class EarlyTimer(ITimer real, TimeProvider time, Action callback) : ITimer
    {
        private static readonly TimeSpan MaxDelay = TimeSpan.FromMilliseconds(20);

        public DateTimeOffset? Due { get; private set; }

        public void Fire()
        {
            Due = null;
            callback();
        }

        public bool Change(TimeSpan dueTime, TimeSpan period)
        {
            Due = dueTime == Timeout.InfiniteTimeSpan ? null : time.GetUtcNow() + dueTime;
            return real.Change(dueTime < MaxDelay ? dueTime : MaxDelay, period);
        }

        public void Dispose() => real.Dispose();

        public ValueTask DisposeAsync() => real.DisposeAsync();
    }
}
