// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft;

#pragma warning disable RS0030 // This I/O adapter runs work on threads.

/// <summary>A work queue on the thread pool, or on its own thread for work that blocks on a disk. Thread-safe.</summary>
internal sealed class RaftWorkQueue : IRaftWorkQueue, IAsyncDisposable
{
    private readonly Lock _gate = new();
    private readonly Queue<Action> _work = new();

    // A SemaphoreSlim would spin before it sleeps, and so take the CPU from the threads that produce the next work.
    private readonly AutoResetEvent? _wake;
    private readonly TaskCompletionSource _idle = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private bool _running;
    private bool _stopped;

    /// <summary>Creates a work queue.</summary>
    /// <param name="ownThread">The name of a new background thread for this queue. Null: the queue uses the thread pool.</param>
    public RaftWorkQueue(string? ownThread = null)
    {
        if (ownThread is not null)
        {
            _wake = new AutoResetEvent(false);
            new Thread(RunThread) { IsBackground = true, Name = ownThread }.Start();
        }
    }

    /// <summary>Gets or sets the receiver of exceptions that the work has not handled. The queue then runs its next item.</summary>
    public Action<Exception>? OnUnhandled { get; set; }

    public void Post(Action work)
    {
        ArgumentNullException.ThrowIfNull(work);
        lock (_gate)
        {
            if (_stopped)
            {
                return;
            }

            _work.Enqueue(work);
            if (_running)
            {
                return;
            }

            _running = true;
        }

        Wake();
    }

    /// <summary>Closes the queue. Work that was already posted still runs. Later work is dropped.</summary>
    /// <returns>A task that ends when the queue is idle. Do not await it inside the queue.</returns>
    public async ValueTask DisposeAsync()
    {
        lock (_gate)
        {
            if (!_stopped)
            {
                _work.Enqueue(() => _idle.TrySetResult());
                _stopped = true;
                if (!_running)
                {
                    _running = true;
                    Wake();
                }
            }
        }

        await _idle.Task;
        _wake?.Dispose();
    }

    private void Wake()
    {
        if (_wake is not null)
        {
            _wake.Set();
        }
        else
        {
            ThreadPool.UnsafeQueueUserWorkItem(static workQueue => workQueue.RunAll(), this, preferLocal: false);
        }
    }

    private void RunThread()
    {
        while (true)
        {
            _wake!.WaitOne();
            RunAll();
            lock (_gate)
            {
                if (_stopped && _work.Count == 0)
                {
                    return;
                }
            }
        }
    }

    private void RunAll()
    {
        while (true)
        {
            Action? work;
            lock (_gate)
            {
                if (!_work.TryDequeue(out work))
                {
                    _running = false;
                    return;
                }
            }

            try
            {
                work();
            }
            catch (Exception e) when (OnUnhandled is { } report)
            {
                report(e);
            }
        }
    }
}
