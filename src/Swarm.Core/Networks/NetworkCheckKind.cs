// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;

namespace Swarm.Core.Internal;

/// <summary>The kinds of checks that a node can run in its networks.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public enum NetworkCheckKind
{
    /// <summary>Looks up a name, as a task does. The value of the result is the list of addresses, separated by commas.</summary>
    Name,

    /// <summary>
    /// Sends small and large packets to an address. The value of the result is the size of the largest packet in bytes that arrived.
    /// </summary>
    Address,

    /// <summary>Connects to an address and TCP port, as a task does.</summary>
    Connection,

    /// <summary>Connects to a published TCP port of the node, from the node itself.</summary>
    Port,

    /// <summary>
    /// Asks the node for errors of its networks. The error of the result contains all of them. Its value is empty, or
    /// <see cref="NetworkCheckResult.CannotEncrypt"/>.
    /// </summary>
    Node,
}
