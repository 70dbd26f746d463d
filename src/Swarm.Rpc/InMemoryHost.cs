// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Grpc.Core;
using Swarm.Core;
using Swarm.Rpc.InMemory;

namespace Swarm.Rpc.Internal;

/// <summary>A host on an <see cref="InMemoryNetwork"/>. Thread-safe.</summary>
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

    /// <summary>Gets the host name, as passed to the <see cref="ILinkPolicy"/>.</summary>
    internal string Name { get; }

    /// <summary>Creates a connector for calls from this host.</summary>
    public IRpcConnector CreateConnector(RpcTrust trust) => new InMemoryConnector(_network, new LinkEnd(Name, _mailbox), trust);

    /// <summary>Starts listening for calls at an address.</summary>
    /// <param name="address">The HOST:PORT that clients connect to, or unix:///PATH for a local address.</param>
    /// <param name="services">The services to host. Error mapping and authorization work as they do on a TLS server.</param>
    /// <param name="credentials">The node's credentials.</param>
    /// <param name="mailbox">The mailbox in which the services run.</param>
    /// <param name="rules">The rules that authorize callers, or null to use the defaults.</param>
    /// <param name="isLocal">True to simulate a control socket, which gives clients on the same host the node's identity.</param>
    /// <param name="otherMethods">
    /// The mailbox for methods that a real server runs on the thread pool rather than on a link, or null for <paramref name="mailbox"/>.
    /// For simulations only, because the two mailboxes share call state.
    /// </param>
    /// <returns>The listener. Disposing it stops listening and fails in-flight calls with Unavailable.</returns>
    /// <exception cref="SwarmException">FailedPrecondition: the address is in use.</exception>
    public IAsyncDisposable Listen(
        string address,
        IReadOnlyList<ServerServiceDefinition> services,
        NodeCredentialsSource credentials,
        Mailbox mailbox,
        CallerRules? rules = null,
        bool isLocal = false,
        Mailbox? otherMethods = null
    )
    {
        rules ??= new CallerRules();
        var listener = new InMemoryListener(
            _network,
            new LinkEnd(Name, mailbox),
            InMemoryListener.KeyOf(
                address,
                isLocal || address.StartsWith(InMemoryNetwork.AllAddresses, StringComparison.Ordinal) ? Name : null
            ),
            credentials,
            rules,
            isLocal,
            otherMethods ?? mailbox
        );
        listener.Methods.AddAll(services, new CallerAuthorizer(rules, credentials, mailbox.Time), _network.Logger);

        _network.Add(listener);
        return listener;
    }
}
