// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Hosting.Life;
using Swarm.Manager;
using Swarm.Raft;
using Swarm.Rpc;
using Swarm.Security;

namespace Swarm.Hosting;

/// <summary>Starts and stops the manager part of a node, and reports its events. Used only in the node's mailbox.</summary>
/// <param name="context">The shared objects of the node.</param>
/// <param name="keys">The keys of the log.</param>
/// <param name="address">The addresses of this manager.</param>
/// <param name="managers">The other managers.</param>
/// <param name="telemetry">Measures the work of the manager part.</param>
/// <param name="report">Receives events of the manager part, in the node's mailbox.</param>
internal sealed class ManagerRunner(
    NodeContext context,
    NodeKeys keys,
    ManagerAddress address,
    KnownManagers managers,
    NodeTelemetry telemetry,
    Action<NodeLifeInput> report)
{
    /// <summary>The name of the setting for the address on which a manager listens.</summary>
    public const string RemoteAddressSetting = "--listen-remote-api (in C#: SwarmNodeOptions.Listen)";

    private const ulong FirstManagerStream = 1000;
    private readonly ManagerLogStore _logs = new(context, keys, address, managers);
    private ManagerPart? _part;
    private volatile ManagerPart? _running;
    private ulong _starts;

    /// <summary>Gets the manager part. Null if it is not running. Thread-safe.</summary>
    public SwarmManager? Manager => _running?.Manager;

    /// <summary>Gets the replicated log of the manager part, also while the manager part is starting. Null if there is none.</summary>
    public ManagerConsensus? Consensus => _part?.Consensus;

    /// <summary>Gets the call invoker for the control API of the manager part. Null if it is not running. Thread-safe.</summary>
    public CallInvoker? ControlApi => _running?.Local.Invoker;

    /// <summary>Gets whether the manager part can forward calls to the leader.</summary>
    public bool HasLeader => _running is { Stopping.IsCancellationRequested: false } part
        && part.Manager.ManagerStatuses.Members.Any(static m => m.IsLeader);

    private SwarmNodeDependencies Dependencies => context.Dependencies;

    /// <summary>Starts the manager part, and waits until it has the cluster state.</summary>
    /// <param name="bootstrap">The data of the cluster if this node created it. Null on other managers.</param>
    /// <param name="isNewCluster">True if this start creates the cluster.</param>
    /// <param name="stopping">Cancelled when the node stops.</param>
    /// <param name="cancellationToken">Cancels the start.</param>
    /// <exception cref="SwarmException">The manager part cannot start. Nothing of it is left.</exception>
    /// <exception cref="OperationCanceledException">The start was cancelled, or the managers removed this manager.</exception>
    public async Task StartAsync(
        ClusterBootstrap? bootstrap, bool isNewCluster, CancellationToken stopping, CancellationToken cancellationToken)
    {
        address.Select();
        Dependencies.Manager.AdvertiseAddress = address.Advertised;
        ManagerPart part = Dependencies.ManagerState is null ? CreateInMemory(bootstrap!)
            : CreateReplicated(bootstrap, isNewCluster ? _logs.Create() : await OpenLogAsync(stopping, cancellationToken), stopping);
        _part = part;
        bool isSaving = false;
        try
        {
            part.Server = await ServeAsync(part.Manager, cancellationToken);
            if (isNewCluster || Dependencies.ManagerState is null)
            {
                isSaving = true;
                await SaveNewClusterAsync(bootstrap!, cancellationToken);
            }

            part.Announcer?.Check();
            await BeginAsync(part, cancellationToken);
            address.SavePort();
        }
        catch (Exception e)
        {
            await StopAsync();
            if (isNewCluster && !(isSaving && e is OperationCanceledException))
            {
                // Nothing must remain of a cluster that could not start. After a cancellation, other nodes may already know its token.
                Dependencies.ManagerState?.Remove();
                if (isSaving)
                {
                    Dependencies.Identity.Clear();
                }
            }

            throw;
        }

        _running = part;
        part.Telemetry = telemetry.TaskStarts.FollowAsync(part.Manager, Dependencies.Mailboxes.Create("telemetry"), part.Stopping);
        part.Introducer = WorkerIntroducer.Start(context, address, part.Manager);
        part.Publishing = context.IsDeclared && Dependencies.TokenPublisher is { } publisher
            ? new JoinPublishing(part.Manager, publisher, Dependencies.Mailboxes.Time, context.Logger).RunAsync(part.Stopping)
            : Task.CompletedTask;
    }

    /// <summary>Stops the manager part. The agent and the certificate renewal continue with the other managers.</summary>
    public async Task StopAsync()
    {
        if (_part is not { } part)
        {
            return;
        }

        (_part, _running) = (null, null);
        address.Forget();
        IReadOnlyList<string> others = part.GetOthers(context.Current.NodeId);
        if (others.Count > 0)
        {
            // This manager had the newest list of the managers.
            managers.Add(others);
        }

        await part.DisposeAsync();
    }

    private static async Task BeginAsync(ManagerPart part, CancellationToken cancellationToken)
    {
        using var linked = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, part.Stopping);
        try
        {
            await part.Manager.StartAsync(linked.Token);
            linked.Token.ThrowIfCancellationRequested();
        }
        catch (OperationCanceledException) when (part.Failure is { } reason && !cancellationToken.IsCancellationRequested)
        {
            throw new SwarmException(SwarmErrorCode.Unavailable, $"the log of the manager failed: {reason.Message}", reason);
        }
    }

    private Task<ManagerDisk> OpenLogAsync(CancellationToken stopping, CancellationToken cancellationToken) => _logs.OpenAsync(
        accepted: () => report(new NodeLifeInput.ManagerAccepted()),
        isNewlyLocked: () => keys.Reprotect(isNewlyLocked: true, stopping),
        cancellationToken);

    private async Task SaveNewClusterAsync(ClusterBootstrap bootstrap, CancellationToken cancellationToken)
    {
        Dependencies.Identity.SaveRoot(new CertificateKeyPair(bootstrap.Ca.CertificatePem, bootstrap.Ca.KeyPem));
        Dependencies.Identity.Save(bootstrap.Node);
        if (context.IsDeclared)
        {
            // Do this before another node can join. After this, no node creates this cluster again.
            SaveClusterMarker(bootstrap.ClusterId);
            await (Dependencies.TokenPublisher?.PublishAsync(bootstrap.WorkerToken.Text, [address.Advertised], cancellationToken)
                ?? ValueTask.CompletedTask);
        }
    }

    // If this fails, the published token and the running managers still prevent a second cluster.
    private void SaveClusterMarker(string clusterId)
    {
        try
        {
            Dependencies.Identity.SaveClusterMarker(clusterId);
        }
        catch (SwarmException e)
        {
            HostingLog.MarkNotKept(context.Logger, e.Message);
        }
    }

    private Task<IAsyncDisposable> ServeAsync(SwarmManager manager, CancellationToken cancellationToken)
    {
        var options = new RpcServerOptions
        {
            RemoteAddress = address.Listen,
            RemoteAddressSetting = RemoteAddressSetting,
            RemoteServices = manager.RemoteServices,
            ControlSocketPath = context.Options.ListenControlApi.Length > 0 ? context.Options.ListenControlApi : null,
            ControlSocketPathSetting = "--listen-control-api (in C#: SwarmNodeOptions.ListenControlApi)",
            LocalServices = manager.LocalServices,
            IsBlacklisted = manager.IsBlacklisted,
            IsLastCertificate = manager.IsLastCertificate,
            WorkerClientRole = manager.GetWorkerClientRole,
            Time = context.Time,
        };
        return Dependencies.Transport.ServeAsync(options, context.Credentials, cancellationToken);
    }

    private ManagerPart CreateInMemory(ClusterBootstrap bootstrap)
    {
        Mailbox mailbox = Dependencies.Mailboxes.Create("log");
        var log = Dependencies.Proposer is { } create ? new InMemoryClusterLog(create(mailbox)) : new InMemoryClusterLog(mailbox);
        return Create(log, bootstrap, new SeededRandom(Dependencies.Seed, 1).NextUInt64());
    }

    private ManagerPart CreateReplicated(ClusterBootstrap? bootstrap, ManagerDisk disk, CancellationToken stopping)
    {
        // These random numbers identify requests. They must not repeat after this node becomes a manager again.
        var random = new SeededRandom(Dependencies.Seed, FirstManagerStream + _starts++);
        IMailboxFactory mailboxes = Dependencies.Mailboxes;
        RaftWorkQueues? workQueues = mailboxes is ThreadPoolMailboxFactory ? null : MailboxWorkQueue.CreateAll(mailboxes);
        var connector = new OwnAddressConnector(context.CreateConnector(), address);
        var consensus = new ManagerConsensus(
            Dependencies.Consensus, disk, connector, mailboxes, random.NextUInt64(), workQueues, Dependencies.Loggers)
        {
            UnlockKeyChanged = change => context.Mailbox.Post(() => keys.Reprotect(!change.WasLocked && change.IsLocked, stopping)),
            FindManagers = cancel => context.Mailbox.RunAsync(() => managers.FindAsync(isRequired: false, cancel)),
        };
        ManagerPart part = Create(consensus, bootstrap, random.NextUInt64());
        var announcer = new AddressAnnouncer(context, address, part.Manager, consensus);
        part.Announcer = announcer;
        consensus.Members.Removed += (_, _) => Post(part, () => OnMemberRemoved(part, consensus));
        consensus.Members.Changed += (_, _) => Post(part, () =>
        {
            if (consensus.Members.IsRemoved(consensus.RaftId))
            {
                OnMemberRemoved(part, consensus);
            }
            else
            {
                announcer.Check();
            }
        });
        consensus.Proposer.HasFailed += (_, _) => Post(part, () =>
        {
            // If the manager part is still starting, its start fails now and reports the reason.
            Exception reason = consensus.Proposer.Failure!;
            bool isRunning = _running == part;
            part.RequestStop(reason);
            if (isRunning)
            {
                report(new NodeLifeInput.ManagerLogFailed(reason));
            }
        });
        return part;
    }

    private ManagerPart Create(ClusterLog log, ClusterBootstrap? bootstrap, ulong seed)
    {
        var manager = new SwarmManager(
            Dependencies.Manager,
            log,
            context.Current.NodeId,
            bootstrap,
            Dependencies.Mailboxes,
            Dependencies.Ids,
            Dependencies.Issuer,
            seed,
            Dependencies.Loggers);
        return new ManagerPart(manager, log, new LocalControl(manager, context.Credentials, Dependencies.Mailboxes));
    }

    private void OnMemberRemoved(ManagerPart part, ManagerConsensus consensus)
    {
        if (!part.Stopping.IsCancellationRequested)
        {
            part.RequestStop(null);
            report(new NodeLifeInput.MemberRemoved(consensus.Members.IsNodeRemoved));
        }
    }

    // An event can arrive after the manager part has stopped.
    private void Post(ManagerPart part, Action work) => context.Mailbox.Post(() =>
    {
        if (_part == part)
        {
            work();
        }
    });
}
