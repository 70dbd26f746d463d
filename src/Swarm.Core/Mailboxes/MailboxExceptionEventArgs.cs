// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Core;

/// <summary>Provides data about an unhandled exception in a mailbox.</summary>
/// <param name="mailboxName">The name of the mailbox.</param>
public sealed class MailboxExceptionEventArgs(string mailboxName, Exception exception) : EventArgs
{
    /// <summary>Gets the name of the mailbox.</summary>
    public string MailboxName { get; } = mailboxName;

    /// <summary>Gets the exception.</summary>
    public Exception Exception { get; } = exception;
}
