// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Swarm.Core.Internal;

namespace Swarm.Core;

/// <summary>
/// Creates mailboxes that run on the thread pool or, for <c>CreateDedicated</c>, on up to five dedicated threads that start on demand and exit
/// when idle. Thread-safe.
/// </summary>
public sealed class ThreadPoolMailboxFactory : IMailboxFactory
{
    // Enough threads to cancel 1,000 tokens within a second when each callback blocks for 100 ms. In practice, the queue is bounded by how
    // much work the host has claimed.
    private static readonly BlockingWorkQueue Cancellations = new("swarm-cancel", maxThreads: 128, capacity: int.MaxValue);

    private readonly DedicatedScheduler? _dedicated;

    /// <summary>Creates a factory.</summary>
    /// <param name="time">
    /// The clock, which defaults to the system clock. If it implements custom timers, as a fake clock does, all mailboxes use the thread
    /// pool.
    /// </param>
    public ThreadPoolMailboxFactory(TimeProvider? time = null)
    {
        Time = time ?? TimeProvider.System;
        _dedicated = HasSystemTimers(Time) ? new DedicatedScheduler(Time, OnUnhandled) : null;
    }

    /// <summary>
    /// Occurs when a work item throws an unhandled exception. The process and the mailbox keep running. If there is no handler, the
    /// exception is written to standard error. <c>SwarmNode</c> handles this event by logging the exception, stopping its components and
    /// reporting itself unhealthy.
    /// </summary>
    /// <remarks>Handlers run in the mailbox that threw. An exception from a handler terminates the process.</remarks>
    public event EventHandler<MailboxExceptionEventArgs>? UnhandledException;

    /// <inheritdoc/>
    public TimeProvider Time { get; }

    /// <summary>Gets whether nodes ignore the load and memory limit of this process. For use by other Swarm packages only.</summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public bool IgnoresProcessUsage { get; init; }

    /// <inheritdoc/>
    public Mailbox Create(string name) => new ThreadPoolMailbox(name, Time, OnUnhandled);

    /// <inheritdoc/>
#pragma warning disable RS0030 // Code that blocks on its own tasks would deadlock in a mailbox.
    public Task RunApplicationCodeAsync(string name, Func<Task> code) => Task.Run(code);

    /// <inheritdoc/>
    public Task RunBlockingCodeAsync(string name, Func<Task> code) =>
        Task
            .Factory.StartNew(
                code,
                CancellationToken.None,
                TaskCreationOptions.LongRunning | TaskCreationOptions.DenyChildAttach,
                TaskScheduler.Default
            )
            .Unwrap();
#pragma warning restore RS0030

    /// <inheritdoc/>
    public Mailbox CreateDedicated(string name) => _dedicated is null ? Create(name) : new DedicatedMailbox(name, _dedicated, OnUnhandled);

    /// <inheritdoc/>
    public void PostCancellation(Action cancel) => Cancellations.TryPost(cancel);

    /// <inheritdoc/>
    ProcessUsage? IMailboxFactory.ReadUsage(bool includeThreads) =>
        _dedicated is null || IgnoresProcessUsage ? null : ProcessUsage.Read(includeThreads);

    private static bool HasSystemTimers(TimeProvider time)
    {
        using ITimer own = time.CreateTimer(static _ => { }, null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
        using ITimer system = TimeProvider.System.CreateTimer(static _ => { }, null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
        return own.GetType() == system.GetType();
    }

    private void OnUnhandled(MailboxExceptionEventArgs e)
    {
        if (UnhandledException is { } handlers)
        {
            handlers(this, e);
        }
        else
        {
            Console.Error.WriteLine($"Unhandled exception in mailbox '{e.MailboxName}': {e.Exception}");
        }
    }
}
