// SPDX-License-Identifier: Apache-2.0
#pragma warning disable RS0030 // This I/O adapter runs mailboxes on dedicated threads.
using System.Collections.Concurrent;
using System.Diagnostics;

namespace Swarm.Core.Internal;

/// <summary>A mailbox that runs on the dedicated threads of a <see cref="DedicatedScheduler"/>.</summary>
internal sealed class DedicatedMailbox(string name, DedicatedScheduler scheduler, Action<MailboxExceptionEventArgs> onUnhandled) : Mailbox
{
    private readonly ConcurrentQueue<(SendOrPostCallback Work, object? State)> _queue = new();
    private int _scheduled;

    public override string Name => name;

    public override TimeProvider Time => scheduler.Timers;

    public override void Post(SendOrPostCallback d, object? state)
    {
        ArgumentNullException.ThrowIfNull(d);
        _queue.Enqueue((d, state));
        Schedule();
    }

    /// <summary>Runs work items until the mailbox is empty or the time slice expires.</summary>
    /// <returns>True if the time slice expired.</returns>
    public bool RunFor(TimeSpan time)
    {
        long started = Stopwatch.GetTimestamp();
        bool hasPassed = false;
        while (!hasPassed && _queue.TryDequeue(out var item))
        {
            Run(item.Work, item.State);
            hasPassed = Stopwatch.GetElapsedTime(started) >= time;
        }

        Interlocked.Exchange(ref _scheduled, 0);
        if (!_queue.IsEmpty)
        {
            Schedule();
        }

        return hasPassed;
    }

    /// <summary>
    /// Runs one item on the calling thread. Setting the synchronization context keeps application continuations from running inline when
    /// the item completes a task.
    /// </summary>
    public void Run(SendOrPostCallback work, object? state)
    {
        SetSynchronizationContext(this);
        try
        {
            work(state);
        }
        catch (Exception e)
        {
            onUnhandled(new MailboxExceptionEventArgs(name, e));
        }
        finally
        {
            SetSynchronizationContext(null);
        }
    }

    private void Schedule()
    {
        if (Interlocked.CompareExchange(ref _scheduled, 1, 0) == 0)
        {
            scheduler.Add(this);
        }
    }
}
