// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Swarm.Core;

namespace Swarm.Rpc.Internal;

/// <summary>Options for a listener on an <see cref="InMemoryNetwork"/>.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class InMemoryListenOptions : CallerRules
{
    /// <summary>
    /// Gets or sets whether the listener represents a control socket. Only clients on the same host can then connect, and they have the
    /// identity of the node itself. Default: false.
    /// </summary>
    public bool IsLocal { get; set; }

    /// <summary>
    /// Gets or sets the mailbox for the methods that a real server runs on the thread pool, and not on a link. Only a simulation can set it,
    /// because the two mailboxes share their calls. Default: the mailbox of the listener.
    /// </summary>
    public Mailbox? OtherMethods { get; set; }
}
