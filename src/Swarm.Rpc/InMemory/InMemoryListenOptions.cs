// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;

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
}
