// SPDX-License-Identifier: Apache-2.0
using Swarm.Core;
using Swarm.Core.Internal;

namespace Swarm.Testing;

/// <summary>A store mailbox that runs controllers on a test clock, which may be advanced at any time.</summary>
/// <remarks>
/// Before each input, overdue controller timers are replayed at their individual due times. Jumping straight to the new time would turn
/// scheduled occurrences into misfires.
/// </remarks>
internal sealed class ControllerMailbox(Mailbox inner, TimeProvider clock) : WrappingMailbox(inner)
{
    // The maximum number of timers to replay before jumping to the current time.
    private const int MaxSteps = 10_000;

    private readonly SteppedClock _time = new(clock.GetUtcNow());

    // Work the store posts to itself, which must drain before time advances.
    private readonly Queue<Action> _selfPosted = new();

    public override TimeProvider Time => _time;

    public override void Post(SendOrPostCallback d, object? state)
    {
        if (Current == this)
        {
            _selfPosted.Enqueue(() => d(state));
            return;
        }

        base.Post(
            _ =>
            {
                CatchUp();
                d(state);
                RunSelfPostedWork();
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
            RunSelfPostedWork();
        }

        _time.Set(now);
    }

    private void RunSelfPostedWork()
    {
        while (_selfPosted.TryDequeue(out Action? work))
        {
            work();
        }
    }

    // Freezes time during a work item, so that the store doesn't mistake an advance between two reads for a system clock change.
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

    // A fake timer would fire late if the clock advanced just before it was set. Use a real timer that fires early instead; the store
    // rechecks the time and rearms it.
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
