// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Swarm.Core;

namespace Swarm.Rpc.Internal;

/// <summary>Options for a listener on an <see cref="InMemoryNetwork"/>.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class InMemoryListenOptions : CallerRules
{
    /// <summary>
    /// Gets or sets whether the listener simulates a control socket, which accepts only clients on the same host and gives them the node's
    /// identity. The default is false.
    /// </summary>
    public bool IsLocal { get; set; }

    /// <summary>
    /// Gets or sets the mailbox for methods that a real server runs on the thread pool rather than on a link. For simulations only, because
    /// the two mailboxes share call state. Defaults to the listener's mailbox.
    /// </summary>
    public Mailbox? OtherMethods { get; set; }
}
