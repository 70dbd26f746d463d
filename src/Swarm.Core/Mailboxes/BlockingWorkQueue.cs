// SPDX-License-Identifier: Apache-2.0
#pragma warning disable RS0030 // This I/O adapter runs work on threads.
using System.ComponentModel;

namespace Swarm.Core.Internal;

/// <summary>
/// Runs potentially blocking work outside the thread pool. While there is a backlog, the queue adds one thread per millisecond, or more if
/// all threads are blocked. Idle threads exit after a few seconds. A single-threaded queue runs work in order. Thread-safe.
/// </summary>
/// <param name="name">The name given to the worker threads.</param>
/// <param name="maxThreads">The maximum number of threads.</param>
/// <param name="capacity">The maximum number of queued items.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class BlockingWorkQueue(string name, int maxThreads, int capacity)
{
    private static readonly TimeSpan GrowthDelay = TimeSpan.FromMilliseconds(1);
    private static readonly TimeSpan MaxIdleTime = TimeSpan.FromSeconds(5);

    private readonly Queue<Action> _work = new();
    private int _threads;
    private int _idleThreads;
    private int _startingThreads;
    private long _taken;

    internal ThreadStarter Threads { get; init; } = ThreadStarter.System;

    /// <summary>Queues a work item. Any exception it throws is written to standard error.</summary>
    /// <returns>False if the item was dropped because the queue is full.</returns>
    public bool TryPost(Action work)
    {
        lock (_work)
        {
            if (_work.Count >= capacity)
            {
                return false;
            }

            _work.Enqueue(work);
            Monitor.Pulse(_work);
        }

        Grow(maxStarting: 1);
        return true;
    }

    // Starting a thread waits on the OS scheduler, so do it outside the lock.
    private void Grow(int maxStarting)
    {
        long? taken;
        lock (_work)
        {
            if (_work.Count <= _idleThreads + _startingThreads || _threads == maxThreads || _startingThreads >= maxStarting)
            {
                return;
            }

            taken = _threads == 0 ? null : _taken;
            _threads++;
            _startingThreads++;
        }

        Threads.Start(name, () => Run(taken));
    }

    private void Run(long? takenBefore)
    {
        if (takenBefore is not null)
        {
            // Give the existing threads a chance to drain short work items.
            Thread.Sleep(GrowthDelay);
        }

        bool areOthersBlocked;
        lock (_work)
        {
            _startingThreads--;
            areOthersBlocked = _taken - takenBefore < _threads;
        }

        // Starting a thread can take many milliseconds on a busy machine, so grow exponentially.
        if (areOthersBlocked)
        {
            Grow(maxThreads);
            Grow(maxThreads);
        }

        ExecutionContext empty = ExecutionContext.Capture()!;
        while (Take() is { } work)
        {
            Grow(maxStarting: 1);
            try
            {
                work();
            }
            catch (Exception e)
            {
                Console.Error.WriteLine($"Unhandled {e.GetType().FullName} on thread '{name}': {e.StackTrace}");
            }

            ExecutionContext.Restore(empty);
        }
    }

    private Action? Take()
    {
        lock (_work)
        {
            while (_work.Count == 0)
            {
                _idleThreads++;
                bool wasWoken = Monitor.Wait(_work, MaxIdleTime);
                _idleThreads--;
                if (!wasWoken && _work.Count == 0)
                {
                    _threads--;
                    return null;
                }
            }

            _taken++;
            return _work.Dequeue();
        }
    }
}
