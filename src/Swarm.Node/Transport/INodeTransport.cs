// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Net;
using Swarm.Core;
using Swarm.Rpc;

namespace Swarm.Hosting.Internal;

/// <summary>Connects a node to other nodes, over TLS or in memory. Thread-safe.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public interface INodeTransport : IRpcTransport
{
    /// <summary>Gets whether addresses are simulated, so that the machine's network interfaces are irrelevant.</summary>
    bool IsInMemory => false;

    /// <summary>Starts a server.</summary>
    /// <param name="options">The services and addresses.</param>
    /// <param name="credentials">The node's credentials. The server picks up renewed certificates automatically.</param>
    /// <param name="cancellationToken">Cancels startup.</param>
    /// <returns>The server. Dispose it to stop it.</returns>
    /// <exception cref="Swarm.Core.SwarmException">An address or socket is invalid or already in use.</exception>
    Task<IAsyncDisposable> ServeAsync(RpcServerOptions options, NodeCredentialsSource credentials, CancellationToken cancellationToken);

    /// <summary>
    /// Creates a connector whose time-critical calls bypass the thread pool. The default implementation returns an ordinary connector.
    /// </summary>
    /// <param name="trust">The trusted servers and this node's credentials.</param>
    /// <param name="mailboxes">Creates the dedicated-thread mailboxes that run the connections.</param>
    /// <param name="featureMethods">The full names of the time-critical methods added by features.</param>
    IRpcConnector CreateCriticalConnector(RpcTrust trust, IMailboxFactory mailboxes, IReadOnlyList<string> featureMethods) =>
        CreateConnector(trust);

    /// <summary>Selects a free port for a server. Called if <see cref="NodeAddressOptions.Listen"/> has port 0.</summary>
    /// <param name="address">The address on which the server will listen.</param>
    /// <param name="preferred">The port to use if available, or 0 for any port.</param>
    /// <returns>The port, or 0 if the transport does not support port selection. The default implementation returns 0.</returns>
    /// <exception cref="Swarm.Core.SwarmException">The address is not local to this machine, or no port is available.</exception>
    int SelectPort(IPAddress address, int preferred) => 0;
}
