// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics;
using System.Runtime.CompilerServices;
using System.Text;
using Grpc.Core;
using Microsoft.Extensions.Logging.Abstractions;
using Swarm.Api;
using Swarm.Client;
using Swarm.Core;
using Swarm.Jobs;
using Swarm.Manager;
using Swarm.Rpc;
using Swarm.Rpc.Internal;
using Swarm.Samples.Swarmctl;
using Swarm.Store;

namespace Swarm.Tests.Clients;

/// <summary>Hosts a manager's control API, without controllers, and connects a client over the in-memory transport.</summary>
internal sealed class TestManager : IAsyncDisposable
{
    private const string Socket = "unix:///swarm.sock";

    private readonly LocalProposer _proposer;
    private readonly WatchService _watch;
    private readonly LeaseRenewals _leases;
    private readonly ClaimService _claims;
    private readonly IAsyncDisposable _listener;
    private readonly IRpcConnection _connection;

    private TestManager(
        ControlServiceOptions? options,
        LogLines? logs,
        BackupOptions? backups,
        WatchOptions? watches,
        ServerServiceDefinition[]? others
    )
    {
        var random = new SeededRandom(3);
        Issuer = new SimulatedCertificateIssuer(random);
        ClusterCa ca = ClusterCa.Create(Issuer, Now);
        RootPem = ca.CertificatePem;
        RootKey = ca.KeyPem;
        NodeCredentials credentials = ca.IssueCredentials("node", NodeRole.Manager, "cluster", TimeSpan.FromDays(90), Now);
        var source = new NodeCredentialsSource(credentials);
        var mailbox = new ThreadPoolMailboxFactory(TimeProvider.System).Create("manager");
        _proposer = new LocalProposer(mailbox);
        Writer = new StoreWriter(new StoreWriterOptions { DetectMutation = true }, _proposer, [], mailbox, seed: 1);
        _watch = new WatchService(Writer, new ThreadPoolMailboxFactory(TimeProvider.System).Create("watch"), watches);

        // The lease and claim services are not started, so leases never expire during a test.
        FeatureContext jobs = JobFeatureContext.Create(Writer);
        _leases = new LeaseRenewals(jobs, mailbox, static (_, _) => Task.CompletedTask, NullLogger.Instance);
        _claims = new ClaimService(jobs, _leases, mailbox, _ => Task.FromResult(Writer.Committed), NullLogger.Instance);
        InMemoryHost host = new InMemoryNetwork().AddHost("host", new ThreadPoolMailboxFactory(TimeProvider.System).Create("host"));
        _listener = host.Listen(
            Socket,
            [
                Control.BindService(new ControlService(Writer, Issuer, options)),
                Logs.BindService(logs ?? new LogLines()),
                CA.BindService(new CaService(Writer)),
                Watch.BindService(_watch),
                Api.Ext.Backup.BindService(new BackupService(Writer, Time, "test 1.0", options: backups)),
                Api.Ext.Revisions.BindService(new RevisionService(Writer, Admission)),
                Api.Ext.Rebalancing.BindService(new RebalanceService(Writer, Time)),
                Api.Ext.CustomResources.BindService(new CustomResourceService(Writer, new CustomResourceUsage())),
                Api.Ext.Images.BindService(Images),
                Api.Ext.Claims.BindService(_claims),
                .. others ?? [],
            ],
            source,
            mailbox,
            isLocal: true
        );
        _connection = host.CreateConnector(RpcTrust.Unverified).Connect(Socket, SwarmRoleNames.Manager);
        Client = new SwarmClient(_connection.Invoker, Time);
    }

    public static DateTimeOffset Now { get; } = DateTimeOffset.UtcNow;

    /// <summary>Gets or sets the standard input for the next command.</summary>
    public string Input { get; set; } = "";

    /// <summary>Gets or sets whether standard input is a terminal.</summary>
    public bool HasTerminal { get; set; }

    public SimulatedCertificateIssuer Issuer { get; }

    public Google.Protobuf.ByteString RootPem { get; }

    /// <summary>Gets the root certificate's private key.</summary>
    public Google.Protobuf.ByteString RootKey { get; }

    // The transport compares deadlines with the real clock, which can be minutes past Now.
    public JumpingTime Time { get; } = new(DateTimeOffset.UtcNow);

    public StoreWriter Writer { get; }

    public ServiceAdmission Admission { get; } = new(SwarmManager.DefaultFeatures, new ManagerStatusList());

    /// <summary>Gets the fake image service.</summary>
    public NodeImages Images { get; } = new();

    public SwarmClient Client { get; }

    /// <summary>Gets the call invoker for the manager.</summary>
    public Grpc.Core.CallInvoker Invoker => _connection.Invoker;

    public static async Task<TestManager> StartAsync(
        ControlServiceOptions? options = null,
        LogLines? logs = null,
        BackupOptions? backups = null,
        WatchOptions? watches = null,
        ServerServiceDefinition[]? others = null
    )
    {
        var manager = new TestManager(options, logs, backups, watches, others);
        var leads = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        manager.Writer.LeadershipChanged += (_, _) => leads.TrySetResult();
        manager._watch.Start();
        manager.Writer.Start();
        await leads.Task.WaitAsync(TestContext.Current.CancellationToken);
        return manager;
    }

    public Task WriteAsync(Action<IStoreTransaction> write) => Writer.SubmitAsync("test", write, TestContext.Current.CancellationToken);

    public Task PutAsync<T>(T o)
        where T : class, IStoreObject => WriteAsync(tx => tx.Create(o));

    /// <summary>
    /// Creates services next-0, next-1 and so on until a condition is met. Use this when you can't tell when a watch starts, since it
    /// misses services created earlier.
    /// </summary>
    /// <param name="text">The condition's source text, used in the timeout message.</param>
    public async Task CreateServicesUntilAsync(Func<bool> condition, [CallerArgumentExpression(nameof(condition))] string text = "")
    {
        using var timer = new PeriodicTimer(TimeSpan.FromMilliseconds(20));
        var watch = Stopwatch.StartNew();
        for (int i = 0; !condition(); i++)
        {
            Assert.True(watch.Elapsed < TestLimits.Hang, $"Timed out after creating {i} services: {text}");
            await Client.Services.CreateAsync(TestObjects.Spec($"next-{i}"), TestContext.Current.CancellationToken);
            await timer.WaitForNextTickAsync(TestContext.Current.CancellationToken);
        }
    }

    /// <summary>Runs a swarmctl command against this manager.</summary>
    public Task<CtlResult> CtlAsync(params string[] arguments) => CtlAsync(TestContext.Current.CancellationToken, arguments);

    /// <summary>Runs a cancelable swarmctl command against this manager.</summary>
    public async Task<CtlResult> CtlAsync(CancellationToken interrupt, params string[] arguments)
    {
        using var output = new StringWriter { NewLine = "\n" };
        using var error = new StringWriter { NewLine = "\n" };
        var time = new FixedTime(Now + TimeSpan.FromSeconds(30));
        using var bytes = new MemoryStream();
        using var errorBytes = new MemoryStream();
        var cli = new Cli(output, error, time, _ => new SwarmClient(_connection.Invoker, Time), live: false)
        {
            OpenStreams = () => new StandardStreams(new MemoryStream(Encoding.UTF8.GetBytes(Input)), bytes, errorBytes, HasTerminal),
        };
        int exit = await App.RunAsync(cli, arguments, interrupt);
        return new CtlResult(
            exit,
            output + Encoding.UTF8.GetString(bytes.ToArray()),
            error + Encoding.UTF8.GetString(errorBytes.ToArray())
        );
    }

    public async ValueTask DisposeAsync()
    {
        await _connection.DisposeAsync();
        await _watch.DisposeAsync();
        await _claims.DisposeAsync();
        await _leases.DisposeAsync();
        await _listener.DisposeAsync();
        _proposer.Dispose();
    }

    private sealed class FixedTime(DateTimeOffset now) : TimeProvider
    {
        public override DateTimeOffset GetUtcNow() => now;
    }
}
