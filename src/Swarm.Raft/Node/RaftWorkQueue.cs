// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft;

#pragma warning disable RS0030 // This I/O adapter runs work on threads.

/// <summary>A work queue with a dedicated thread. Thread-safe.</summary>
internal sealed class RaftWorkQueue : IRaftWorkQueue, IAsyncDisposable
{
    private readonly Lock _gate = new();
    private readonly Queue<Action> _work = new();

    // SemaphoreSlim spins before blocking, which would take CPU time from the producers.
    private readonly AutoResetEvent _wake = new(false);
    private readonly TaskCompletionSource _idle = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private Thread? _unstarted;
    private bool _running;
    private bool _stopped;

    /// <summary>Creates a work queue.</summary>
    /// <param name="name">The thread name.</param>
    /// <param name="isLazy">True to start the thread on first use, for a queue that its owner may replace.</param>
    public RaftWorkQueue(string name, bool isLazy = false)
    {
        _unstarted = new Thread(RunThread) { IsBackground = true, Name = name };
        if (!isLazy)
        {
            EnsureStarted();
        }
    }

    /// <summary>Gets or sets the handler for exceptions thrown by work items. The queue then continues with the next item.</summary>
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

    /// <summary>Closes the queue. Queued work still runs, but anything posted later is dropped.</summary>
    /// <returns>A task that completes when the queue has drained. Do not await it from a work item.</returns>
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
        _wake.Dispose();
    }

    /// <summary>Runs one item on the calling thread if the queue is idle. Anything posted meanwhile runs on the queue's thread.</summary>
    public bool TryRunInline(Action work)
    {
        lock (_gate)
        {
            if (_running || _stopped)
            {
                return false;
            }

            _running = true;
        }

        Run(work);
        lock (_gate)
        {
            if (_work.Count == 0)
            {
                _running = false;
                return true;
            }
        }

        Wake();
        return true;
    }

    private void EnsureStarted() => Interlocked.Exchange(ref _unstarted, null)?.UnsafeStart();

    private void Wake()
    {
        EnsureStarted();
        _wake.Set();
    }

    private void RunThread()
    {
        while (true)
        {
            _wake.WaitOne();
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

            Run(work);
        }
    }

    private void Run(Action work)
    {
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
