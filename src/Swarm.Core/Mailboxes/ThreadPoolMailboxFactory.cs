// SPDX-License-Identifier: Apache-2.0
using Swarm.Core.Internal;

namespace Swarm.Core;

/// <summary>Creates mailboxes that run on the thread pool. Thread-safe.</summary>
/// <param name="time">The clock. By default, the system clock.</param>
public sealed class ThreadPoolMailboxFactory(TimeProvider? time = null) : IMailboxFactory
{
    /// <summary>
    /// Occurs when work in a mailbox throws an exception that it does not handle. The process and the mailbox continue. Without a handler, the
    /// exception is written to standard error. A <c>SwarmNode</c> handles this event: it logs the exception, stops its parts and becomes unhealthy.
    /// </summary>
    /// <remarks>Handlers run in that mailbox. An exception in a handler ends the process.</remarks>
    public event EventHandler<MailboxExceptionEventArgs>? UnhandledException;

    /// <inheritdoc/>
    public TimeProvider Time { get; } = time ?? TimeProvider.System;

    /// <inheritdoc/>
    public Mailbox Create(string name) => new ThreadPoolMailbox(name, Time, OnUnhandled);

    /// <inheritdoc/>
#pragma warning disable RS0030 // In a mailbox, code that blocks on its own tasks would never end.
    public Task RunApplicationCodeAsync(string name, Func<Task> code) => Task.Run(code);
#pragma warning restore RS0030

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
