// SPDX-License-Identifier: Apache-2.0
using Swarm.Core;
using Swarm.Hosting;
using Swarm.Hosting.Internal;
using Swarm.Rpc;
using Swarm.Rpc.Internal;

namespace Swarm.Testing;

/// <summary>Connects nodes in the same process, for tests and simulations. Thread-safe.</summary>
/// <param name="host">The node's host on the in-memory network.</param>
/// <param name="services">The mailbox that runs this node's services.</param>
internal sealed class InMemoryNodeTransport(InMemoryHost host, Mailbox services) : INodeTransport
{
    /// <summary>
    /// Gets the mailbox for the time-critical methods that a real server runs on dedicated threads. For simulations only. Defaults to the
    /// services' mailbox.
    /// </summary>
    public Mailbox? CriticalServices { get; init; }

    /// <inheritdoc/>
    public bool IsInMemory => true;

    /// <inheritdoc/>
    public IRpcConnector CreateConnector(RpcTrust trust) => host.CreateConnector(trust);

    /// <inheritdoc/>
    public async Task<IAsyncDisposable> ServeAsync(
        RpcServerOptions options,
        NodeCredentialsSource credentials,
        CancellationToken cancellationToken
    )
    {
        ArgumentNullException.ThrowIfNull(options);
        var listeners = new List<IAsyncDisposable>();
        try
        {
            if (options.RemoteAddress is not null)
            {
                listeners.Add(
                    host.Listen(
                        options.RemoteAddress,
                        options.RemoteServices,
                        credentials,
                        CriticalServices ?? services,
                        options,
                        otherMethods: services
                    )
                );
            }

            if (options.ControlSocketPath is not null)
            {
                listeners.Add(
                    host.Listen(
                        RpcAddress.FromSocketPath(options.ControlSocketPath),
                        options.LocalServices,
                        credentials,
                        services,
                        isLocal: true
                    )
                );
            }

            return new Listeners(listeners);
        }
        catch
        {
            await new Listeners(listeners).DisposeAsync();
            throw;
        }
    }

    private sealed class Listeners(List<IAsyncDisposable> listeners) : IAsyncDisposable
    {
        public async ValueTask DisposeAsync()
        {
            foreach (IAsyncDisposable listener in listeners)
            {
                await listener.DisposeAsync();
            }
        }
    }
}
