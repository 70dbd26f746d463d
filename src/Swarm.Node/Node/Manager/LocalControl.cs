// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Swarm.Core;
using Swarm.Manager;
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
    private readonly (IAsyncDisposable Listener, IRpcConnector Connector) _ordinary;
    private readonly (IAsyncDisposable Listener, IRpcConnector Connector) _vital;
    private readonly IRpcConnection _connection;

    public LocalControl(SwarmManager manager, NodeCredentialsSource credentials, IMailboxFactory mailboxes)
    {
        _ordinary = Listen(manager, credentials, mailboxes.Create);
        _vital = Listen(manager, credentials, mailboxes.CreateVital);
        _connection = Connect(isVital: false);
    }

    public CallInvoker Invoker => _connection.Invoker;

    /// <summary>Opens an additional connection with a separate concurrent call limit. Thread-safe.</summary>
    public IRpcConnection Connect(bool isVital) => (isVital ? _vital : _ordinary).Connector.Connect(Address, SwarmRoleNames.Manager);

    public async ValueTask DisposeAsync()
    {
        await _connection.DisposeAsync();
        await _ordinary.Listener.DisposeAsync();
        await _vital.Listener.DisposeAsync();
    }

    private static (IAsyncDisposable, IRpcConnector) Listen(
        SwarmManager manager,
        NodeCredentialsSource credentials,
        Func<string, Mailbox> createMailbox
    )
    {
        var network = new InMemoryNetwork(new InMemoryNetworkOptions { PassesObjects = true });
        InMemoryHost host = network.AddHost("in-process", createMailbox("in-process/client"));
        IAsyncDisposable listener = host.Listen(
            Address,
            manager.LocalServices,
            credentials,
            createMailbox("in-process/control"),
            new InMemoryListenOptions { IsLocal = true }
        );
        return (listener, host.CreateConnector(RpcTrust.Unverified));
    }
}
