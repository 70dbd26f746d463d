// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Grpc.Core;
using Swarm.Core;
using Swarm.Rpc.InMemory;

namespace Swarm.Rpc.Internal;

/// <summary>One host on an <see cref="InMemoryNetwork"/>. Thread-safe.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class InMemoryHost : IRpcTransport
{
    private readonly InMemoryNetwork _network;
    private readonly Mailbox _mailbox;

    internal InMemoryHost(InMemoryNetwork network, string name, Mailbox mailbox)
    {
        ArgumentException.ThrowIfNullOrEmpty(name);
        ArgumentNullException.ThrowIfNull(mailbox);
        _network = network;
        _mailbox = mailbox;
        Name = name;
    }

    /// <summary>Gets the name of the host. The <see cref="ILinkPolicy"/> receives the same name.</summary>
    internal string Name { get; }

    /// <summary>Creates a connector for calls from this host.</summary>
    public IRpcConnector CreateConnector(RpcTrust trust) => new InMemoryConnector(_network, new LinkEnd(Name, _mailbox), trust);

    /// <summary>Starts to serve services at an address.</summary>
    /// <param name="address">HOST:PORT as clients use it, or unix:///PATH for a local address.</param>
    /// <param name="services">The services. Errors and permissions are handled as in servers with TLS.</param>
    /// <param name="credentials">The credentials of the node.</param>
    /// <param name="mailbox">The mailbox in which the services run.</param>
    /// <param name="options">The options of the listener. Default: all default values.</param>
    /// <returns>The listener. Dispose it to stop serving. Open calls then fail with Unavailable.</returns>
    /// <exception cref="SwarmException">FailedPrecondition: the address is in use.</exception>
    public IAsyncDisposable Listen(
        string address,
        IReadOnlyList<ServerServiceDefinition> services,
        NodeCredentialsSource credentials,
        Mailbox mailbox,
        InMemoryListenOptions? options = null
    )
    {
        options ??= new InMemoryListenOptions();
        var listener = new InMemoryListener(
            _network,
            new LinkEnd(Name, mailbox),
            InMemoryListener.KeyOf(
                address,
                options.IsLocal || address.StartsWith(InMemoryNetwork.AllAddresses, StringComparison.Ordinal) ? Name : null
            ),
            credentials,
            options
        );
        listener.Methods.AddAll(services, new CallerAuthorizer(options, credentials, mailbox.Time), _network.Logger);

        _network.Add(listener);
        return listener;
    }
}
