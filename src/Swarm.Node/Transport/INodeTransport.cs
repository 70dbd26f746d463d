// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Net;
using Swarm.Core;
using Swarm.Rpc;

namespace Swarm.Hosting.Internal;

/// <summary>
/// Connects a node with other nodes, over TLS or in memory (<see cref="InMemoryNodeTransport"/>).
/// Thread-safe.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public interface INodeTransport : IRpcTransport
{
    /// <summary>Starts a server.</summary>
    /// <param name="options">The services and addresses.</param>
    /// <param name="credentials">The credentials of the node. The server uses renewed certificates automatically.</param>
    /// <param name="cancellationToken">Cancels the start.</param>
    /// <returns>The server. Dispose it to stop it.</returns>
    /// <exception cref="Swarm.Core.SwarmException">An address or socket is in use or not valid. The message names it.</exception>
    Task<IAsyncDisposable> ServeAsync(RpcServerOptions options, NodeCredentialsSource credentials, CancellationToken cancellationToken);

    /// <summary>Creates a connector whose vital calls need no thread pool. By default, an ordinary connector.</summary>
    /// <param name="trust">The servers to trust, and the credentials of this node.</param>
    /// <param name="mailboxes">Creates the vital mailboxes in which the connections run.</param>
    /// <param name="featureMethods">The full names of the features' vital methods.</param>
    IRpcConnector CreateVitalConnector(RpcTrust trust, IMailboxFactory mailboxes, IReadOnlyList<string> featureMethods) =>
        CreateConnector(trust);

    /// <summary>Selects a free port for a server. Called if <see cref="NodeAddressOptions.Listen"/> has port 0.</summary>
    /// <param name="address">The address on which the server will listen.</param>
    /// <param name="preferred">The port to select if it is free. 0: any port.</param>
    /// <returns>The port. 0 if this transport cannot select a port. This is the default.</returns>
    /// <exception cref="Swarm.Core.SwarmException">This machine does not have the address, or there is no free port.</exception>
    int SelectPort(IPAddress address, int preferred) => 0;
}
