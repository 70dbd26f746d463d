// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft.Hosting;

/// <summary>
/// Turns leader changes into tokens, tasks and an event. User callbacks run on short-lived threads, so they neither stall Raft nor wait
/// for the thread pool. Thread-safe.
/// </summary>
/// <param name="read">Returns the current leader, its term, and whether it is this member with an up-to-date state machine.</param>
/// <param name="notify">Raises the event, and must not throw. Calls never overlap, and changes during a call are coalesced.</param>
/// <param name="report">Receives the exceptions of token callbacks.</param>
internal sealed class LeadershipSignals(Func<(ulong Leader, ulong Term, bool IsLeading)> read, Action notify, Action<Exception> report)
{
    private readonly Lock _gate = new();
    private TaskCompletionSource _changed = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private (ulong Leader, ulong Term, bool IsLeading) _state;
    private (RaftLeadership Leadership, CancellationTokenSource Source)? _held;
    private bool _isNotifying;
    private bool _hasPendingChange;

    /// <summary>Gets a task that completes at the next change. Get it before checking the state.</summary>
    internal Task Changed => Volatile.Read(ref _changed).Task;

    /// <summary>Returns the current leadership, if any. The tokens of all earlier ones are canceled by then.</summary>
    internal RaftLeadership? Refresh()
    {
        lock (_gate)
        {
            (ulong Leader, ulong Term, bool IsLeading) state = read();
            if (state != _state)
            {
                _state = state;
                Publish();
            }

            return _held?.Leadership;
        }
    }

    /// <summary>Completes <see cref="Changed"/>.</summary>
    internal void WakeWaiters() =>
        Interlocked.Exchange(ref _changed, new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously)).SetResult();

    private void Publish()
    {
        if (_held is { } lost)
        {
            _held = null;
            Cancel(lost.Source);
        }

        if (_state.IsLeading)
        {
            // Never disposed: it has no timer, and users may keep its token indefinitely.
            var source = new CancellationTokenSource();
            _held = (new RaftLeadership(_state.Term, source.Token), source);
        }

        WakeWaiters();
        _hasPendingChange = true;
        if (!_isNotifying)
        {
            _isNotifying = true;
            if (!TryStartThread(NotifyAll))
            {
                _ = Task.Run(NotifyAll);
            }
        }
    }

    private void Cancel(CancellationTokenSource source)
    {
        // One thread per token, so a callback that blocks cannot delay the token of a later term.
        if (TryStartThread(() => Guard(source.Cancel)))
        {
            // The flag is set before the first callback runs.
            SpinWait.SpinUntil(() => source.IsCancellationRequested);
        }
        else
        {
            _ = source.CancelAsync().ContinueWith(canceled => Guard(canceled.Wait), TaskScheduler.Default);
        }
    }

    private void Guard(Action callbacks)
    {
        try
        {
            callbacks();
        }
        catch (AggregateException e)
        {
            report(e);
        }
    }

    private void NotifyAll()
    {
        while (TakePendingChange())
        {
            notify();
        }
    }

    private bool TakePendingChange()
    {
        lock (_gate)
        {
            _isNotifying = _hasPendingChange;
            _hasPendingChange = false;
            return _isNotifying;
        }
    }

    private static bool TryStartThread(ThreadStart run)
    {
        try
        {
            new Thread(run) { IsBackground = true, Name = "raft-callbacks" }.UnsafeStart();
            return true;
        }
        catch (Exception e) when (e is OutOfMemoryException or ThreadStartException)
        {
            // The process is at its thread limit, so the caller falls back to the pool.
            return false;
        }
    }
}
