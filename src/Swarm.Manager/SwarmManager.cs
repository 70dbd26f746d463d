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
using Swarm.Rpc;
using Swarm.Rpc.Internal;
using Swarm.Scheduler;
using Swarm.Store;
using Ext = Swarm.Api.Ext;
using Serving = Swarm.Api.HealthCheckResponse.Types.ServingStatus;

namespace Swarm.Manager;

/// <summary>
/// A cluster manager, which hosts the store, the controllers, and the gRPC services for nodes and users. The leader assigns tasks, signs
/// certificates and forwards logs. This class opens no ports: serve <see cref="RemoteServices"/> and <see cref="LocalServices"/> with an
/// <c>RpcServer</c> or an in-memory network. Thread-safe.
/// </summary>
public sealed class SwarmManager : IAsyncDisposable
{
    private readonly StartStopList _parts = new();
    private readonly DispatcherService _dispatcher;
    private readonly NetworksService _networks;
    private readonly ManagerGroup _group;
    private readonly SecondClusterWarning _secondCluster;
    private readonly FeatureRoles _roles;
    private readonly CallLimiter _limiter;
    private readonly SortedDictionary<string, FeatureContext> _features = new(StringComparer.Ordinal);
    private readonly StateCheck _stateCheck;
    private readonly ClockCheck _clock;
    private readonly ExtensionFaults _faults;
    private readonly PluginRetries _pluginRetries;
    private readonly CertificateIssuer _issuer;
    private readonly SwarmManagerOptions _options;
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
    /// <param name="options">The manager options, which are validated here.</param>
    /// <param name="consensus">
    /// The replicated log that holds the cluster state. The manager starts it, but the caller must dispose it after the manager.
    /// </param>
    /// <param name="nodeId">This manager's node ID.</param>
    /// <param name="bootstrap">
    /// The initial data for a new cluster, or null when joining an existing one. Ignored if the log already contains a cluster.
    /// </param>
    /// <param name="mailboxes">Provides the clock and the mailboxes that run all of the manager's work.</param>
    /// <param name="ids">Generates session and subscription IDs. Stored object IDs are derived from the seed instead.</param>
    /// <param name="issuer">Signs certificates.</param>
    /// <param name="seed">The seed for all non-cryptographic random numbers.</param>
    /// <param name="loggers">The logger factory, or null to disable logging.</param>
    /// <exception cref="ArgumentException">A setting is missing or out of range.</exception>
    /// <exception cref="SwarmException">The network settings in the bootstrap data are invalid.</exception>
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
        _options = options;
        _hasPeers = options.HasPeers;
        Consensus = consensus;
        loggers ??= NullLoggerFactory.Instance;
        _faults = new ExtensionFaults(loggers.CreateLogger<SwarmManager>());
        _pluginRetries = new PluginRetries(_faults, () => Writer!.Wake());
        Mailbox store = options.StoreMailbox(mailboxes.CreateDedicated("store"));
        _clock = new ClockCheck(consensus, store.Time, mailboxes.CreateDedicated("clock-check"), loggers.CreateLogger<SwarmManager>());
        _parts.Add(_clock.Start, _clock.DisposeAsync);

        ManagerContext context = CreateContext(options, nodeId, store, mailboxes, ids, seed, loggers);
        Writer = context.Writer;
        Kinds = context.Admission.Kinds;
        _roles = new FeatureRoles(Kinds.Features);
        Writer.LeadershipChanged += (_, _) => _pluginRetries.Reset();
        ILogger logger = loggers.CreateLogger<SwarmManager>();
        Writer.LeadershipChanged += (_, _) => _mailbox.Post(() => WarnAboutMissingFeatures(logger));
        _dispatcher = CreateDispatcher(context);
        _group = new ManagerGroup(consensus, context, _roles.GetPolicy);
        _secondCluster = new SecondClusterWarning(Writer, mailboxes.Time, loggers.CreateLogger<SwarmManager>());

        BuiltInContext features = CreateFeatureContext(context);
        AddDispatcher(features);
        _networks = AddNetworks(features);
        AddFeatures(features);
        _stateCheck = AddStateCheck(features);
        AddLeaderComponents(features, bootstrap);
        _limiter = new CallLimiter(_roles.All, () => _group.HasLeader, _mailbox.Time);
        ServiceCatalog services = _limiter.AddTo(CollectServices(features));
        LocalServices = services;
        RemoteServices = _group.ToRemoteServices(services);
    }

    /// <summary>Gets new instances of the built-in features, in the order their rules and components run.</summary>
    internal static IReadOnlyList<ManagerFeature> DefaultFeatures =>
        [
            new ControlApiFeature(),
            new CertificateFeature(),
            new LogFeature(),
            new NodeRequestFeature(),
            new WatchFeature(),
            new VolumeFeature(),
            new LocalDataFeature(),
            new ProtectionFeature(),
            new BackupFeature(),
            new BatchJobFeature(),
            new RebalanceFeature(),
            new ScalingFeature(),
            new GatewayFeature(),
            new SharingFeature(),
            new BroadcastFeature(),
            new CustomResourceFeature(),
            new SandboxFeature(),
            new SnapshotFeature(),
        ];

    internal ReservedKinds Kinds { get; }

    internal static string Version =>
        typeof(SwarmManager).Assembly.GetCustomAttribute<AssemblyInformationalVersionAttribute>()?.InformationalVersion ?? "";

    /// <summary>Gets the writer through which all store changes are made.</summary>
    /// <remarks>
    /// Intended for use only by other Swarm packages, because it bypasses validation. Applications should use a controller or the client.
    /// </remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public StoreWriter Writer { get; }

    /// <summary>Gets this manager's replicated log.</summary>
    public ManagerConsensus Consensus { get; }

    /// <summary>Gets the membership API, which adds and removes managers while this one is the leader.</summary>
    internal ManagerMembership Membership => _group.Membership;

    /// <summary>Gets the cluster's managers and their status.</summary>
    public ManagerStatusList ManagerStatuses { get; } = new();

    /// <summary>
    /// Gets when this manager was left without a leader (for example, through quorum loss), or null if it has one. Without a leader,
    /// <see cref="StoreWriter.Committed"/> holds the last known state.
    /// </summary>
    public DateTimeOffset? NoLeaderSince => _group.NoLeaderSince;

    /// <summary>
    /// Gets a message that names the missing managers and explains how to restore quorum, or an empty string if quorum isn't lost.
    /// </summary>
    /// <remarks>Intended for use only by other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public string QuorumAdvice => _group.QuorumAdvice;

    /// <summary>
    /// Gets a description of the broken link if this manager can reach the leader only indirectly; otherwise, an empty string.
    /// </summary>
    /// <remarks>Intended for use only by other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public string DetourProblem => _group.DetourProblem;

    /// <summary>Gets whether this manager is catching up from the leader's snapshot.</summary>
    /// <remarks>Intended for use only by other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public bool IsInstallingSnapshot => _group.IsInstallingSnapshot;

    /// <summary>
    /// Gets a message explaining why this manager's state can't be trusted and how to fix it, or an empty string if the latest checks
    /// passed.
    /// </summary>
    /// <remarks>Intended for use only by other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public string StateProblem => _stateCheck.Problem;

    /// <summary>Gets a description of this manager's clock skew, or an empty string if its clock agrees with the other managers.</summary>
    /// <remarks>Intended for use only by other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public string ClockProblem => _clock.Problem;

    /// <summary>Gets one line for each extension that is failing on this manager, and one for missing features. Empty if all is well.</summary>
    public IReadOnlyList<string> ExtensionProblems =>
        [.. _faults.Problems, .. _features.Values.Select(static f => f.RecentFailure).OfType<string>(), .. FindMissingFeatures()];

    /// <summary>Gets whether a backup has been fully restored into this cluster.</summary>
    /// <remarks>Intended for use only by other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public bool IsRestored => Writer.Committed.IsRestored();

    /// <summary>Determines whether a manager would refuse to remove a network because a service or task uses it.</summary>
    /// <remarks>Intended for use only by other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public static bool IsNetworkInUse(IStoreReader state, string networkId) => NetworkUsers.FindUser(state, networkId) is not null;

    /// <summary>Gets the number of nodes that have a session open with this manager.</summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public int ConnectedNodes => _dispatcher.ConnectedNodes;

    /// <summary>Gets how many times this manager has marked a node DOWN for missed heartbeats, excluding announced shutdowns.</summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public long LostNodes => _dispatcher.LostNodes;

    /// <summary>Gets how many overdue nodes the leader has not yet marked DOWN, because many went missing together.</summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public int HeldNodes => _dispatcher.HeldNodes;

    /// <summary>Gets the number of nodes that have a network state stream open. Only the leader has any.</summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public int FollowingNodes => _networks.FollowingNodes;

    /// <summary>Gets the number of network changes sent to nodes since this manager started.</summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public long NetworkChangesSent => _networks.ChangesSent;

    /// <summary>Gets the gRPC services exposed to other nodes. Every method checks the caller's role.</summary>
    public IReadOnlyList<ServerServiceDefinition> RemoteServices { get; }

    /// <summary>Gets the gRPC services exposed to local callers, over the control socket or in-process.</summary>
    public IReadOnlyList<ServerServiceDefinition> LocalServices { get; }

    /// <summary>
    /// Checks whether a certificate is blocked because its node was removed or its client was revoked. Servers hosting this manager must
    /// reject such certificates.
    /// </summary>
    /// <param name="id">The node or client ID in the certificate.</param>
    /// <returns>True if the certificate is blocked.</returns>
    public bool IsBlacklisted(string id) =>
        Writer.Committed.All<Cluster>().FirstOrDefault()?.BlacklistedCertificates.ContainsKey(id) ?? false;

    /// <summary>Checks whether an ID belongs to a reserved worker. Assign it to <see cref="CallerRules.IsReservedWorker"/>.</summary>
    /// <param name="id">The node or client ID in the caller's certificate.</param>
    public bool IsReservedWorker(string id) => Writer.Committed.Get<Node>(id)?.IsReservedWorker() == true;

    /// <summary>
    /// Checks whether a certificate is the most recent one issued to a node or client. Servers hosting this manager accept it even if it
    /// chains to a previous root CA. A node's certificate is accepted even after it expires, so that the node can renew it after a long
    /// outage.
    /// </summary>
    /// <param name="id">The node or client ID in the certificate.</param>
    /// <param name="certificatePem">The PEM-encoded certificate.</param>
    /// <returns>True if it is the most recent certificate, unless it is an expired client certificate.</returns>
    public bool IsLatestCertificate(string id, ByteString certificatePem)
    {
        ArgumentNullException.ThrowIfNull(id);
        ArgumentNullException.ThrowIfNull(certificatePem);
        StoreView state = Writer.Committed;
        return KnownCertificates.Contains(_issuer, state.Get<Node>(id), certificatePem)
            || ClientRecords.IsIssued(state, id, certificatePem, _mailbox.Time.GetUtcNow());
    }

    /// <summary>
    /// Gets the role that servers use to authorize a worker's calls to the client API, as configured by the
    /// <c>swarm.ext.v1.worker-clients</c> cluster setting. By default, this manager's peers have full client access, and workers allowed to
    /// run a gateway have read-only access. Reserved workers never have access.
    /// </summary>
    /// <param name="nodeId">The worker's node ID.</param>
    /// <returns>The role, or <see cref="CallerRole.None"/> if the worker may not call the client API.</returns>
    /// <exception cref="SwarmException">
    /// <see cref="SwarmErrorCode.Unavailable"/>: the manager is starting, or has not replicated the node yet.
    /// </exception>
    public CallerRole GetWorkerClientRole(string nodeId)
    {
        // Until it finds a leader, the manager may still be replaying stale settings. Wrongly denying access would terminate watches on
        // workers.
        _hasKnownLeader = _hasKnownLeader || _group.HasLeader;
        if (!_hasKnownLeader || Writer.Committed.All<Cluster>().FirstOrDefault() is not { } cluster)
        {
            throw new SwarmException(SwarmErrorCode.Unavailable, "this manager is starting. Try again in a moment, or use another manager");
        }

        Node? node = Writer.Committed.Get<Node>(nodeId);
        if (node is null && !Writer.IsLeading)
        {
            throw new SwarmException(SwarmErrorCode.Unavailable, $"this manager does not know node {nodeId} yet. Try again in a moment");
        }

        if (node?.IsReservedWorker() == true)
        {
            return CallerRole.None;
        }

        // Any peer can be promoted to manager at any time, so client access is not a privilege escalation.
        return cluster.GetWorkerClients() switch
        {
            WorkerClients.Full => CallerRole.Client,
            WorkerClients.ReadOnly => CallerRole.ReadOnlyClient,
            "" when _hasPeers && node?.IsPeer() == true => CallerRole.Client,
            _ => GatewayLabels.IsAllowedOn(node) ? CallerRole.ReadOnlyClient : CallerRole.None,
        };
    }

    /// <summary>
    /// Starts the manager and waits until the cluster state is available. A joining manager also waits until it becomes a voting member, so
    /// once this completes on three managers, the cluster can tolerate losing one.
    /// </summary>
    /// <param name="cancellationToken">Cancels the wait. Startup continues in the background.</param>
    /// <returns>A task that completes when the manager is ready to serve calls.</returns>
    /// <exception cref="InvalidOperationException">The manager has already been started.</exception>
    public async Task StartAsync(CancellationToken cancellationToken = default)
    {
        if (_started)
        {
            throw new InvalidOperationException("The manager has already been started. Create a new SwarmManager to start again.");
        }

        _started = true;
        _parts.Start();
        _health.SetCheck(HealthService.Raft, () => _group.IsOperational);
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
    /// Gets a snapshot of the cluster state that includes every change acknowledged by any manager before the call. Nothing is copied, so
    /// it is suitable for frequent reads.
    /// </summary>
    /// <param name="cancellationToken">Cancels the wait for the other managers.</param>
    /// <returns>The cluster state. It includes secrets and private keys, so be careful what you expose.</returns>
    /// <exception cref="SwarmException">
    /// <see cref="SwarmErrorCode.NotLeader"/>: the cluster has no leader. <see cref="SwarmErrorCode.Unavailable"/>: this manager is
    /// stopping, or too many reads are pending.
    /// </exception>
    public Task<StoreView> ReadAsync(CancellationToken cancellationToken = default) => _group.ReadAsync(cancellationToken);

    /// <inheritdoc cref="ManagerGroup.WaitAndReadAsync"/>
    internal Task<StoreView> WaitAndReadAsync(CancellationToken cancellationToken) => _group.WaitAndReadAsync(cancellationToken);

    /// <summary>Adds a manager to the Raft group or updates its address. Succeeds only on the leader.</summary>
    /// <remarks>Intended for use only by other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public Task AddMemberAsync(string nodeId, string address) => Membership.AddAsync(nodeId, address);

    /// <summary>Hands leadership to another voter, and returns whether one took over.</summary>
    /// <remarks>Intended for use only by other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public Task<bool> TransferLeadershipAsync() => Membership.TransferLeadershipAsync();

    /// <summary>Warns if a call from another cluster's node suggests that this node created a second cluster.</summary>
    /// <remarks>Intended for use only by other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public void OnUntrustedNodeCalled(string address) => _secondCluster.OnUntrustedNodeCalled(address);

    /// <summary>Lets tunnels finish for a moment, and aborts the streams between clients and tasks so that they don't delay shutdown.</summary>
    /// <remarks>Intended for use only by other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public Task CloseTaskStreamsAsync() => FindFeature<NodeRequestFeature>()?.Streams?.CloseAsync() ?? Task.CompletedTask;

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

    /// <summary>Gets the feature of the specified type, or null if this manager doesn't have one.</summary>
    public T? FindFeature<T>()
        where T : ManagerFeature => Kinds.Features.OfType<T>().FirstOrDefault();

    /// <summary>Runs each feature's <see cref="FeatureBuilder.FindProblems"/> on the committed state.</summary>
    public IReadOnlyList<(string Kind, string Subject)> FindFeatureProblems() =>
        [.. Kinds.Features.SelectMany(feature => feature.FindProblems(Writer.Committed, ManagerStatuses.Members))];

    /// <summary>Gets who may call a method, including the methods of features. Assign it to <see cref="CallerRules.Roles"/>.</summary>
    /// <param name="method">The full name: <c>/package.Service/Method</c>.</param>
    public AllowedCallers GetAllowedCallers(string method) => _roles.Of(method);

    /// <summary>Returns the error if a remote caller has too many calls waiting, so that a server can reject the next one unread.</summary>
    /// <remarks>Intended for use only by other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public SwarmException? RejectIfOverloaded(string callerId, string method) => _limiter.RejectIfFull(callerId, method);

    /// <inheritdoc cref="CallerRules.HasNewerCertificate"/>
    /// <remarks>Intended for use only by other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public bool HasNewerCertificate(PeerIdentity peer) =>
        !Writer.IsLeading
        && KnownCertificates.IsNewer(_issuer, Writer.Committed.Get<Node>(peer.Subject?.CommonName ?? ""), peer, _mailbox.Time.GetUtcNow());

    /// <summary>Validates the placement plugins and returns the names of the built-in controllers.</summary>
    /// <exception cref="ArgumentException">A placement plugin has an invalid name or weight.</exception>
    /// <remarks>Intended for use only by other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public static IEnumerable<string> GetControllerNames(IReadOnlyList<IPlacementPlugin> plugins)
    {
        Func<IController>[] controllers = GetControllers(
            new SwarmManagerOptions { PlacementPlugins = [.. plugins] },
            new OrchestrationOptions { Admission = new ServiceAdmission(DefaultFeatures, new ManagerStatusList()) }
        );
        return controllers.Select(static create => create().Name).Append(SuspectReplicas.ControllerName);
    }

    // Returns the built-in controller factories in execution order.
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
            manager.CreateDedicatedMailbox("dispatcher"),
            manager.NodeId,
            manager.Options.AdvertiseAddress,
            manager.Ids,
            manager.Random.NextUInt64(),
            manager.CreateLogger<DispatcherService>(),
            manager.CreateMailbox("dispatcher-probe")
        );

    private static void AddLeaderComponents(BuiltInContext manager, ClusterBootstrap? bootstrap)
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

        ILogger restartLogger = manager.CreateLogger<RestartLog>();
        manager.AddReactor(manager.CreateMailbox("restart-log"), () => new RestartLog(restartLogger));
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
        Mailbox mailbox = manager.CreateMailbox("scaled-services");
        ILogger logger = manager.CreateLogger<ScaledServicesFeed>();
        return new BuiltInContext(manager)
        {
            Group = _group,
            Roles = _roles,
            Reauthorize = new ClientCheck(this).Check,
            Placement = new PlacementOptions { OnPluginError = _pluginRetries.OnError }.WithPlugins(manager.Options.PlacementPlugins),
            Nodes = new NodeSwitchboard(
                () => manager.Statuses.Members.Where(m => m.NodeId != manager.NodeId && m.Addr.Length > 0).Select(static m => m.Addr),
                _group.Connector,
                manager.CreateMailbox("task-streams")
            ),
            ScaledServices = new ScaledServicesFeed(Writer, mailbox, logger),
        };
    }

    // The contexts need the writer, so they are created later, but before the first term starts.
    private IEnumerable<Func<IController>> GetFeatureControllers(ManagerFeature feature) =>
        Enumerable
            .Range(0, feature.Declared.Controllers.Count)
            .Select(Func<IController> (i) => () => _features[feature.Name].CreateController(i));

    private IEnumerable<string> FindMissingFeatures()
    {
        StoreView state = Writer.Committed;
        if (Kinds.DescribeMissing(state) is { Length: > 0 } missing)
        {
            yield return $"this manager is missing {missing}, which the cluster uses. "
                + "Register it on every manager, with its package's Add method or AddManagerFeature";
        }

        IEnumerable<string> plugins = state.All<Volume>().Select(static volume => volume.Spec?.Driver?.Name ?? "").Distinct();
        string[] absent = [.. plugins.Where(name => _options.FindVolumePlugin(name) is null).Order(StringComparer.Ordinal)];
        if (absent.Length > 0)
        {
            string names = UntrustedText.Sanitize(string.Join("' or '", absent.Take(5)));
            yield return $"this manager has no volume plugin '{names}', which the cluster's volumes use. Add it to every manager with "
                + "--volume-plugin (in C#: AddVolumePlugin). If a volume's driver is misspelled, remove that volume";
        }

        if (_options.OrderCertificate is null && GatewayFeature.HasAutomaticCertificates(state))
        {
            yield return "this manager can't renew the cluster's HTTPS certificates. Call AddAutomaticHttps() on every manager";
        }
    }

    // Only the leader runs a feature's controllers, so this is when the lack starts to matter.
    private void WarnAboutMissingFeatures(ILogger logger)
    {
        if (Writer.IsLeading)
        {
            foreach (string problem in FindMissingFeatures())
            {
                ManagerLog.FeatureMissing(logger, problem);
            }
        }
    }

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
        manager.PerManagerServices.Add(_dispatcher.UseGroup(_group));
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
        manager.PerManagerServices.Add("swarm.ext.v1.StateHashes", () => Ext.StateHashes.BindService(check));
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
        manager.Parts.Add(manager.ScaledServices);
        manager.PerManagerServices.Add("swarm.ext.v1.ClusterAddresses", () =>
            Ext.ClusterAddresses.BindService(new ClusterAddressesService(Writer))
        );
        manager.LeaderServices.Add("swarm.ext.v1.Networks", networks.Bind);
        manager.LeaderServices.Add("swarm.ext.v1.NodeStream", () =>
            Ext.NodeStream.BindService(new NodeStreamService(manager.ScaledServices, networks, mailbox))
        );
        manager.LeaderServices.Add("docker.swarmkit.v1.ResourceAllocator", () =>
            ResourceAllocator.BindService(new ResourceAllocatorService(Writer, SwarmManagerOptions.MaxNetworkAttachments))
        );
        return networks;
    }

    private ServiceCatalog CollectServices(BuiltInContext manager)
    {
        string[] capabilities =
        [
            NodeProcesses.DepartureFeature,
            .. manager.Admission.Features.SelectMany(static feature => feature.Capabilities).Order(StringComparer.Ordinal),
            NetworksService.Feature,
            RaftTransport.LinkFeature,
        ];
        manager.PerManagerServices.Add("docker.swarmkit.v1.Health", () => Api.Health.BindService(_health));
        manager.PerManagerServices.Add("swarm.ext.v1.Peer", () =>
            Ext.Peer.BindService(new PeerService(Version, capabilities) { NodeId = manager.NodeId, Time = manager.Time })
        );
        if (manager.Options.ForceNewCluster is { } forceNewCluster)
        {
            manager.PerManagerServices.Add(Ext.Recovery.BindService(new RecoveryService(manager, _group, forceNewCluster)));
        }

        var sandboxClients = new SandboxClientFilter(Writer);
        return ServiceCatalog.Combine(
            _group.ForwardToLeader(SecuredServices.Create(this, manager.LeaderServices, sandboxClients)),
            SecuredServices.Create(this, manager.PerManagerServices, sandboxClients)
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
