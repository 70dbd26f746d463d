// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Client;
using Swarm.Core;
using Swarm.Manager;
using Swarm.Rpc;
using Swarm.Rpc.Internal;
using Swarm.Store;

namespace Swarm.ServiceDiscovery.Tests.Support;

/// <summary>The control API of a manager without controllers, with an in-memory client. Tests write objects directly.</summary>
internal sealed class MemoryManager : IAsyncDisposable
{
    private const string Socket = "unix:///swarm.sock";

    private readonly LocalProposer _proposer;
    private readonly WatchService _watch;
    private readonly IAsyncDisposable _listener;
    private readonly IRpcConnection _connection;
    private readonly StoreWriter _writer;

    private MemoryManager()
    {
        var issuer = new SimulatedCertificateIssuer(new SeededRandom(3));
        DateTimeOffset now = TimeProvider.System.GetUtcNow();
        ClusterCa ca = ClusterCa.Create(issuer, now);
        var source = new NodeCredentialsSource(ca.IssueCredentials("node", NodeRole.Manager, "cluster", TimeSpan.FromDays(90), now));
        var mailbox = new ThreadPoolMailboxFactory(TimeProvider.System).Create("manager");
        _proposer = new LocalProposer(mailbox);
        _writer = new StoreWriter(new StoreWriterOptions { DetectMutation = true }, _proposer, [], mailbox, seed: 1);
        _watch = new WatchService(_writer, new ThreadPoolMailboxFactory(TimeProvider.System).Create("watch"));
        InMemoryHost host = new InMemoryNetwork().AddHost("host", new ThreadPoolMailboxFactory(TimeProvider.System).Create("host"));
        _listener = host.Listen(
            Socket,
            [Control.BindService(new ControlService(_writer, issuer)), Watch.BindService(_watch)],
            source,
            mailbox,
            isLocal: true
        );
        _connection = host.CreateConnector(RpcTrust.Unverified).Connect(Socket, SwarmRoleNames.Manager);
        Client = new SwarmClient(_connection.Invoker);
    }

    public SwarmClient Client { get; }

    public static async Task<MemoryManager> StartAsync()
    {
        var manager = new MemoryManager();
        var leads = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        manager._writer.LeadershipChanged += (_, _) => leads.TrySetResult();
        manager._watch.Start();
        manager._writer.Start();
        await leads.Task.WaitAsync(TestContext.Current.CancellationToken);
        return manager;
    }

    public Task WriteAsync(Action<IStoreTransaction> write) => _writer.SubmitAsync("test", write, TestContext.Current.CancellationToken);

    public Task CreateAsync<T>(T o)
        where T : class, IStoreObject => WriteAsync(tx => tx.Create(o));

    /// <summary>Closes all watches, as if the manager had stopped.</summary>
    public ValueTask StopWatchesAsync() => _watch.DisposeAsync();

    public async ValueTask DisposeAsync()
    {
        await _connection.DisposeAsync();
        await _watch.DisposeAsync();
        await _listener.DisposeAsync();
        _proposer.Dispose();
    }
}
