// SPDX-License-Identifier: Apache-2.0
using System.Net;
using Grpc.Core;
using Microsoft.Extensions.Logging;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Hosting.Internal;
using Swarm.Manager;
using Swarm.Manager.Internal;
using Swarm.Raft;
using Swarm.Rpc;

namespace Swarm.Hosting;

/// <summary>Starts and stops the local manager and relays its events. Use only on the node's mailbox.</summary>
/// <param name="context">The node context.</param>
/// <param name="keys">The log encryption keys.</param>
/// <param name="address">The addresses of this manager.</param>
/// <param name="managers">The other managers.</param>
/// <param name="taskStarts">Measures task startup latency.</param>
/// <param name="accepted">Called on the node's mailbox when the other managers accept this one.</param>
/// <param name="foundLeader">Called on the node's mailbox when the running manager finds a leader after having none.</param>
/// <param name="logFailed">Called on the node's mailbox when the running manager's log fails.</param>
/// <param name="removed">
/// Called on the node's mailbox when the other managers remove this one. The argument is true if they also removed the node.
/// </param>
/// <param name="foundCopy">Called on the node's mailbox when this manager is already running on another machine.</param>
internal sealed class ManagerRunner(
    NodeContext context,
    NodeKeys keys,
    ManagerAddress address,
    KnownManagers managers,
    TaskStarts taskStarts,
    Action accepted,
    Action foundLeader,
    Action<Exception> logFailed,
    Action<bool> removed,
    Action foundCopy
)
{
    /// <summary>The name of the manager's listen address setting.</summary>
    public const string RemoteAddressSetting = "--listen-remote-api (in C#: SwarmNodeOptions.Addresses.Listen)";

    private const string Repairing =
        "this manager's log was corrupt. It will not vote until the log has been replicated to it again, "
        + "which requires a quorum of the other managers";

    private const ulong FirstManagerStream = 1000;

    // Kept short in case the successor has just gone down. The other managers then hold a normal election.
    private static readonly TimeSpan TransferTimeout = TimeSpan.FromSeconds(2);

    private readonly ManagerLogStore _logs = new(context, keys, address, managers);
    private StartedManager? _part;
    private volatile StartedManager? _running;
    private ulong _starts;

    // Whether the previous manager instance had seen its demotion when it stopped.
    private bool _wasDemoted;

    /// <summary>Gets the local manager, or null if it is not running. Thread-safe.</summary>
    public SwarmManager? Manager => _running?.Manager;

    /// <summary>Gets the replicated log of the running or starting manager, or null if there is none.</summary>
    public ManagerConsensus? Consensus => _part?.Consensus;

    /// <summary>Gets the invoker for the local manager's control API, or null if it is not running. Thread-safe.</summary>
    public CallInvoker? ControlApi => _running?.Local.Invoker;

    /// <summary>Gets whether the local manager can forward calls to the leader.</summary>
    public bool HasLeader =>
        _running is { Stopping.IsCancellationRequested: false } part
        && part.Manager.ManagerStatuses.Members.Any(static m => m.IsLeader)
        && !IsDemoted;

    /// <summary>
    /// Gets whether the local manager is being demoted and other managers are known. The leader starts rejecting its forwarded calls a few
    /// seconds before it learns of its removal. Thread-safe.
    /// </summary>
    public bool IsDemoted =>
        _running?.Manager is { Writer.IsLeading: false } manager
        && manager.Writer.Committed.Get<Node>(context.Credentials.Current?.NodeId ?? "")?.Spec?.DesiredRole == NodeRole.Worker
        && managers.Others.Count > 0;

    /// <summary>Gets whether this node's desired role is still manager according to the local log.</summary>
    public bool IsManagerInLocalLog =>
        _running?.Manager.Writer.Committed.Get<Node>(context.Current.NodeId)?.Spec?.DesiredRole == NodeRole.Manager;

    private SwarmNodeDependencies Dependencies => context.Dependencies;

    /// <summary>Connects to the local manager without networking or TLS, or returns null if it is not running. Thread-safe.</summary>
    /// <param name="isCritical">
    /// True to run calls on dedicated threads instead of the thread pool. Application code must not await them.
    /// </param>
    public IRpcConnection? ConnectInProcess(bool isCritical) => _running?.Local.Connect(isCritical);

    /// <summary>Starts the local manager and waits until it has the cluster state.</summary>
    /// <param name="bootstrap">The bootstrap data if this node created the cluster; otherwise, null.</param>
    /// <param name="isNewCluster">True if this start creates the cluster.</param>
    /// <param name="stopping">Canceled when the node stops.</param>
    /// <param name="cancellationToken">Cancels the start.</param>
    /// <exception cref="SwarmException">The manager failed to start and has been cleaned up.</exception>
    /// <exception cref="OperationCanceledException">Startup was canceled, or the other managers removed this one.</exception>
    public async Task StartAsync(
        ClusterBootstrap? bootstrap,
        bool isNewCluster,
        CancellationToken stopping,
        CancellationToken cancellationToken
    )
    {
        address.Select();
        Dependencies.Manager.AdvertiseAddress = address.Advertised;
        Dependencies.Manager.Managers = context.Options.DesiredManagers;
        Dependencies.Manager.HasPeers = context.Membership.TrustsWorkers;
        ManagerDisk disk = isNewCluster ? _logs.Create() : await OpenLogAsync(stopping, cancellationToken);
        if (disk.Initial.HardState.IsRepairing)
        {
            context.Change(static state => state with { ManagerProblem = Repairing });
            context.ReportWait(Repairing);
        }

        StartedManager part = Create(bootstrap, disk, stopping);
        _part = part;
        context.Quiescence.Attach(part.Manager.Writer, context.Current.NodeId);
        bool isSaving = false;
        try
        {
            if (await IsRunningElsewhereAsync(part, cancellationToken))
            {
                foundCopy();
                throw new OperationCanceledException(NodeProcesses.CloneMessage);
            }

            part.Server = await ServeAsync(part.Manager, cancellationToken);
            if (isNewCluster)
            {
                isSaving = true;
                SaveNewCluster(bootstrap!);
            }

            part.Announcer.Check();
            await BeginAsync(part, cancellationToken);
            address.SavePort();
        }
        catch (Exception e)
        {
            await StopAsync();
            if (isNewCluster && !(isSaving && e is OperationCanceledException))
            {
                // Delete a new cluster that failed to start. One that was saved and then canceled is kept, because other nodes may already
                // have its token.
                Dependencies.ManagerState.Remove();
                if (isSaving)
                {
                    Dependencies.Identity.Clear();
                }
            }

            throw;
        }

        _running = part;
        part.Telemetry = taskStarts.FollowAsync(part.Manager, Dependencies.Mailboxes.Create("telemetry"), part.Stopping);
        part.Introducer = WorkerIntroducer.Start(context, address, part.Manager);
        part.PeerChecks = context.Membership.WatchOtherClustersAsync(part.Manager, part.Stopping);
    }

    /// <summary>Transfers leadership if this manager is the leader, so that nobody has to wait for an election after it stops.</summary>
    public async Task TransferLeadershipAsync()
    {
        if (
            _running is not { } running
            || running.Stopping.IsCancellationRequested
            || running.Manager is not { } leader
            || !leader.Writer.IsLeading
        )
        {
            return;
        }

        try
        {
            await TransferAsync().WaitAsync(TransferTimeout, context.Time);
        }
        catch (Exception e) when (e is SwarmException or TimeoutException)
        {
            // Either leadership has already moved, or this manager stops while still the leader.
        }

        // This wrapper completes on the node's mailbox. Calling WaitAsync directly on another mailbox's task would continue on the thread
        // pool.
        async Task TransferAsync() => await leader.TransferLeadershipAsync();
    }

    /// <summary>Stops the local manager. The agent and certificate renewal fail over to the other managers.</summary>
    public async Task StopAsync()
    {
        if (_part is not { } part)
        {
            return;
        }

        _wasDemoted =
            part.Consensus.Members.IsRemoved(part.Consensus.RaftId)
            || part.Manager.Writer.Committed.Get<Node>(context.Current.NodeId)?.Spec?.DesiredRole == NodeRole.Worker;
        if (part.Failure is RaftStateException problem)
        {
            Dependencies.ManagerState.SaveProblem(problem);
        }

        context.Quiescence.Detach();
        _part = null;
        _running = null;
        address.Forget();
        IReadOnlyList<string> others = part.GetOthers(context.Current.NodeId);
        if (others.Count > 0)
        {
            // The local manager's member list is the most up to date.
            managers.Add(others);
        }

        await part.DisposeAsync();
    }

    /// <summary>
    /// Returns why a former manager must keep its log, or null if the log's Raft group committed the demotion. A worker certificate is not
    /// proof: it may come from a manager that forced a new cluster and lacks acknowledged writes.
    /// </summary>
    public async Task<string?> FindReasonToKeepLogAsync()
    {
        bool wasDemoted = _wasDemoted;
        string? contradiction = Dependencies.ManagerState.FindLogConflict();
        _wasDemoted = false;
        if (wasDemoted || contradiction is not null)
        {
            return contradiction;
        }

        bool isRemoved = false;
        if (Dependencies.ManagerState.FindRaftIdInMultiManagerCluster(context.Current.NodeId) is > 0 and var raftId)
        {
            var probe = new ManagerProbe(context.CreateConnector(), context.Time);
            Task<bool>[] calls = [.. managers.Others.Select(at => probe.IsRemovedByQuorumAsync(raftId, at))];
            foreach (Task<bool> call in calls)
            {
                isRemoved |= await call;
            }
        }

        return isRemoved ? null : "its removal has not been confirmed by a quorum of managers";
    }

    private static async Task BeginAsync(StartedManager part, CancellationToken cancellationToken)
    {
        using var linked = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, part.Stopping);
        try
        {
            await part.Manager.StartAsync(linked.Token);
            linked.Token.ThrowIfCancellationRequested();
        }
        catch (OperationCanceledException) when (part.Failure is { } reason && !cancellationToken.IsCancellationRequested)
        {
            throw new SwarmException(SwarmErrorCode.Unavailable, $"the manager's log failed: {reason.Message}", reason);
        }
    }

    // Two members with the same ID could vote twice in a term, so a manager with a new address first probes the old one for a duplicate.
    private async Task<bool> IsRunningElsewhereAsync(StartedManager part, CancellationToken cancellationToken)
    {
        string nodeId = context.Current.NodeId;
        if (part.Consensus.Members.FindByNode(nodeId)?.Addr is not { Length: > 0 } former || address.IsLocalManager(former))
        {
            return false;
        }

        // Probe all known addresses, since the original may also have moved before its log was copied.
        IEnumerable<string> addresses = (await managers.FindAsync(isRequired: false, cancellationToken)).Prepend(former).Distinct();
        var probe = new ManagerProbe(context.CreateConnector(), context.Time);
        Task<bool>[] calls = [.. addresses.Select(at => probe.RespondsAsync(nodeId, at, cancellationToken))];
        bool responds = false;
        foreach (Task<bool> call in calls)
        {
            responds |= await call;
        }

        return responds;
    }

    private Task<ManagerDisk> OpenLogAsync(CancellationToken stopping, CancellationToken cancellationToken) =>
        _logs.OpenAsync(accepted, isNewlyLocked: () => keys.Reprotect(isNewlyLocked: true, stopping), cancellationToken);

    private void SaveNewCluster(ClusterBootstrap bootstrap)
    {
        Dependencies.Identity.SaveRoot(new CertificateKeyPair(bootstrap.Ca.CertificatePem, bootstrap.Ca.KeyPem));
        Dependencies.Identity.Save(bootstrap.Node);
    }

    private Task<IAsyncDisposable> ServeAsync(SwarmManager manager, CancellationToken cancellationToken)
    {
        IReadOnlyList<ServerServiceDefinition> forPeers = context.Membership.CreateServices(manager, () => IsDemoted);
        IReadOnlyList<ServerServiceDefinition> remote = TemporaryStateGuard.AddTo(manager.RemoteServices, manager, context);
        var options = new RpcServerOptions
        {
            RemoteAddress = address.Listen,
            RemoteAddressSetting = RemoteAddressSetting,

            // A standalone, loopback-only node rarely receives a connection.
            StartsOnDemand =
                !context.Membership.ExpectsOthers
                && manager.Consensus.Members.All.Count == 1
                && IPAddress.IsLoopback(RpcAddress.ParseListen(address.Listen).Address),
            StartFailed = error => context.Mailbox.Observe(Task.FromException(error)),

            // Copying the list binds every method, which a host without peers can avoid.
            RemoteServices = forPeers.Count == 0 ? remote : [.. remote, .. forPeers],
            ControlSocketPath = context.ControlSocket is { Length: > 0 } socket ? socket : null,
            ControlSocketPathSetting = "--listen-control-api (in C#: SwarmNodeOptions.Addresses.ControlSocket)",
            LocalServices = TemporaryStateGuard.AddTo(manager.LocalServices, manager, context),
            Roles = manager.GetAllowedCallers,
            CriticalFeatureMethods = context.CriticalFeatureMethods,
            RejectIfOverloaded = manager.RejectIfOverloaded,
            IsBlacklisted = manager.IsBlacklisted,
            IsWorker = id => manager.Writer.Committed.Get<Node>(id)?.Role == NodeRole.Worker,
            IsReservedWorker = manager.IsReservedWorker,
            GetAddressRole = new KnownAddresses(manager, context.Time).GetRole,
            HasNewerCertificate = manager.HasNewerCertificate,
            IsLatestCertificate = manager.IsLatestCertificate,
            WorkerClientRole = manager.GetWorkerClientRole,
            UntrustedNodeCalled = manager.OnUntrustedNodeCalled,
            Time = context.Time,
            Mailboxes = Dependencies.Mailboxes,
        };
        return Dependencies.Transport.ServeAsync(options, context.Credentials, cancellationToken);
    }

    private StartedManager Create(ClusterBootstrap? bootstrap, ManagerDisk disk, CancellationToken stopping)
    {
        // Use a fresh random stream, because request IDs must not repeat if this node becomes a manager again.
        var random = new SeededRandom(Dependencies.Seed, FirstManagerStream + _starts++);
        ManagerConsensus consensus = CreateConsensus(disk, random.NextUInt64(), stopping);
        var manager = new SwarmManager(
            Dependencies.Manager,
            consensus,
            context.Current.NodeId,
            bootstrap,
            Dependencies.Mailboxes,
            Dependencies.Ids,
            Dependencies.Issuer,
            random.NextUInt64(),
            Dependencies.Loggers
        );
        var local = new LocalControl(
            TemporaryStateGuard.AddTo(manager.LocalServices, manager, context),
            context.Credentials,
            Dependencies.Mailboxes
        );
        var part = new StartedManager(manager, consensus, local, new AddressAnnouncer(context, address, manager, consensus));
        consensus.Members.Removed += (_, _) => Post(part, OnMemberRemoved);
        consensus.Members.Changed += (_, _) => Post(part, OnMembersChanged);
        consensus.OnFailure(() => Post(part, OnLogFailed));
        manager.ManagerStatuses.Changed += (_, _) => Post(part, OnStatusesChanged);
        return part;
    }

    private ManagerConsensus CreateConsensus(ManagerDisk disk, ulong seed, CancellationToken stopping)
    {
        var connector = new LocalRedirectConnector(context.CreateCriticalConnector(), address);
        return new ManagerConsensus(Dependencies.Consensus, disk, connector, Dependencies.Mailboxes, seed, Dependencies.Loggers)
        {
            UnlockKeyChanged = isNewlyLocked => context.Mailbox.Post(() => keys.Reprotect(isNewlyLocked, stopping)),
            FindManagers = cancel => context.Mailbox.RunAsync(() => managers.FindAsync(isRequired: false, cancel)),
        };
    }

    private void OnMembersChanged(StartedManager part)
    {
        if (part.Consensus.Members.IsRemoved(part.Consensus.RaftId))
        {
            OnMemberRemoved(part);
        }
        else
        {
            part.Announcer.Check();
        }
    }

    private void OnStatusesChanged(StartedManager part)
    {
        bool hadLeader = part.HadLeader;
        part.HadLeader = HasLeader;
        if (part.HadLeader && !hadLeader)
        {
            foundLeader();
        }
    }

    // If the manager is still starting, StartAsync fails and reports the error instead.
    private void OnLogFailed(StartedManager part)
    {
        Exception reason = part.Consensus.Failure!;
        bool isRunning = _running == part;
        part.RequestStop(reason);
        if (isRunning)
        {
            logFailed(reason);
        }
    }

    private void OnMemberRemoved(StartedManager part)
    {
        if (!part.Stopping.IsCancellationRequested)
        {
            part.RequestStop(null);
            removed(part.Consensus.Members.IsNodeRemoved);
        }
    }

    // Drop events that arrive after the manager has stopped.
    private void Post(StartedManager part, Action<StartedManager> work) =>
        context.Mailbox.Post(() =>
        {
            if (_part == part)
            {
                work(part);
            }
        });
}

/// <summary>Holds a started manager and its related components, and shuts them down in order. Use only on the node's mailbox.</summary>
internal sealed class StartedManager(SwarmManager manager, ManagerConsensus consensus, LocalControl local, AddressAnnouncer announcer)
    : IAsyncDisposable
{
    private readonly CancellationTokenSource _stopping = new();

    public SwarmManager Manager => manager;

    public LocalControl Local => local;

    public ManagerConsensus Consensus => consensus;

    /// <summary>Gets or sets the server that other nodes connect to, or null until it is started.</summary>
    public IAsyncDisposable? Server { get; set; }

    /// <summary>Gets or sets whether there was a leader at the last manager status change.</summary>
    public bool HadLeader { get; set; }

    /// <summary>Gets the announcer that reports this manager's address changes.</summary>
    public AddressAnnouncer Announcer => announcer;

    /// <summary>Gets or sets the proxy that introduces Docker Engines to each other, or null if none is needed.</summary>
    public WorkerIntroducer? Introducer { get; set; }

    /// <summary>Gets or sets the task that watches the peers for other clusters until <see cref="Stopping"/> is canceled.</summary>
    public Task PeerChecks { get; set; } = Task.CompletedTask;

    /// <summary>Gets or sets the loop that measures task startup latency until <see cref="Stopping"/> is canceled.</summary>
    public Task Telemetry { get; set; } = Task.CompletedTask;

    /// <summary>Gets a token that is canceled when the manager must stop for any reason.</summary>
    public CancellationToken Stopping => _stopping.Token;

    /// <summary>Gets the log failure, or null if there was none. Removal from the Raft group is not a failure.</summary>
    public Exception? Failure { get; private set; }

    /// <summary>Gets the other managers' addresses from the local log.</summary>
    public IReadOnlyList<string> GetOthers(string nodeId)
    {
        RaftMemberTable members = consensus.Members;
        return [.. members.All.Where(m => m.NodeId != nodeId && m.Addr.Length > 0).Select(members.GetAddress)];
    }

    /// <summary>Signals the manager to stop and cancels everything waiting on it.</summary>
    public void RequestStop(Exception? failure)
    {
        Failure ??= failure;
        _stopping.Cancel();
    }

    public async ValueTask DisposeAsync()
    {
        // Always dispose the manager and its log, even if another component fails to stop.
        _stopping.Cancel();
        try
        {
            await announcer.DisposeAsync();
            await PeerChecks;
            await Telemetry;
            if (Introducer is { } introducer)
            {
                await introducer.DisposeAsync();
            }

            await manager.CloseTaskStreamsAsync();
            await local.DisposeAsync();
            if (Server is { } server)
            {
                await server.DisposeAsync();
            }
        }
        finally
        {
            try
            {
                await manager.DisposeAsync();
            }
            finally
            {
                await consensus.DisposeAsync();
                _stopping.Dispose();
            }
        }
    }
}
