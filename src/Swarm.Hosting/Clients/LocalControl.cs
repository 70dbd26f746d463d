// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Swarm.Core;
using Swarm.Manager;
using Swarm.Rpc;
using Swarm.Rpc.Internal;

namespace Swarm.Hosting;

/// <summary>
/// Connects the application with the manager in the same process. The caller receives a copy of each response object.
/// Requests are serialized, except <see cref="DirectRequests"/>. Permissions, limits, deadlines and errors work as on every
/// in-memory network.
/// </summary>
internal sealed class LocalControl : IAsyncDisposable
{
    private const string Address = "unix:///in-process";
    private readonly IAsyncDisposable _listener;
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
        _connection = host.CreateConnector(RpcTrust.Unverified).Connect(Address, SwarmRoleNames.Manager);
    }

    public CallInvoker Invoker => _connection.Invoker;

    public async ValueTask DisposeAsync()
    {
        await _connection.DisposeAsync();
        await _listener.DisposeAsync();
    }
}
