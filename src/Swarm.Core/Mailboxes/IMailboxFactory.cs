// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Swarm.Core.Internal;

namespace Swarm.Core;

/// <summary>Creates mailboxes. Production code and simulations use different implementations. Thread-safe.</summary>
public interface IMailboxFactory
{
    /// <summary>Gets the clock shared by this factory's mailboxes.</summary>
    TimeProvider Time { get; }

    /// <summary>Gets the ID of the process that hosts the mailboxes: the current process by default, or 0 in a simulation.</summary>
#pragma warning disable RS0030 // A simulation replaces this.
    int ProcessId => Environment.ProcessId;
#pragma warning restore RS0030

    /// <summary>Creates a mailbox.</summary>
    /// <param name="name">A name for logs and traces.</param>
    /// <returns>The new mailbox.</returns>
    Mailbox Create(string name);

    /// <summary>
    /// Creates a mailbox whose work and timers keep running during thread pool starvation, for use by Raft, the store and leases. Its work
    /// must not block or call application code. The default implementation returns an ordinary mailbox.
    /// </summary>
    /// <param name="name">A name for logs and traces.</param>
    /// <returns>The new mailbox.</returns>
    Mailbox CreateDedicated(string name) => Create(name);

    /// <summary>
    /// Schedules prompt cancellation of an application token, even during thread pool starvation. Callbacks that block do not delay other
    /// tokens.
    /// </summary>
    /// <param name="cancel">Cancels the token. It must not throw.</param>
    void PostCancellation(Action cancel) => CreateDedicated("cancellation").Post(cancel);

    /// <summary>Reads the process's resource usage, or returns null if the clock does not track real time, as with a fake clock.</summary>
    /// <param name="includeThreads">Whether to also read each thread's state, which is slower.</param>
    /// <remarks>Intended for use by other Swarm packages only.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    ProcessUsage? ReadUsage(bool includeThreads) => null;

    /// <summary>
    /// Runs application code that may block. The default implementation uses a new mailbox so that a simulation can track the code.
    /// </summary>
    /// <param name="name">A name for logs and traces.</param>
    /// <returns>A task that completes when the code finishes and propagates any exception.</returns>
    Task RunApplicationCodeAsync(string name, Func<Task> code) => Create(name).RunAsync(code);

    /// <summary>Runs application code that blocks for a long time, keeping it off the thread pool until its first await.</summary>
    /// <param name="name">A name for diagnostics.</param>
    /// <returns>A task that completes when the code finishes and propagates any exception.</returns>
    Task RunBlockingCodeAsync(string name, Func<Task> code) => RunApplicationCodeAsync(name, code);
}
