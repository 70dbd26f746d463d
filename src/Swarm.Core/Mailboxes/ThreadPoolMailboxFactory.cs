// SPDX-License-Identifier: Apache-2.0
using Swarm.Core.Internal;

namespace Swarm.Core;

/// <summary>Creates mailboxes that run on the thread pool. Thread-safe.</summary>
/// <param name="time">The clock. By default, the system clock.</param>
public sealed class ThreadPoolMailboxFactory(TimeProvider? time = null) : IMailboxFactory
{
    /// <inheritdoc/>
    public TimeProvider Time { get; } = time ?? TimeProvider.System;

    /// <inheritdoc/>
    public Mailbox Create(string name) => new ThreadPoolMailbox(name, Time);
}
