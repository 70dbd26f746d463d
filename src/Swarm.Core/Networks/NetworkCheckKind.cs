// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;

namespace Swarm.Core.Internal;

/// <summary>The kinds of network checks that a node can run.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public enum NetworkCheckKind
{
    /// <summary>Resolves a name as a task would. The result value is a comma-separated list of addresses.</summary>
    Name,

    /// <summary>
    /// Sends small and large packets to an address. The result value is the size, in bytes, of the largest packet delivered.
    /// </summary>
    Address,

    /// <summary>Opens a TCP connection to an endpoint as a task would.</summary>
    Connection,

    /// <summary>Connects to one of the node's published TCP ports from the node itself.</summary>
    Port,

    /// <summary>
    /// Collects all of the node's network errors into the result's error message. The result value is either empty or
    /// <see cref="NetworkCheckResult.CannotEncrypt"/>.
    /// </summary>
    Node,
}
