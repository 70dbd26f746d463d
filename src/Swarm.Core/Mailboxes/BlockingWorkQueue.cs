// SPDX-License-Identifier: Apache-2.0
#pragma warning disable RS0030 // This I/O adapter runs work on threads.
using System.ComponentModel;

namespace Swarm.Core.Internal;

/// <summary>
/// Runs work that can block, without the thread pool. While work waits, the queue adds a thread each millisecond, and more if all block. Threads end
/// when they have been idle for some seconds. With one thread, the work runs in order. Thread-safe.
/// </summary>
/// <param name="name">The name of the threads.</param>
/// <param name="maxThreads">The maximum number of threads.</param>
/// <param name="capacity">The maximum number of waiting items.</param>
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

    /// <summary>Adds work. If it throws, the exception is written to standard error.</summary>
    /// <returns>False if the queue is full. The work does not run then.</returns>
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

    // The start of a thread waits for the scheduler, so it must not have the lock.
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
            // Short work then ends on the threads that exist.
            Thread.Sleep(GrowthDelay);
        }

        bool areOthersBlocked;
        lock (_work)
        {
            _startingThreads--;
            areOthersBlocked = _taken - takenBefore < _threads;
        }

        // On a busy machine, each start needs many milliseconds. So the number of threads doubles.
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
                Console.Error.WriteLine($"Unhandled {e.GetType().FullName} on the thread '{name}': {e.StackTrace}");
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
