// SPDX-License-Identifier: Apache-2.0
#pragma warning disable RS0030 // This I/O adapter runs timers on a thread.
using System.Diagnostics;

namespace Swarm.Core.Internal;

/// <summary>A clock whose timers fire on a dedicated thread, unlike .NET timers, which depend on the thread pool. Thread-safe.</summary>
/// <param name="clock">The underlying time source.</param>
/// <param name="scheduler">
/// The scheduler to check for stalled work, about ten times per second on a manager and twice per second elsewhere.
/// </param>
/// <param name="context">The synchronization context for timer callbacks.</param>
#pragma warning disable CA1001 // The event lives as long as the mailbox factory, which is never disposed.
internal sealed class DedicatedTimeProvider(TimeProvider clock, DedicatedScheduler scheduler, DedicatedMailbox context) : TimeProvider
#pragma warning restore CA1001
{
    private static readonly TimeSpan MinCheckInterval = TimeSpan.FromMilliseconds(50);
    private static readonly TimeSpan MaxCheckInterval = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan MaxSleep = TimeSpan.FromMinutes(1);

    private readonly Lock _gate = new();
    private readonly SortedSet<TimerEntry> _timers = new(
        Comparer<TimerEntry>.Create(static (a, b) => (a.Due, a.Number).CompareTo((b.Due, b.Number)))
    );
    private readonly AutoResetEvent _wake = new(false);
    private readonly long _start = Stopwatch.GetTimestamp();
    private long _lastNumber;
    private TimeSpan _sleepsUntil;
    private bool _isRunning;
    private bool _hasNewWork;

    public override long TimestampFrequency => clock.TimestampFrequency;

    public override TimeZoneInfo LocalTimeZone => clock.LocalTimeZone;

    private TimeSpan Now => Stopwatch.GetElapsedTime(_start);

    public override DateTimeOffset GetUtcNow() => clock.GetUtcNow();

    public override long GetTimestamp() => clock.GetTimestamp();

    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
    {
        var timer = new TimerEntry(this, Interlocked.Increment(ref _lastNumber), new SendOrPostCallback(callback), state);
        timer.Change(dueTime, period);
        return timer;
    }

    /// <summary>Resumes checking for work stuck behind a long-running item. The checks pause while the scheduler is idle.</summary>
    public void WatchScheduler()
    {
        lock (_gate)
        {
            _hasNewWork = true;
            Start();
            EndLongSleep();
        }
    }

    private void EndLongSleep()
    {
        if (_sleepsUntil > Now + MaxCheckInterval)
        {
            _sleepsUntil = TimeSpan.Zero;
            _wake.Set();
        }
    }

    /// <summary>Starts the timer thread if it is not already running.</summary>
    private void Start()
    {
        lock (_gate)
        {
            if (!_isRunning)
            {
                DedicatedThread.Start("swarm-timers", Run);
                _isRunning = true;
            }
        }
    }

    private bool Change(TimerEntry timer, TimeSpan dueTime, TimeSpan period, bool isLast)
    {
        lock (_gate)
        {
            if (timer.IsDisposed)
            {
                return false;
            }

            timer.IsDisposed = isLast;
            _timers.Remove(timer);
            if (dueTime == Timeout.InfiniteTimeSpan)
            {
                // Without timers, the thread may be able to exit.
                if (_timers.Count == 0)
                {
                    EndLongSleep();
                }

                return true;
            }

            timer.Due = Now + dueTime;
            timer.Period = period;
            _timers.Add(timer);
            Start();
            if (timer.Due >= _sleepsUntil)
            {
                return true;
            }

            _sleepsUntil = timer.Due;
        }

        _wake.Set();
        return true;
    }

    private void Run()
    {
        TimeSpan lastCheck = Now;
        while (true)
        {
            if (Now - lastCheck >= MinCheckInterval)
            {
                lastCheck = Now;
                scheduler.WakeIfWorkPending();
            }

            while (TakeDue() is { } timer)
            {
                context.Run(timer.Callback, timer.State);
            }

            TimeSpan wait;
            lock (_gate)
            {
                if (_timers.Count == 0 && !scheduler.HasThreads)
                {
                    _isRunning = false;
                    return;
                }

                TimeSpan now = Now;
                TimeSpan latest = now + (_hasNewWork || _timers.Count == 0 || scheduler.IsBusy ? MaxCheckInterval : MaxSleep);
                _hasNewWork = false;
                _sleepsUntil = _timers.Min?.Due < latest ? _timers.Min!.Due : latest;
                wait = _sleepsUntil - now;
            }

            _wake.WaitOne((int)Math.Max(0, Math.Ceiling(wait.TotalMilliseconds)));
        }
    }

    private TimerEntry? TakeDue()
    {
        lock (_gate)
        {
            // This thread is awake, so a changed timer need not wake it.
            _sleepsUntil = TimeSpan.Zero;
            TimeSpan now = Now;
            if (_timers.Min is not { } timer || timer.Due > now)
            {
                return null;
            }

            _timers.Remove(timer);
            if (timer.Period > TimeSpan.Zero)
            {
                // Coalesce any ticks missed while the process was paused.
                timer.Due = timer.Due + timer.Period > now ? timer.Due + timer.Period : now + timer.Period;
                _timers.Add(timer);
            }

            return timer;
        }
    }

    private sealed class TimerEntry(DedicatedTimeProvider owner, long number, SendOrPostCallback callback, object? state) : ITimer
    {
        public long Number => number;

        public SendOrPostCallback Callback => callback;

        public object? State => state;

        public TimeSpan Due { get; set; }

        public TimeSpan Period { get; set; }

        public bool IsDisposed { get; set; }

        public bool Change(TimeSpan dueTime, TimeSpan period) => owner.Change(this, dueTime, period, isLast: false);

        public void Dispose() => owner.Change(this, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan, isLast: true);

        public ValueTask DisposeAsync()
        {
            Dispose();
            return ValueTask.CompletedTask;
        }
    }
}
