// SPDX-License-Identifier: Apache-2.0
using Swarm.Core.Internal;

namespace Swarm.Core;

/// <summary>
/// Creates mailboxes that run on the thread pool, and vital mailboxes that run on at most five threads of this factory. These threads start on
/// demand, and end when they are idle. Thread-safe.
/// </summary>
public sealed class ThreadPoolMailboxFactory : IMailboxFactory
{
    // 1,000 tokens whose callbacks block for 100 ms are cancelled within a second. The claims of a host limit the waiting items.
    private static readonly BlockingWorkQueue Cancellations = new("swarm-cancel", maxThreads: 128, capacity: int.MaxValue);

    private readonly VitalScheduler? _vital;

    /// <summary>Creates a factory.</summary>
    /// <param name="time">The clock. By default, the system clock. If it has its own timers, as a fake clock has, all mailboxes use the pool.</param>
    public ThreadPoolMailboxFactory(TimeProvider? time = null)
    {
        Time = time ?? TimeProvider.System;
        _vital = HasSystemTimers(Time) ? new VitalScheduler(Time, OnUnhandled) : null;
    }

    /// <summary>
    /// Occurs when work in a mailbox throws an exception that it does not handle. The process and the mailbox continue. Without a handler, the
    /// exception is written to standard error. A <c>SwarmNode</c> handles this event: it logs the exception, stops its parts and becomes unhealthy.
    /// </summary>
    /// <remarks>Handlers run in that mailbox. An exception in a handler ends the process.</remarks>
    public event EventHandler<MailboxExceptionEventArgs>? UnhandledException;

    /// <inheritdoc/>
    public TimeProvider Time { get; }

    /// <inheritdoc/>
    public Mailbox Create(string name) => new ThreadPoolMailbox(name, Time, OnUnhandled);

    /// <inheritdoc/>
#pragma warning disable RS0030 // In a mailbox, code that blocks on its own tasks would never end.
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
    public Mailbox CreateVital(string name) => _vital is null ? Create(name) : new VitalMailbox(name, _vital, OnUnhandled);

    /// <inheritdoc/>
    public void PostCancellation(Action cancel) => Cancellations.TryPost(cancel);

    /// <inheritdoc/>
    ProcessUsage? IMailboxFactory.ReadUsage(bool includeThreads) => _vital is null ? null : ProcessUsage.Read(includeThreads);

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
            Console.Error.WriteLine($"Unhandled exception in the mailbox '{e.MailboxName}': {e.Exception}");
        }
    }
}
