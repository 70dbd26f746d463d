// SPDX-License-Identifier: Apache-2.0
#pragma warning disable RS0030 // This I/O adapter runs mailboxes on threads.
namespace Swarm.Core.Internal;

/// <summary>Runs mailboxes on a few vital threads, which start on demand and end when they are idle. Thread-safe.</summary>
/// <remarks>
/// Waking a thread costs more than most work. So a thread that posts to another mailbox runs this mailbox next, as Go's scheduler does. Another
/// thread helps after a long turn, after a post from outside, and when the thread of the timers finds waiting work.
/// </remarks>
internal sealed class VitalScheduler
{
    // A controller and the restore of a snapshot can each keep one of them for a long time.
    public const int MaxThreads = 4;

    private static readonly TimeSpan TurnTime = TimeSpan.FromMilliseconds(1);
    private static readonly TimeSpan MaxIdleTime = TimeSpan.FromSeconds(10);

    [ThreadStatic]
    private static VitalScheduler? _current;

    private readonly Lock _gate = new();
    private readonly Queue<VitalMailbox> _ready = new();

    // A SemaphoreSlim would spin before it sleeps. The last thread is woken first, so the others can end.
    private readonly List<AutoResetEvent> _idle = [];
    private int _threads;

    public VitalScheduler(TimeProvider clock, Action<MailboxExceptionEventArgs> onUnhandled) =>
        Timers = new VitalTimers(clock, this, new VitalMailbox("timers", this, onUnhandled));

    public VitalTimers Timers { get; }

    public void Add(VitalMailbox mailbox)
    {
        lock (_gate)
        {
            _ready.Enqueue(mailbox);
        }

        if (_current != this)
        {
            Wake(minReady: 1);
        }
    }

    public bool HasThreads => Volatile.Read(ref _threads) > 0;

    /// <summary>Gets whether any thread is running a mailbox.</summary>
    public bool IsBusy
    {
        get
        {
            lock (_gate)
            {
                return _threads > _idle.Count;
            }
        }
    }

    /// <summary>Wakes a further thread if work waits, for example behind a long turn.</summary>
    public void Help() => Wake(minReady: 1);

    private void Wake(int minReady)
    {
        AutoResetEvent? sleeper = null;
        lock (_gate)
        {
            if (_ready.Count < minReady || (_idle.Count == 0 && _threads == MaxThreads))
            {
                return;
            }

            if (_idle.Count > 0)
            {
                sleeper = _idle[^1];
                _idle.RemoveAt(_idle.Count - 1);
            }
            else
            {
                _threads++;
            }
        }

        if (sleeper is null)
        {
            VitalThread.Start("swarm-vital", Run);
        }
        else
        {
            sleeper.Set();
        }

        Timers.WatchScheduler();
    }

    private void Run()
    {
        _current = this;
        ExecutionContext empty = ExecutionContext.Capture()!;
        using var wake = new AutoResetEvent(false);
        while (Take(wake) is { } mailbox)
        {
            if (mailbox.RunFor(TurnTime))
            {
                Wake(minReady: 2);
            }

            ExecutionContext.Restore(empty);
        }

        _current = null;
    }

    private VitalMailbox? Take(AutoResetEvent wake)
    {
        while (true)
        {
            lock (_gate)
            {
                if (_ready.TryDequeue(out VitalMailbox? mailbox))
                {
                    return mailbox;
                }

                _idle.Add(wake);
            }

            if (wake.WaitOne(MaxIdleTime))
            {
                continue;
            }

            lock (_gate)
            {
                if (_idle.Remove(wake))
                {
                    _threads--;
                    return null;
                }
            }

            // Another thread has selected this one, and sets the event in a moment.
            wake.WaitOne();
        }
    }
}
