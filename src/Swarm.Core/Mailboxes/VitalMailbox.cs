// SPDX-License-Identifier: Apache-2.0
#pragma warning disable RS0030 // This is the I/O adapter between mailboxes and vital threads.
using System.Collections.Concurrent;
using System.Diagnostics;

namespace Swarm.Core.Internal;

/// <summary>A mailbox that uses a thread of a <see cref="VitalScheduler"/> while it has work.</summary>
internal sealed class VitalMailbox(string name, VitalScheduler scheduler, Action<MailboxExceptionEventArgs> onUnhandled) : Mailbox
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

    /// <summary>Runs work until the mailbox is empty, or until a time has passed.</summary>
    /// <returns>True if the time has passed.</returns>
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

    /// <summary>Runs one item on the calling thread. A task that it completes does not run the continuations of the application there.</summary>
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
