// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Swarm.Core;
using Swarm.Manager;
using Swarm.Rpc;
using Swarm.Rpc.Internal;

namespace Swarm.Hosting;

/// <summary>
/// Connects the application and the agent with the manager in the same process. The caller receives a copy of each response object.
/// Requests are serialized, except <see cref="DirectRequests"/>. Permissions, limits, deadlines and errors work as on every
/// in-memory network.
/// </summary>
internal sealed class LocalControl : IAsyncDisposable
{
    private const string Address = "unix:///in-process";
    private readonly IAsyncDisposable _listener;
    private readonly IRpcConnector _connector;
    private readonly IRpcConnection _connection;

    public LocalControl(SwarmManager manager, NodeCredentialsSource credentials, IMailboxFactory mailboxes)
    {
        var network = new InMemoryNetwork(new InMemoryNetworkOptions { PassesObjects = true });
        InMemoryHost host = network.AddHost("in-process", mailboxes.Create("in-process/client"));
        _listener = host.Listen(
            Address,
            manager.LocalServices,
            credentials,
            mailboxes.Create("in-process/control"),
            new InMemoryListenOptions { IsLocal = true }
        );
        _connector = host.CreateConnector(RpcTrust.Unverified);
        _connection = Connect();
    }

    public CallInvoker Invoker => _connection.Invoker;

    /// <summary>Opens a further connection, which has its own limit of open calls. Thread-safe.</summary>
    public IRpcConnection Connect() => _connector.Connect(Address, SwarmRoleNames.Manager);

    public async ValueTask DisposeAsync()
    {
        await _connection.DisposeAsync();
        await _listener.DisposeAsync();
    }
}
