// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Reflection;
using Google.Protobuf;
using Grpc.Core;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Manager.Internal;
using Swarm.Rpc;
using Swarm.Rpc.Internal;
using Swarm.Scheduler;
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
    private readonly ManagerGroup _group;
    private readonly FeatureRoles _roles;
    private readonly SortedDictionary<string, FeatureContext> _features = new(StringComparer.Ordinal);
    private readonly StateCheck _stateCheck;
    private readonly ClockCheck _clock;
    private readonly ExtensionFaults _faults;
    private readonly PluginRetries _pluginRetries;
    private readonly CertificateIssuer _issuer;
    private readonly bool _hasPeers;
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
    /// <param name="consensus">The replicated log with the cluster state. The manager starts it. Dispose it after the manager.</param>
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
        ManagerConsensus consensus,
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
        ArgumentNullException.ThrowIfNull(consensus);
        ArgumentException.ThrowIfNullOrEmpty(nodeId);
        ArgumentNullException.ThrowIfNull(mailboxes);
        options.Validate();
        bootstrap?.Validate();
        _mailbox = mailboxes.Create("manager");
        _issuer = issuer;
        _hasPeers = options.HasPeers;
        Consensus = consensus;
        loggers ??= NullLoggerFactory.Instance;
        _faults = new ExtensionFaults(loggers.CreateLogger<SwarmManager>());
        _pluginRetries = new PluginRetries(_faults, () => Writer!.Wake());
        Mailbox store = options.StoreMailbox(mailboxes.CreateVital("store"));
        _clock = new ClockCheck(consensus, store.Time, mailboxes.CreateVital("clock-check"), loggers.CreateLogger<SwarmManager>());
        _parts.Add(_clock.Start, _clock.DisposeAsync);

        ManagerContext context = CreateContext(options, nodeId, store, mailboxes, ids, seed, loggers);
        Writer = context.Writer;
        Kinds = context.Admission.Kinds;
        _roles = new FeatureRoles(Kinds.Features);
        Writer.LeadershipChanged += (_, _) => _pluginRetries.Reset();
        _dispatcher = CreateDispatcher(context);
        _group = new ManagerGroup(consensus, context);

        BuiltInContext features = CreateFeatureContext(context);
        AddDispatcher(features);
        _networks = AddNetworks(features);
        AddFeatures(features);
        _stateCheck = AddStateCheck(features);
        AddLeaderParts(features, bootstrap);
        ServiceCatalog services = CollectServices(features);
        LocalServices = services;
        RemoteServices = _group.ToRemoteServices(services);
    }

    /// <summary>Gets new instances of the features that every manager has. Their rules and parts run in this order.</summary>
    internal static IReadOnlyList<ManagerFeature> DefaultFeatures =>
        [
            new ControlApiFeature(),
            new CertificateFeature(),
            new LogFeature(),
            new NodeRequestFeature(),
            new WatchFeature(),
            new VolumeFeature(),
            new LocalDataFeature(),
            new BackupFeature(),
            new BatchJobFeature(),
            new RebalanceFeature(),
            new ScalingFeature(),
            new GatewayFeature(),
            new SharingFeature(),
            new BroadcastFeature(),
            new CustomResourceFeature(),
            new SandboxFeature(),
        ];

    internal ReservedKinds Kinds { get; }

    internal static string Version =>
        typeof(SwarmManager).Assembly.GetCustomAttribute<AssemblyInformationalVersionAttribute>()?.InformationalVersion ?? "";

    /// <summary>The writer of this manager's store. All changes go through this writer.</summary>
    /// <remarks>Only for other Swarm packages: its commands bypass validation. Applications use a controller or the client.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public StoreWriter Writer { get; }

    /// <summary>Gets the replicated log of this manager.</summary>
    public ManagerConsensus Consensus { get; }

    /// <summary>Adds and removes managers while this manager is the leader.</summary>
    /// <remarks>Only for other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public IManagerMembership Membership => _group.Membership;

    /// <summary>The managers of the cluster and their status. </summary>
    public ManagerStatusList ManagerStatuses { get; } = new();

    /// <summary>
    /// The time since which this manager knows no leader, for example because the managers have lost their majority. Null if there is a
    /// leader. Meanwhile, <see cref="StoreWriter.Committed"/> of the writer contains the last state that this manager has received.
    /// </summary>
    public DateTimeOffset? NoLeaderSince => _group.NoLeaderSince;

    /// <summary>Names the managers that are missing for a leader, and says what to do. Empty unless the quorum is lost.</summary>
    /// <remarks>Only for other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public string QuorumAdvice => _group.QuorumAdvice;

    /// <summary>Describes the broken path while this manager's calls take a detour to the leader. Empty otherwise.</summary>
    /// <remarks>Only for other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public string DetourProblem => _group.DetourProblem;

    /// <summary>Gets whether this manager is catching up from the leader's snapshot.</summary>
    /// <remarks>Only for other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public bool IsInstallingSnapshot => _group.IsInstallingSnapshot;

    /// <summary>Says why the state of this manager cannot be trusted, and what to do. Empty if the last checks have found nothing.</summary>
    /// <remarks>Only for other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public string StateProblem => _stateCheck.Problem;

    /// <summary>Says that the clock of this manager is wrong. Empty if it agrees with the other managers.</summary>
    /// <remarks>Only for other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public string ClockProblem => _clock.Problem;

    /// <summary>Gets one line for each extension that is failing on this manager, and one for missing features. Empty if all is well.</summary>
    public IReadOnlyList<string> ExtensionProblems
    {
        get
        {
            List<string> problems = [.. _faults.Problems, .. _features.Values.Select(static f => f.RecentFailure).OfType<string>()];
            if (Kinds.DescribeMissing(Writer.Committed) is { Length: > 0 } missing)
            {
                problems.Add(
                    $"this manager lacks {missing}, which the cluster uses. Register it on every manager, with its package's Add method or AddManagerFeature"
                );
            }

            return problems;
        }
    }

    /// <summary>Gets whether a restore of a backup into this cluster has ended.</summary>
    /// <remarks>Only for other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public bool IsRestored => Writer.Committed.IsRestored();

    /// <summary>Numbers about the nodes that this manager serves.</summary>
    /// <remarks>Only for other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public DispatcherStatistics DispatcherStatistics => _dispatcher.Statistics;

    /// <summary>Numbers about the streams on which nodes receive the content of their networks.</summary>
    /// <remarks>Only for other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public NetworkStreamStatistics NetworkStreamStatistics => _networks.Statistics;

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
    /// Without the setting, a peer of this manager has all rights of a client, and a worker that may run a gateway can read. Servers of this
    /// manager need the role to check their callers.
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

        // The leader can promote each peer at any time. So these rights give it nothing that it could not get.
        Node? node = Writer.Committed.Get<Node>(nodeId);
        return cluster.GetWorkerClients() switch
        {
            WorkerClients.Full => CallerRole.Client,
            WorkerClients.ReadOnly => CallerRole.ReadOnlyClient,
            "" when _hasPeers && node?.IsPeer() == true => CallerRole.Client,
            _ => GatewayLabels.IsAllowedOn(node) ? CallerRole.ReadOnlyClient : CallerRole.None,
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
        _health.SetCheck(HealthService.Vote, () => !_group.IsRepairing);
        bool wasRepairing = _group.IsRepairing;
        Task following = _mailbox.RunAsync(WaitForClusterAsync);
        Writer.Start();
        _group.OnStarted();
        using (cancellationToken.Register(() => _ready.TrySetCanceled(cancellationToken)))
        {
            await _ready.Task;
        }

        await following;
        await _group.WaitForVoteAsync(wasRepairing, cancellationToken);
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

    /// <summary>Breaks the streams between clients and tasks, so that a stopping server does not wait for them.</summary>
    /// <remarks>Only for other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public void CloseTaskStreams() => FindFeature<NodeRequestFeature>()?.Streams?.Stop();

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

    /// <summary>Gets this manager's feature of a type, or null if it has none.</summary>
    public T? FindFeature<T>()
        where T : ManagerFeature => Kinds.Features.OfType<T>().FirstOrDefault();

    /// <summary>Gets who may call a method, including the methods of features. Assign it to <see cref="CallerRules.Roles"/>.</summary>
    /// <param name="method">The full name: <c>/package.Service/Method</c>.</param>
    public AllowedCallers GetAllowedCallers(string method) => _roles.Of(method);

    /// <inheritdoc cref="CallerRules.HasNewerCertificate"/>
    /// <remarks>Only for other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public bool HasNewerCertificate(PeerIdentity peer) =>
        !Writer.IsLeading
        && KnownCertificates.IsNewer(_issuer, Writer.Committed.Get<Node>(peer.Subject?.CommonName ?? ""), peer, _mailbox.Time.GetUtcNow());

    /// <summary>Gets the names of the built-in controllers, and checks the placement plugins.</summary>
    /// <exception cref="ArgumentException">A placement plugin has an invalid name or weight.</exception>
    /// <remarks>Only for other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public static IEnumerable<string> GetControllerNames(IReadOnlyList<IPlacementPlugin> plugins)
    {
        Func<IController>[] controllers = GetControllers(
            new SwarmManagerOptions { PlacementPlugins = [.. plugins] },
            new OrchestrationOptions { Admission = new ServiceAdmission(DefaultFeatures, new ManagerStatusList()) }
        );
        return controllers.Select(static create => create().Name).Append(SuspectReplicas.ControllerName);
    }

    // Gets a factory for each built-in controller, in the order in which the writer runs them.
    private static Func<IController>[] GetControllers(SwarmManagerOptions options, OrchestrationOptions orchestration)
    {
        return
        [
            .. OrchestrationControllers.Default(options.PlacementPlugins, orchestration),
            .. orchestration.Admission.Features.SelectMany(feature => feature.GetControllers(orchestration.Admission)),
        ];
    }

    private static DispatcherService CreateDispatcher(ManagerContext manager) =>
        new(
            manager.Writer,
            manager.Options.Dispatcher,
            manager.CreateVitalMailbox("dispatcher"),
            manager.NodeId,
            manager.Options.AdvertiseAddress,
            manager.Ids,
            manager.Random.NextUInt64(),
            manager.CreateLogger<DispatcherService>()
        );

    private static void AddLeaderParts(BuiltInContext manager, ClusterBootstrap? bootstrap)
    {
        SwarmManagerOptions options = manager.Options;
        ILogger logger = manager.CreateLogger<SwarmManager>();
        if (options.Managers is { } count)
        {
            Mailbox mailbox = manager.CreateMailbox("manager-keeper");
            manager.Parts.Add(
                new ManagerCountRunner(
                    count,
                    options.ReplacementDelay,
                    manager.NodeId,
                    manager.Writer,
                    manager.Statuses,
                    manager.Issuer,
                    mailbox,
                    logger
                )
            );
        }

        manager.AddReactor(manager.CreateMailbox("restart-log"), () => new RestartLog(manager.CreateLogger<RestartLog>()));
        foreach ((string name, Func<IReactor> create) in options.Reactors)
        {
            var calls = new ApplicationCalls(manager.Mailboxes);
            manager.Parts.Add(new ReactorRunner(name, create, manager.Writer, manager.CreateMailbox("reactor"), manager.Faults, calls));
        }

        if (bootstrap is not null)
        {
            var writer = new BootstrapWriter(bootstrap, manager.Writer, manager.CreateMailbox("bootstrap"), logger);
            manager.Parts.Add(writer.Start, writer.DisposeAsync);
        }
    }

    private ManagerContext CreateContext(
        SwarmManagerOptions options,
        string nodeId,
        Mailbox store,
        IMailboxFactory mailboxes,
        IIdGenerator ids,
        ulong seed,
        ILoggerFactory loggers
    )
    {
        var random = new SeededRandom(seed);
        var admission = new ServiceAdmission(options.CreateFeatures(), ManagerStatuses);
        var orchestration = new OrchestrationOptions
        {
            Admission = admission,
            Placement = { OnPluginError = _pluginRetries.OnError },
            PluginRetries = _pluginRetries,
            StartsOnDemand = true,
        };
        Func<IController>[] controllers =
        [
            .. GetControllers(options, orchestration),
            () => new SuspectReplicas(ManagerStatuses, CollectSuspects),
            .. admission.Kinds.Features.SelectMany(GetFeatureControllers),
            .. options.Controllers.Select(Func<IController> (create, i) => () => new IsolatedController(create, i + 1, admission, _faults)),
        ];
        ILogger logger = loggers.CreateLogger<StoreWriter>();

        // Controllers, plugins and transactions run here. An async one would outlive its transaction, and stop each leader in turn.
        store.RejectsAsyncVoid = true;
        var writer = new StoreWriter(options.Store, Consensus.Proposer, controllers, store, random.NextUInt64())
        {
            Logger = logger,
            Clock = _clock.Time,
        };
        return new ManagerContext(
            options,
            nodeId,
            writer,
            admission,
            _faults,
            ManagerStatuses,
            _parts,
            mailboxes,
            random,
            loggers,
            ids,
            _issuer,
            _mailbox.Time
        );
    }

    private BuiltInContext CreateFeatureContext(ManagerContext manager)
    {
        Mailbox mailbox = manager.CreateMailbox("node-requests");
        ILogger logger = manager.CreateLogger<NodeRequestsService>();
        return new BuiltInContext(manager)
        {
            Group = _group,
            Roles = _roles,
            Placement = new PlacementOptions { OnPluginError = _pluginRetries.OnError }.WithPlugins(manager.Options.PlacementPlugins),
            NodeRequests = new NodeRequestsService(Writer, manager.Options.NodeRequests, mailbox, manager.Ids, logger),
        };
    }

    // The contexts need the writer, so they are created later, but before the first term starts.
    private IEnumerable<Func<IController>> GetFeatureControllers(ManagerFeature feature) =>
        Enumerable.Range(0, feature.Controllers.Count).Select(Func<IController> (i) => () => _features[feature.Name].CreateController(i));

    private List<string> CollectSuspects(IControllerContext context, SuspectNodes nodes)
    {
        List<string> incomplete = [];
        foreach (FeatureContext feature in _features.Values)
        {
            feature.ReportSuspects(context, nodes, incomplete);
        }

        return incomplete;
    }

    private void AddFeatures(BuiltInContext manager)
    {
        Kinds.Hooks.OnFailed = (feature, hook, error) => _features.GetValueOrDefault(feature.Name)?.ReportFailure(hook, error);
        foreach (ManagerFeature feature in Kinds.Features)
        {
            if (feature is BuiltInFeature builtIn)
            {
                builtIn.AddTo(manager);
                continue;
            }

            var context = new FeatureContext(manager, feature);
            _features.Add(feature.Name, context);
            context.Configure();
        }
    }

    private void AddDispatcher(BuiltInContext manager)
    {
        manager.Parts.Add(() => StartDispatcher(manager.NodeId), _dispatcher.DisposeAsync);
        manager.LeaderServices.Add("docker.swarmkit.v1.Dispatcher", () => Dispatcher.BindService(_dispatcher));
        manager.LeaderServices.Add("swarm.ext.v1.Departure", () => Ext.Departure.BindService(new NodeShutdownService(_dispatcher)));
        manager.OwnServices.Add(_dispatcher.UseGroup(_group));
    }

    private StateCheck AddStateCheck(BuiltInContext manager)
    {
        var check = new StateCheck(
            Consensus,
            Writer,
            manager.FindState,
            manager.CreateMailbox("state-check"),
            manager.CreateLogger<SwarmManager>()
        );
        manager.Parts.Add(check.Start, check.DisposeAsync);
        manager.OwnServices.Add("swarm.ext.v1.StateHashes", () => Ext.StateHashes.BindService(check));
        return check;
    }

    private NetworksService AddNetworks(BuiltInContext manager)
    {
        ILogger keyLogger = manager.CreateLogger<NetworkKeyManager>();
        manager.Parts.Add(new NetworkKeyManager(Writer, _issuer, manager.CreateMailbox("network-keys"), keyLogger));

        ILogger logger = manager.CreateLogger<NetworksService>();
        Mailbox mailbox = manager.CreateMailbox("networks");
        var networks = new NetworksService(Writer, _dispatcher, manager.Options.NetworkStreams, mailbox, logger);
        manager.Parts.Add(networks);
        manager.OwnServices.Add("swarm.ext.v1.ClusterAddresses", () =>
            Ext.ClusterAddresses.BindService(new ClusterAddressesService(Writer))
        );
        manager.LeaderServices.Add("swarm.ext.v1.Networks", networks.Bind);
        manager.LeaderServices.Add("swarm.ext.v1.NodeStream", () =>
            Ext.NodeStream.BindService(new NodeStreamService(manager.NodeRequests, networks, mailbox))
        );
        manager.LeaderServices.Add("docker.swarmkit.v1.ResourceAllocator", () =>
            ResourceAllocator.BindService(new ResourceAllocatorService(Writer, manager.Options.MaxNetworkAttachments))
        );
        return networks;
    }

    private ServiceCatalog CollectServices(BuiltInContext manager)
    {
        string[] capabilities =
        [
            NodeShutdown.Feature,
            .. manager.Admission.Features.SelectMany(static feature => feature.Capabilities).Order(StringComparer.Ordinal),
            NetworksService.Feature,
            RaftTransport.LinkFeature,
        ];
        manager.OwnServices.Add("docker.swarmkit.v1.Health", () => Api.Health.BindService(_health));
        manager.OwnServices.Add("swarm.ext.v1.Peer", () =>
            Ext.Peer.BindService(new PeerService(Version, capabilities) { NodeId = manager.NodeId, Time = manager.Time })
        );
        if (manager.Options.ForceNewCluster is { } forceNewCluster)
        {
            manager.OwnServices.Add(Ext.Recovery.BindService(new RecoveryService(manager, _group, forceNewCluster)));
        }

        return ServiceCatalog.Combine(
            _group.ForwardToLeader(SecuredServices.Create(this, manager.LeaderServices)),
            SecuredServices.Create(this, manager.OwnServices)
        );
    }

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
