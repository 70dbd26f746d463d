// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft;

#pragma warning disable RS0030 // This I/O adapter starts a thread.

/// <summary>A timer with its own thread, so it fires even while the thread pool is blocked. Thread-safe.</summary>
internal sealed class DedicatedTimer : ITimer
{
    private readonly object _gate = new();
    private readonly long _origin = TimeProvider.System.GetTimestamp();
    private readonly Action _callback;
    private TimeSpan? _due;
    private TimeSpan _period;
    private bool _isDisposed;

    internal DedicatedTimer(string name, Action callback, TimeSpan dueTime, TimeSpan period)
    {
        _callback = callback;
        Change(dueTime, period);
        new Thread(Run) { IsBackground = true, Name = name }.UnsafeStart();
    }

    private TimeSpan Now => TimeProvider.System.GetElapsedTime(_origin);

    public bool Change(TimeSpan dueTime, TimeSpan period)
    {
        lock (_gate)
        {
            _due = dueTime == Timeout.InfiniteTimeSpan ? null : Now + dueTime;
            _period = period;
            Monitor.Pulse(_gate);
            return !_isDisposed;
        }
    }

    public void Dispose()
    {
        lock (_gate)
        {
            _isDisposed = true;
            Monitor.Pulse(_gate);
        }
    }

    public ValueTask DisposeAsync()
    {
        Dispose();
        return ValueTask.CompletedTask;
    }

    private void Run()
    {
        while (WaitUntilDue())
        {
            _callback();
        }
    }

    private bool WaitUntilDue()
    {
        lock (_gate)
        {
            while (!_isDisposed)
            {
                TimeSpan now = Now;
                if (_due is not { } due)
                {
                    Monitor.Wait(_gate);
                }
                else if (now < due)
                {
                    Monitor.Wait(_gate, (int)Math.Ceiling((due - now).TotalMilliseconds));
                }
                else
                {
                    // Skip missed periods, but stay in phase.
                    _due = _period > TimeSpan.Zero ? now + _period - TimeSpan.FromTicks((now - due).Ticks % _period.Ticks) : null;
                    return true;
                }
            }

            return false;
        }
    }
}
