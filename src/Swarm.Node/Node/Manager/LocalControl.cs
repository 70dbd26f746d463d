// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Swarm.Core;
using Swarm.Rpc;
using Swarm.Rpc.Internal;

namespace Swarm.Hosting;

/// <summary>
/// Connects the application and the agent to the in-process manager. Responses are cloned, and requests other than
/// <see cref="DirectRequests"/> are serialized. Permissions, limits, deadlines and errors behave as on any in-memory network.
/// </summary>
internal sealed class LocalControl : IAsyncDisposable
{
    private const string Address = "unix:///in-process";
    private readonly (IAsyncDisposable Listener, IRpcConnector Connector) _regular;
    private readonly (IAsyncDisposable Listener, IRpcConnector Connector) _critical;
    private readonly IRpcConnection _connection;

    public LocalControl(IReadOnlyList<ServerServiceDefinition> services, NodeCredentialsSource credentials, IMailboxFactory mailboxes)
    {
        _regular = Listen(services, credentials, mailboxes.Create);
        _critical = Listen(services, credentials, mailboxes.CreateDedicated);
        _connection = Connect(isCritical: false);
    }

    public CallInvoker Invoker => _connection.Invoker;

    /// <summary>Opens an additional connection with a separate concurrent call limit. Thread-safe.</summary>
    public IRpcConnection Connect(bool isCritical) =>
        (isCritical ? _critical : _regular).Connector.Connect(Address, SwarmRoleNames.Manager);

    public async ValueTask DisposeAsync()
    {
        await _connection.DisposeAsync();
        await _regular.Listener.DisposeAsync();
        await _critical.Listener.DisposeAsync();
    }

    private static (IAsyncDisposable, IRpcConnector) Listen(
        IReadOnlyList<ServerServiceDefinition> services,
        NodeCredentialsSource credentials,
        Func<string, Mailbox> createMailbox
    )
    {
        var network = new InMemoryNetwork(new InMemoryNetworkOptions { SkipSerialization = true });
        InMemoryHost host = network.AddHost("in-process", createMailbox("in-process/client"));
        IAsyncDisposable listener = host.Listen(Address, services, credentials, createMailbox("in-process/control"), isLocal: true);
        return (listener, host.CreateConnector(RpcTrust.Unverified));
    }
}
