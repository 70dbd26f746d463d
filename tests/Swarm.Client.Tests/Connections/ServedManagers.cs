// SPDX-License-Identifier: Apache-2.0
using System.Collections.Concurrent;
using Grpc.Core;
using Grpc.Core.Interceptors;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Hosting;
using Swarm.Hosting.Internal;
using Swarm.Manager;
using Swarm.Rpc;
using Swarm.Rpc.Internal;
using Swarm.Samples.Swarmctl;
using Swarm.Store;
using Reachability = Swarm.Api.RaftMemberStatus.Types.Reachability;

namespace Swarm.Client.Tests.Connections;

/// <summary>
/// Several TLS servers that share a store, like the managers of a cluster. The first also has a control socket. A test can stop any of
/// them.
/// </summary>
internal sealed class ServedManagers : IAsyncDisposable
{
    private readonly ClusterBootstrap _bootstrap = ClusterBootstrap.Create(
        CertificateIssuer.Default,
        TestIds.Create(),
        TimeProvider.System
    );

    private readonly Mailbox _mailbox = new ThreadPoolMailboxFactory().Create("manager");
    private readonly LocalProposer _proposer;
    private readonly StoreWriter _writer;
    private readonly List<RpcServer> _servers = [];
    private readonly ManagerStatusList _statuses = new();

    private ServedManagers()
    {
        _proposer = new LocalProposer(_mailbox);
        _writer = new StoreWriter(new StoreWriterOptions(), _proposer, [], _mailbox, seed: 1);
    }

    /// <summary>Gets a temporary directory for the test's files.</summary>
    public string Home { get; } = Directory.CreateTempSubdirectory("swarm-managers-").FullName;

    public IReadOnlyList<string> Addresses => [.. _servers.Select(static s => s.RemoteEndPoint!.ToString())];

    /// <summary>Gets the lines returned by every manager's log service.</summary>
    public LogLines Logs { get; } = new(new LogMessage { Data = Google.Protobuf.ByteString.CopyFromUtf8("line\n") });

    /// <summary>Gets the leaderless managers, and when each lost its leader. They serve stale reads to callers that opt in.</summary>
    public ConcurrentDictionary<int, DateTimeOffset> WithoutLeader { get; } = [];

    /// <summary>Gets or sets how many client calls to reject as overloaded.</summary>
    public int CallsToShed { get; set; }

    /// <summary>Gets the index of the manager that received each client call.</summary>
    public ConcurrentQueue<int> ClientCalls { get; } = [];

    private string Socket => Path.Combine(Home, "swarm.sock");

    public static async Task<ServedManagers> StartAsync(int count)
    {
        var managers = new ServedManagers();
        var leads = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        managers._writer.LeadershipChanged += (_, _) => leads.TrySetResult();
        managers._writer.Start();
        await leads.Task.WaitAsync(TestContext.Current.CancellationToken);
        await managers._writer.SubmitAsync("bootstrap", tx => tx.Create(managers.NewCluster()), TestContext.Current.CancellationToken);
        for (int i = 0; i < count; i++)
        {
            await managers.ServeAsync(hasSocket: i == 0);
        }

        managers._statuses.Set([
            .. managers.Addresses.Select(static (a, i) => new ManagerMember($"node{i}", a, i == 0, Reachability.Reachable)),
        ]);
        return managers;
    }

    /// <summary>Connects to the control socket.</summary>
    public SwarmClient ConnectLocally() => new(Socket);

    /// <summary>Creates a client and writes its client file.</summary>
    /// <returns>The file path.</returns>
    public async Task<string> CreateFileAsync(string name, bool isReadOnly = false)
    {
        await using SwarmClient local = ConnectLocally();
        string path = Path.Combine(Home, name + ClientFile.Extension);
        (await local.Clients.CreateAsync(name, isReadOnly, cancellationToken: TestContext.Current.CancellationToken)).Save(path);
        return path;
    }

    /// <summary>Stops a manager, making its address unreachable.</summary>
    public ValueTask StopAsync(int manager) => _servers[manager].DisposeAsync();

    /// <summary>Runs a swarmctl command. Without --client, it uses the control socket.</summary>
    public async Task<CtlResult> CtlAsync(params string[] arguments)
    {
        using var output = new StringWriter { NewLine = "\n" };
        using var error = new StringWriter { NewLine = "\n" };
        var cli = new Cli(output, error, TimeProvider.System, _ => ConnectLocally(), live: false);
        int exit = await App.RunAsync(cli, arguments, TestContext.Current.CancellationToken);
        return new CtlResult(exit, output.ToString(), error.ToString());
    }

    public async ValueTask DisposeAsync()
    {
        foreach (RpcServer server in _servers)
        {
            await server.DisposeAsync();
        }

        await _writer.DisposeAsync();
        _proposer.Dispose();
        Directory.Delete(Home, recursive: true);
    }

    private Cluster NewCluster() =>
        new()
        {
            Id = _bootstrap.ClusterId,
            Spec = ClusterBootstrap.DefaultSpec,
            RootCa = new RootCA
            {
                CaKey = _bootstrap.Ca.KeyPem,
                CaCert = _bootstrap.Ca.CertificatePem,
                JoinTokens = new JoinTokens { Worker = _bootstrap.WorkerToken.Text, Manager = _bootstrap.ManagerToken.Text },
            },
        };

    private async Task ServeAsync(bool hasSocket)
    {
        ServerServiceDefinition[] services =
        [
            Control.BindService(new ControlService(_writer, CertificateIssuer.Default)),
            Api.Logs.BindService(Logs),
            Api.Ext.Clients.BindService(new ClientsService(_writer, CertificateIssuer.Default, TimeProvider.System, _statuses)),
        ];
        int number = _servers.Count;
        services = [.. services.Select(s => s.With(new LossOfLeader(number, WithoutLeader)))];
        var server = new RpcServer(
            new RpcServerOptions
            {
                RemoteAddress = "127.0.0.1:0",
                RemoteServices = services,
                ControlSocketPath = hasSocket ? Socket : null,
                LocalServices = services,
                IsBlacklisted = id => _writer.Committed.All<Cluster>().Single().BlacklistedCertificates.ContainsKey(id),
                RejectIfOverloaded = (_, _) =>
                {
                    ClientCalls.Enqueue(number);
                    return CallsToShed-- > 0 ? LoadShedding.Reject("read", "overloaded") : null;
                },
                StopGracePeriod = TimeSpan.Zero,
            },
            new NodeCredentialsSource(_bootstrap.Node)
        );
        await server.StartAsync(TestContext.Current.CancellationToken);
        _servers.Add(server);
    }

    private sealed class LossOfLeader(int manager, ConcurrentDictionary<int, DateTimeOffset> withoutLeader) : Interceptor
    {
        public override Task<TResponse> UnaryServerHandler<TRequest, TResponse>(
            TRequest request,
            ServerCallContext context,
            UnaryServerMethod<TRequest, TResponse> continuation
        )
        {
            if (withoutLeader.TryGetValue(manager, out DateTimeOffset since) && StaleReads.IsAccepted(context.RequestHeaders))
            {
                StaleReads.MarkStale(context, since);
            }

            return continuation(request, context);
        }
    }
}
