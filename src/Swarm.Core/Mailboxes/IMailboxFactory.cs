// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Swarm.Core.Internal;

namespace Swarm.Core;

/// <summary>Creates mailboxes. Real programs and simulations use different factories. Thread-safe.</summary>
public interface IMailboxFactory
{
    /// <summary>Gets the clock of all mailboxes from this factory.</summary>
    TimeProvider Time { get; }

    /// <summary>Gets the id of the process in which the mailboxes run. By default, this process. 0 in a simulation.</summary>
#pragma warning disable RS0030 // A simulation replaces this.
    int ProcessId => Environment.ProcessId;
#pragma warning restore RS0030

    /// <summary>Creates a mailbox.</summary>
    /// <param name="name">A name for logs and traces.</param>
    /// <returns>The new mailbox.</returns>
    Mailbox Create(string name);

    /// <summary>
    /// Creates a mailbox whose work and timers continue while the application blocks the thread pool. It is for Raft, the store and leases. Its
    /// work must not block, and must not call the application. By default, it is an ordinary mailbox.
    /// </summary>
    /// <param name="name">A name for logs and traces.</param>
    /// <returns>The new mailbox.</returns>
    Mailbox CreateVital(string name) => Create(name);

    /// <summary>
    /// Cancels a token of the application soon, also while the thread pool is blocked. Its callbacks can block, and delay no other token.
    /// </summary>
    /// <param name="cancel">Cancels the token. It must not throw.</param>
    void PostCancellation(Action cancel) => CreateVital("cancellation").Post(cancel);

    /// <summary>Measures the process. Null if the clock does not follow the work of the process, such as a fake clock.</summary>
    /// <param name="includeThreads">True also reads the state of each thread, which takes longer.</param>
    /// <remarks>Only for other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    ProcessUsage? ReadUsage(bool includeThreads) => null;

    /// <summary>Runs code of the application, which can block. By default, it gets a new mailbox, so that a simulation can follow it.</summary>
    /// <param name="name">A name for logs and traces.</param>
    /// <returns>Completes when the code has ended. It has its exception.</returns>
    Task RunApplicationCodeAsync(string name, Func<Task> code) => Create(name).RunAsync(code);

    /// <summary>Runs code of the application that blocks for a long time. It does not use a thread of the pool before its first wait.</summary>
    /// <param name="name">The name of the work, for diagnostics.</param>
    /// <returns>Completes when the code has ended. It has its exception.</returns>
    Task RunBlockingCodeAsync(string name, Func<Task> code) => RunApplicationCodeAsync(name, code);
}
