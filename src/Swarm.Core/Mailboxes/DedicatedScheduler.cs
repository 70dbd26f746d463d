// SPDX-License-Identifier: Apache-2.0
#pragma warning disable RS0030 // This I/O adapter runs mailboxes on threads.
namespace Swarm.Core.Internal;

/// <summary>Runs mailboxes on a few dedicated threads that start on demand and exit when idle. Thread-safe.</summary>
/// <remarks>
/// Waking a thread costs more than most work items, so a thread that posts to another mailbox goes on to run it, as in Go's scheduler.
/// Another thread is woken only when a mailbox exhausts its time slice, an outside thread posts work, or the timer thread finds a backlog.
/// </remarks>
internal sealed class DedicatedScheduler
{
    // A controller and a snapshot restore can each tie up a thread for a long time.
    public const int MaxThreads = 4;

    private static readonly TimeSpan TimeSlice = TimeSpan.FromMilliseconds(1);
    private static readonly TimeSpan MaxIdleTime = TimeSpan.FromSeconds(10);

    [ThreadStatic]
    private static DedicatedScheduler? _current;

    private readonly Lock _gate = new();
    private readonly Queue<DedicatedMailbox> _ready = new();

    // Uses events because SemaphoreSlim spins before sleeping. Threads are woken in LIFO order so that surplus ones can time out and exit.
    private readonly List<AutoResetEvent> _idle = [];
    private int _threads;

    public DedicatedScheduler(TimeProvider clock, Action<MailboxExceptionEventArgs> onUnhandled) =>
        Timers = new DedicatedTimeProvider(clock, this, new DedicatedMailbox("timers", this, onUnhandled));

    public DedicatedTimeProvider Timers { get; }

    public void Add(DedicatedMailbox mailbox)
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

    /// <summary>Wakes another thread if work is waiting, for example behind a long-running item.</summary>
    public void WakeIfWorkPending() => Wake(minReady: 1);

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
            DedicatedThread.Start("swarm-dedicated", Run);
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
            if (mailbox.RunFor(TimeSlice))
            {
                Wake(minReady: 2);
            }

            ExecutionContext.Restore(empty);
        }

        _current = null;
    }

    private DedicatedMailbox? Take(AutoResetEvent wake)
    {
        while (true)
        {
            lock (_gate)
            {
                if (_ready.TryDequeue(out DedicatedMailbox? mailbox))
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

            // Another thread has already picked this one to wake and is about to set the event.
            wake.WaitOne();
        }
    }
}
