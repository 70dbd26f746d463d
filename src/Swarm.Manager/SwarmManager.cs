// SPDX-License-Identifier: Apache-2.0
using System.Reflection;
using Google.Protobuf;
using Grpc.Core;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Manager.ControlApi;
using Swarm.Orchestration;
using Swarm.Rpc;
using Swarm.Scheduler;
using Swarm.Security;
using Swarm.Store;
using Ext = Swarm.Api.Ext;
using Serving = Swarm.Api.HealthCheckResponse.Types.ServingStatus;

namespace Swarm.Manager;

/// <summary>
/// A manager of a cluster: the store, the controllers, and all gRPC services for nodes and users. It opens no ports: serve
/// <see cref="RemoteServices"/> and <see cref="LocalServices"/> with an <c>RpcServer</c> or an in-memory network. The leader assigns tasks,
/// signs certificates and forwards logs. Thread-safe.
/// </summary>
public sealed class SwarmManager : IAsyncDisposable
{
    private readonly StartStopList _parts = new();
    private readonly DispatcherService _dispatcher;
    private readonly NetworksService _networks;
    private readonly IManagerGroup _group;
    private readonly CertificateIssuer _issuer;
    private readonly Mailbox _mailbox;
    private readonly HealthService _health = new();
    private readonly CancellationTokenSource _stopping = new();
    private readonly Lock _disposeGate = new();
    private readonly TaskCompletionSource _ready = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private Task? _disposed;
    private bool _started;
    private volatile bool _hasKnownLeader;

    /// <summary>Creates a manager. Call <see cref="StartAsync"/> to start it.</summary>
    /// <param name="options">Settings of the manager. The constructor checks them.</param>
    /// <param name="log">The log with the cluster state. The manager starts it. Dispose it after the manager.</param>
    /// <param name="nodeId">The id of this manager's node.</param>
    /// <param name="bootstrap">The data of the new cluster. Used only if the log contains no cluster yet. Null for a manager that joined an
    /// existing cluster.</param>
    /// <param name="mailboxes">Creates the mailboxes that run all work of the manager. Also provides the clock.</param>
    /// <param name="ids">Creates ids of sessions and subscriptions. Ids of stored objects come from the seed.</param>
    /// <param name="issuer">Signs certificates.</param>
    /// <param name="seed">Seed for all random numbers that are not secret.</param>
    /// <param name="loggers">Creates the loggers. Default: no logs.</param>
    /// <exception cref="ArgumentException">A setting is missing or out of range.</exception>
    /// <exception cref="SwarmException">The settings of networks in the data of the new cluster are not valid.</exception>
    public SwarmManager(
        SwarmManagerOptions options,
        ClusterLog log,
        string nodeId,
        ClusterBootstrap? bootstrap,
        IMailboxFactory mailboxes,
        IIdGenerator ids,
        CertificateIssuer issuer,
        ulong seed,
        ILoggerFactory? loggers = null
    )
    {
        ArgumentNullException.ThrowIfNull(options);
        ArgumentNullException.ThrowIfNull(log);
        ArgumentException.ThrowIfNullOrEmpty(nodeId);
        ArgumentNullException.ThrowIfNull(mailboxes);
        options.Validate();
        bootstrap?.Validate();
        loggers ??= NullLoggerFactory.Instance;
        (_mailbox, _issuer) = (mailboxes.Create("manager"), issuer);
        var random = new SeededRandom(seed);
        Func<IController>[] controllers = [.. OrchestrationControllers.Default(options.PlacementPlugins), .. options.Controllers];
        Writer = new StoreWriter(options.Store, log.Writes, controllers, Box("store"), random.NextUInt64(), Log<StoreWriter>());
        _dispatcher = new DispatcherService(
            Writer,
            options.Dispatcher,
            Box("dispatcher"),
            nodeId,
            options.AdvertiseAddress,
            ids,
            random.NextUInt64(),
            Log<DispatcherService>()
        );
        _group = log.Connect(new ManagerContext(options, nodeId, Writer, ManagerStatuses, _parts, mailboxes, random, loggers));
        options.Ca.AcceptManagers |= _group.CanChange;
        (TimeProvider time, IExternalAuthority? external) = (_mailbox.Time, options.ExternalAuthority);
        Func<CancellationToken, Task<StoreView>> read = _group.ReadAsync;

        // The services that start and stop with the manager, in this order.
        _parts.Add(() => StartDispatcher(nodeId), _dispatcher.DisposeAsync);
        var nodeCa = _parts.Add(new NodeCaService(Writer, options.Ca, issuer, Box("ca"), Log<NodeCaService>(), external));
        _parts.Add(new RootRotationManager(Writer, options.Ca, issuer, ManagerStatuses, Box("roots"), Log<RootRotationManager>()));
        _parts.Add(new NetworkKeyManager(Writer, issuer, Box("network-keys"), Log<NetworkKeyManager>()));
        var logBroker = _parts.Add(new LogBrokerService(Writer, options.LogBroker, Box("logs"), ids, Log<LogBrokerService>()));
        var requests = _parts.Add(
            new NodeRequestsService(Writer, options.NodeRequests, Box("node-requests"), ids, Log<NodeRequestsService>())
        );
        var scaling = _parts.Add(new ScalingService(Writer, requests.SetScaledServices, Box("scaling"), Log<ScalingService>()));
        var watch = _parts.Add(new WatchService(Writer, Box("watch"), read: read));
        _networks = _parts.Add(new NetworksService(Writer, _dispatcher, options.NetworkStreams, Box("networks"), Log<NetworksService>()));
        _parts.Add(new VolumeManager(Writer, options.VolumePlugins, options.VolumeCallTimeout, Box("volumes"), Log<VolumeManager>()));
        var gateways = new GatewayService(Writer);
        Mailbox hosts = Box("hosts");
        HostKeeper CreateKeeper() => new(Writer, gateways, options.OrderCertificate, hosts, Log<HostKeeper>());
        _parts.Add(new ReactorRunner(CreateKeeper, Writer, hosts, Log<HostKeeper>()));
        _group.OnFailure(watch.End);
        if (options.Managers is { } managers && _group.CanChange)
        {
            _parts.Add(
                new ManagerKeeper(
                    managers,
                    options.ReplacementDelay,
                    nodeId,
                    Writer,
                    ManagerStatuses,
                    issuer,
                    Box("manager-keeper"),
                    Log<SwarmManager>()
                )
            );
        }

        _parts.Add(new ReactorRunner(() => new RestartLog(Log<RestartLog>()), Writer, Box("restart-log"), Log<RestartLog>()));

        foreach (Func<IReactor> create in options.Reactors)
        {
            _parts.Add(new ReactorRunner(create, Writer, Box("reactor"), Log<SwarmManager>()));
        }

        if (bootstrap is not null)
        {
            var writer = new BootstrapWriter(bootstrap, Writer, Box("bootstrap"), Log<SwarmManager>());
            _parts.Add(writer.Start, writer.DisposeAsync);
        }

        SecondCluster = new SecondClusterGuard(Writer, time, Log<SwarmManager>());
        var backupLimits = new BackupOptions { MaxEntryBytes = options.Store.MaxEntryBytes };
        var controlLimits = new ControlServiceOptions { CanChangeManagers = _group.CanChange };
        PlacementOptions placement = new PlacementOptions().WithPlugins(options.PlacementPlugins);
        string[] features =
        [
            NodeShutdown.Feature,
            BackupService.Feature,
            ClientsService.Feature,
            NetworksService.Feature,
            .. _group.Features,
            .. options.Features,
        ];
        LocalServices = _group.ToLocalServices(
            new SecuredServices(
                this,
                [
                    Dispatcher.BindService(_dispatcher),
                    _dispatcher.UseGroup(_group),
                    CA.BindService(new CaService(Writer)),
                    NodeCA.BindService(nodeCa),
                    LogBroker.BindService(logBroker),
                    Logs.BindService(new LogsService(logBroker)),
                    Ext.NodeRequests.BindService(requests),
                    Ext.Exec.BindService(new ExecService(requests)),
                    Ext.Usage.BindService(new UsageService(requests)),
                    Ext.Scaling.BindService(scaling),
                    Ext.Images.BindService(new ImagesService(requests)),
                    Control
                        .BindService(new ControlService(Writer, issuer, controlLimits, ManagerStatuses, read, external, time))
                        .With(SecondCluster, new TraceFilter(time)),
                    ResourceAllocator.BindService(new ResourceAllocatorService(Writer, options.MaxNetworkAttachments)),
                    Api.Health.BindService(_health),
                    Ext.Departure.BindService(new NodeShutdownService(_dispatcher)),
                    Api.Watch.BindService(watch),
                    Ext.Backup.BindService(
                        new BackupService(Writer, time, $"Swarm.Manager {Version}", read, backupLimits, Log<BackupService>())
                    ),
                    Ext.Clients.BindService(
                        new ClientsService(Writer, issuer, time, ManagerStatuses, read, Log<ClientsService>(), external)
                    ),
                    Ext.Gateways.BindService(gateways),
                    Ext.Jobs.BindService(new JobService(Writer, read)),
                    Ext.Revisions.BindService(new RevisionService(Writer, ManagerStatuses)),
                    Ext.Rebalancing.BindService(new RebalanceService(Writer, time, placement, read)),
                    Ext.Leases.BindService(new LeaseService(Writer, Box("leases"), read)),
                    _networks.Bind(),
                    Ext.Peer.BindService(new PeerService(Version, features) { NodeId = nodeId }),
                    .. options.Services,
                ]
            )
        );
        RemoteServices = _group.ToRemoteServices(LocalServices);

        Mailbox Box(string name) => mailboxes.Create(name);
        ILogger Log<T>() => loggers.CreateLogger<T>();
    }

    private static string Version =>
        typeof(SwarmManager).Assembly.GetCustomAttribute<AssemblyInformationalVersionAttribute>()?.InformationalVersion ?? "";

    /// <summary>The writer of this manager's store. All changes go through this writer.</summary>
    public StoreWriter Writer { get; }

    /// <summary>Adds and removes managers while this manager is the leader.</summary>
    internal IManagerMembership Membership => _group.Membership;

    /// <summary>The managers of the cluster and their status. With a log in memory, the list contains only this manager.</summary>
    public ManagerStatusList ManagerStatuses { get; } = new();

    /// <summary>
    /// The time since which this manager knows no leader, for example because the managers have lost their majority. Null if there is a
    /// leader. Meanwhile, <see cref="StoreWriter.Committed"/> of the writer contains the last state that this manager has received.
    /// </summary>
    public DateTimeOffset? NoLeaderSince => _group.NoLeaderSince;

    /// <summary>Knows whether this new cluster has taken the place of a member of another cluster.</summary>
    internal SecondClusterGuard SecondCluster { get; }

    /// <summary>Numbers about the nodes that this manager serves.</summary>
    internal DispatcherStatistics DispatcherStatistics => _dispatcher.Statistics;

    /// <summary>Numbers about the streams on which nodes receive the content of their networks.</summary>
    internal NetworkStreamStatistics NetworkStreamStatistics => _networks.Statistics;

    /// <summary>The gRPC services for other nodes. Each method checks the role of its caller.</summary>
    public IReadOnlyList<ServerServiceDefinition> RemoteServices { get; }

    /// <summary>The gRPC services for callers on this machine: over the control socket, or inside this process.</summary>
    public IReadOnlyList<ServerServiceDefinition> LocalServices { get; }

    /// <summary>
    /// Checks whether a certificate is blocked, because its node was removed from the cluster or its client was revoked. Servers of this
    /// manager must reject such certificates.
    /// </summary>
    /// <param name="id">The id of the node or client in the certificate.</param>
    /// <returns>True if the certificate is blocked.</returns>
    public bool IsBlacklisted(string id) =>
        Writer.Committed.All<Cluster>().FirstOrDefault()?.BlacklistedCertificates.ContainsKey(id) ?? false;

    /// <summary>
    /// Checks whether a certificate is the last certificate that the cluster issued to a node or client. Servers of this manager accept it
    /// although it belongs to a former root. They also accept the expired certificate of a node, so that a node that was off for a long
    /// time can get a new one.
    /// </summary>
    /// <param name="id">The id of the node or client in the certificate.</param>
    /// <param name="certificatePem">The certificate in PEM.</param>
    /// <returns>True if it is the last certificate of this node or client. False if the certificate of a client has expired.</returns>
    public bool IsLastCertificate(string id, ByteString certificatePem)
    {
        ArgumentNullException.ThrowIfNull(id);
        ArgumentNullException.ThrowIfNull(certificatePem);
        StoreView state = Writer.Committed;
        return KnownCertificates.Contains(_issuer, state.Get<Node>(id), certificatePem)
            || ClientRecords.IsIssued(state, id, certificatePem, _mailbox.Time.GetUtcNow());
    }

    /// <summary>
    /// Gets the role of a worker that calls the methods for clients. The cluster setting <see cref="WorkerClients.Label"/> defines it.
    /// A worker that may run a gateway can always read. Servers of this manager need the role to check their callers.
    /// </summary>
    /// <param name="nodeId">The id of the worker.</param>
    /// <returns>The role. <see cref="CallerRole.None"/> if the worker may not call these methods.</returns>
    /// <exception cref="SwarmException"><see cref="SwarmErrorCode.Unavailable"/>: the manager is starting and does not know the setting
    /// yet.</exception>
    public CallerRole GetWorkerClientRole(string nodeId)
    {
        // Until the manager knows a leader, it still reads old settings from its log. A rejection would end the watches of programs on
        // workers.
        _hasKnownLeader = _hasKnownLeader || _group.HasLeader;
        if (!_hasKnownLeader || Writer.Committed.All<Cluster>().FirstOrDefault() is not { } cluster)
        {
            throw new SwarmException(SwarmErrorCode.Unavailable, "this manager is starting. Try again in a moment, or use another manager");
        }

        return cluster.GetWorkerClients() switch
        {
            WorkerClients.Full => CallerRole.Client,
            WorkerClients.ReadOnly => CallerRole.ReadOnlyClient,
            _ => GatewayLabels.IsAllowedOn(Writer.Committed.Get<Node>(nodeId)) ? CallerRole.ReadOnlyClient : CallerRole.None,
        };
    }

    /// <summary>
    /// Starts the manager, and waits until the store contains the cluster. A manager that joined a cluster also waits until it counts for
    /// the majority. So when this method has completed for three managers, the cluster survives the loss of one of them.
    /// </summary>
    /// <param name="cancellationToken">Stops the wait. The manager continues to start.</param>
    /// <returns>Completes when the manager can serve calls.</returns>
    /// <exception cref="InvalidOperationException">The manager was already started.</exception>
    public async Task StartAsync(CancellationToken cancellationToken = default)
    {
        if (_started)
        {
            throw new InvalidOperationException("The manager was already started. Create a new SwarmManager to start again.");
        }

        _started = true;
        _parts.Start();
        _health.SetCheck(HealthService.Raft, () => _group.IsWorking);
        Task following = _mailbox.RunAsync(WaitForClusterAsync);
        Writer.Start();
        _group.OnStarted();
        using (cancellationToken.Register(() => _ready.TrySetCanceled(cancellationToken)))
        {
            await _ready.Task;
        }

        await following;
        await _group.WaitForVoteAsync(cancellationToken);
        _health.SetCheck(HealthService.ControlApi, () => _group.HasLeader);
    }

    /// <summary>
    /// Gets the state of the cluster, for programs that read often. It includes all changes that any manager acknowledged before the call.
    /// Nothing is copied.
    /// </summary>
    /// <param name="cancellationToken">Cancels the wait for the other managers.</param>
    /// <returns>The state. It also contains secrets and private keys, so check what you send to others.</returns>
    /// <exception cref="SwarmException">
    /// <see cref="SwarmErrorCode.NotLeader"/>: the managers have no leader. <see cref="SwarmErrorCode.Unavailable"/>: this manager is
    /// stopping, or too many reads are waiting.
    /// </exception>
    public Task<StoreView> ReadAsync(CancellationToken cancellationToken = default) => _group.ReadAsync(cancellationToken);

    /// <inheritdoc/>
    public ValueTask DisposeAsync()
    {
        lock (_disposeGate)
        {
            return new ValueTask(_disposed ??= DisposeOnceAsync());
        }
    }

    private async Task DisposeOnceAsync()
    {
        _health.SetStatus(HealthService.ControlApi, Serving.NotServing);
        _health.SetStatus(HealthService.Raft, Serving.NotServing);
        await _mailbox.InvokeAsync(() =>
        {
            _stopping.Cancel();
            return true;
        });
        await _parts.DisposeAsync();
        await Writer.DisposeAsync();
        _stopping.Dispose();
    }

    /// <inheritdoc cref="CallerRules.HasNewerCertificate"/>
    internal bool HasNewerCertificate(PeerIdentity peer) =>
        !Writer.IsLeading
        && KnownCertificates.IsNewer(_issuer, Writer.Committed.Get<Node>(peer.Subject?.CommonName ?? ""), peer, _mailbox.Time.GetUtcNow());

    private void StartDispatcher(string nodeId)
    {
        _dispatcher.Start();
        ManagerStatuses.Changed += (_, _) => SendManagers(nodeId);
        SendManagers(nodeId);
    }

    private void SendManagers(string nodeId)
    {
        IReadOnlyList<ManagerMember> members = ManagerStatuses.Members;
        _dispatcher.SetManagers(ManagerStatusList.ToPeers(members), members.Any(m => m.IsLeader && m.NodeId == nodeId));
    }

    private async Task WaitForClusterAsync()
    {
        using FeedReader feed = Writer.Feed.Subscribe();
        while (await feed.WaitAsync(_stopping.Token))
        {
            while (feed.TryRead(out FeedItem? item))
            {
                if (item.View.All<Cluster>().Any())
                {
                    _ready.TrySetResult();
                    return;
                }
            }
        }
    }
}
