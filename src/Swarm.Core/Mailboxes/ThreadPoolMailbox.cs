// SPDX-License-Identifier: Apache-2.0
#pragma warning disable RS0030 // This is the I/O adapter between mailboxes and the thread pool.
using System.Collections.Concurrent;

namespace Swarm.Core.Internal;

/// <summary>A mailbox that occupies a thread pool thread only while it has work.</summary>
internal sealed class ThreadPoolMailbox : Mailbox, IThreadPoolWorkItem
{
    // A busy mailbox yields its thread when it reaches either limit so that other mailboxes can run.
    private const int MaxItemsPerRun = 256;
    private const int MaxMillisecondsPerRun = 20;

    private readonly ConcurrentQueue<(SendOrPostCallback Work, object? State)> _queue = new();
    private readonly Action<MailboxExceptionEventArgs> _onUnhandled;
    private int _scheduled;

    /// <summary>Creates an empty mailbox.</summary>
    /// <param name="name">A name for logs and traces.</param>
    /// <param name="onUnhandled">Called when a work item throws. The mailbox then continues with the next item.</param>
    public ThreadPoolMailbox(string name, TimeProvider time, Action<MailboxExceptionEventArgs> onUnhandled)
    {
        _onUnhandled = onUnhandled;
        Name = name;
        Time = time;
    }

    /// <inheritdoc/>
    public override string Name { get; }

    /// <inheritdoc/>
    public override TimeProvider Time { get; }

    /// <inheritdoc/>
    public override bool UsesThreadPool => true;

    /// <inheritdoc/>
    public override void Post(SendOrPostCallback d, object? state)
    {
        ArgumentNullException.ThrowIfNull(d);
        _queue.Enqueue((d, state));
        Schedule();
    }

    void IThreadPoolWorkItem.Execute()
    {
        SynchronizationContext? before = Current;
        SetSynchronizationContext(this);
        try
        {
            long end = Environment.TickCount64 + MaxMillisecondsPerRun;
            for (int i = 0; i < MaxItemsPerRun && Environment.TickCount64 < end && _queue.TryDequeue(out var item); i++)
            {
                Run(item.Work, item.State);
            }
        }
        finally
        {
            SetSynchronizationContext(before);
            Volatile.Write(ref _scheduled, 0);
            Interlocked.MemoryBarrier();
            if (!_queue.IsEmpty)
            {
                Schedule();
            }
        }
    }

    private void Run(SendOrPostCallback work, object? state)
    {
        try
        {
            work(state);
        }
        catch (Exception e)
        {
            _onUnhandled(new MailboxExceptionEventArgs(Name, e));
        }
    }

    private void Schedule()
    {
        if (Interlocked.CompareExchange(ref _scheduled, 1, 0) == 0)
        {
            ThreadPool.UnsafeQueueUserWorkItem(this, preferLocal: false);
        }
    }
}
