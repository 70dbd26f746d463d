// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics;
using Swarm.Api;
using Swarm.Client;
using Swarm.Core;
using Swarm.Hosting.Life;
using Swarm.Manager;
using Swarm.Manager.Internal;
using Swarm.Rpc;

namespace Swarm.Hosting;

/// <summary>
/// The node of a program. It creates or joins a cluster, renews its certificate and runs an agent. If its role is manager, it also runs the
/// manager part. The node exists until it is stopped: it can leave its cluster, and then create or join another one. All public methods are
/// thread-safe.
/// </summary>
public class SwarmNode : IAsyncDisposable
{
    private readonly NodeContext _context;
    private readonly NodeTelemetry _telemetry;
    private readonly NodeLifeRunner _life;
    private bool _isStarted;
    private Task? _stopped;

    /// <summary>Creates a node. Call <see cref="StartAsync"/> to start it.</summary>
    /// <param name="options">The options of the node.</param>
    /// <param name="dependencies">The dependencies of the node. The node disposes only the task store.</param>
    /// <exception cref="SwarmException">InvalidArgument: an option is not valid.</exception>
    public SwarmNode(SwarmNodeOptions options, SwarmNodeDependencies dependencies)
    {
        ArgumentNullException.ThrowIfNull(options);
        ArgumentNullException.ThrowIfNull(dependencies);
        options.Validate();

        dependencies.Peers =
            options.Peers.Count > 0 ? new PeerList(options.Peers, dependencies.Network, dependencies.Mailboxes.Time) : null;
        _context = new NodeContext(options, dependencies);
        _telemetry = new NodeTelemetry(_context);
        _life = new NodeLifeRunner(_context, _telemetry);
        dependencies.Manager.ForceNewCluster = () => _context.Mailbox.Post(RecoverAsync);
        if (dependencies.Mailboxes is ThreadPoolMailboxFactory mailboxes)
        {
            mailboxes.UnhandledException += OnUnhandledException;
        }
    }

    /// <summary>Creates an object for unit tests. Override each member that the test uses: the others do not work.</summary>
#pragma warning disable CS8618 // The test overrides the members that use these fields.
    protected SwarmNode() { }
#pragma warning restore CS8618

    /// <summary>Gets the id of the node. Empty until it is known.</summary>
    public virtual string NodeId => _context.Credentials.Current?.NodeId ?? "";

    /// <summary>Gets the id of the cluster. Empty until it is known.</summary>
    public virtual string ClusterId => _context.Credentials.Current?.Organization ?? "";

    /// <summary>Gets the role in the certificate of the node.</summary>
    public virtual NodeRole Role => _context.Credentials.Current?.Role ?? NodeRole.Worker;

    /// <summary>
    /// Gets the source of the node's credentials. It contains the new certificate after each renewal. When the node enters another cluster,
    /// it gets a new source.
    /// </summary>
    public virtual NodeCredentialsSource Credentials => _context.Credentials;

    /// <summary>Gets the manager part. Null on a worker, and while the manager part is not running.</summary>
    public virtual SwarmManager? Manager => _life.Manager;

    /// <summary>Gets the replicated log of the manager part, also while the manager part is starting. Null if there is none.</summary>
    internal ManagerConsensus? Consensus => _life.Consensus;

    /// <summary>
    /// Gets a client for the control API of the cluster. The application and its tasks can use it. On a manager, the client calls the
    /// manager in this process. On a worker, it calls any manager. The calls then fail with PermissionDenied unless the cluster allows them
    /// with the setting <see cref="WorkerClients.Label"/>. Nodes with <see cref="SwarmNodeOptions.Peers"/> need no setting.
    /// </summary>
    public virtual SwarmClient Client => _life.Client;

    /// <summary>
    /// Gets the IP address or host name of this node for other nodes, without a port. It comes from the options, or from the call that
    /// created or joined the cluster. Empty if they contain no such address. Also known while the node is locked.
    /// </summary>
    public virtual string AdvertisedHost => NodeAddresses.FindHost(_context.Options.Advertise, _context.Options.Listen);

    /// <summary>Gets the current status of the node.</summary>
    public virtual SwarmNodeStatus Status => _telemetry.Status();

    /// <summary>Gets a task that completes when a start of the node depends on other machines. Such a start can take minutes.</summary>
    internal Task NeedsOthers => _context.NeedsOthers;

    /// <inheritdoc cref="NodeLifeRunner.Router"/>
    internal ManagerRouter Router => _life.Router;

    /// <inheritdoc cref="NodeTelemetry.Load"/>
    internal LoadMonitor Load => _telemetry.Load;

    /// <summary>Gets the number of managers for which a new node waits before it is ready. Null if the node has no peers that change roles.</summary>
    internal int? ManagersOfPeers => _context.Configured.Peers.Count > 0 ? _context.Configured.Managers : null;

    /// <inheritdoc cref="NodeContext.IsEphemeral"/>
    internal bool IsEphemeral => _context.IsEphemeral;

    /// <inheritdoc cref="SwarmNodeOptions.WaitsForRestore"/>
    internal bool WaitsForRestore => _context.Options.WaitsForRestore;

    /// <inheritdoc cref="PeerFormation.Founders"/>
    internal int Founders => _context.Peers?.Founders ?? 0;

    /// <summary>Sets what is wrong with the lease or the claims of this host, for the health check. Empty if all is well.</summary>
    internal string ClaimProblem
    {
        set => _telemetry.ClaimProblem = value;
    }

    /// <summary>Sets the reason why the declared services are not written yet, for the health check. Empty if there is none.</summary>
    internal string DeclarationProblem
    {
        set => _telemetry.DeclarationProblem = value;
    }

    /// <summary>
    /// Sets the action that runs when the manager part has started after <see cref="StartAsync"/>: after a promotion, or when the node has
    /// created, joined or unlocked a cluster. Set it before the start of the node.
    /// </summary>
    internal Action OnPromoted
    {
        set => _life.OnPromoted = value;
    }

    /// <summary>
    /// Starts the node. A node that belongs to a cluster continues there. Otherwise it creates or joins a cluster, as its options say.
    /// Completes when the agent is running and, on a manager, when the server accepts calls. After the node has joined, the start does not
    /// wait for other nodes. The node can run tasks a moment later, when <see cref="SwarmNodeStatus.IsReady"/> is true.
    /// </summary>
    /// <param name="cancellationToken">Cancels the start.</param>
    /// <returns>Completes when the node is running.</returns>
    /// <exception cref="SwarmException">
    /// The node cannot start. Everything was stopped again, permanently. The message says why and what to do. With
    /// <see cref="SwarmNodeOptions.IsClusterOptional"/>, the start succeeds, and <see cref="SwarmNodeStatus.State"/> shows the problem.
    /// </exception>
    /// <exception cref="OperationCanceledException">
    /// The start was cancelled, or the node was stopped during the start. Everything was stopped again.
    /// </exception>
    /// <exception cref="InvalidOperationException">The node was already started or stopped.</exception>
    public virtual Task StartAsync(CancellationToken cancellationToken = default) =>
        _context.Mailbox.RunAsync(async () =>
        {
            if (_isStarted || _stopped is not null)
            {
                throw new InvalidOperationException("a node can be started only once. Create a new SwarmNode to start again.");
            }

            _isStarted = true;
            _telemetry.Load.Start();
            using Activity? activity = NodeTelemetry.Activities.StartActivity("swarm.node.start");
            try
            {
                await _life.EnterAsync(_life.ConfiguredEntry, cancellationToken);
                activity?.SetTag("swarm.node.id", NodeId).SetTag("swarm.cluster.id", ClusterId);
            }
            catch (SwarmException e) when (_context.Options.IsClusterOptional)
            {
                activity?.SetStatus(ActivityStatusCode.Error, e.Message);
                HostingLog.OutsideCluster(_context.Logger, _life.State, e.Message);
            }
            catch (Exception e)
            {
                activity?.SetStatus(ActivityStatusCode.Error, e.Message);
                await (_stopped ??= StopInMailboxAsync(endTasks: false));
                throw;
            }
        });

    /// <summary>Creates a cluster. This node is its first manager.</summary>
    /// <param name="cancellationToken">
    /// Cancels the start of the cluster. Everything is stopped again. If the state is then <see cref="SwarmNodeState.Failed"/>, call
    /// <see cref="LeaveAsync"/> with force before the next attempt.
    /// </param>
    /// <returns>Completes when the cluster accepts requests.</returns>
    /// <exception cref="SwarmException">
    /// FailedPrecondition: the node already belongs to a cluster. Other codes: the cluster cannot start, for example because the port is in
    /// use.
    /// </exception>
    /// <exception cref="InvalidOperationException">The node was not started, or it was stopped.</exception>
    public virtual Task CreateClusterAsync(CancellationToken cancellationToken = default) =>
        CreateClusterAsync(static _ => { }, cancellationToken);

    /// <summary>Creates a cluster with other options than those of the node. This node is its first manager.</summary>
    /// <param name="configure">
    /// Changes a copy of the options. Only the options for a new cluster, for addresses and for the availability have an effect. They apply
    /// until the node leaves the cluster. The node stores the addresses, so it uses them after a restart, too.
    /// </param>
    /// <param name="cancellationToken">Cancels the start of the cluster, as without options.</param>
    /// <returns>Completes when the cluster accepts requests.</returns>
    /// <exception cref="SwarmException">
    /// InvalidArgument: an option is not valid. FailedPrecondition: the node already belongs to a cluster. Other codes: the cluster cannot
    /// start, for example because the port is in use.
    /// </exception>
    /// <exception cref="InvalidOperationException">The node was not started, or it was stopped.</exception>
    public virtual Task CreateClusterAsync(Action<SwarmNodeOptions> configure, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(configure);
        return EnterAsync(
            SwarmNodeState.NoCluster,
            EntryKind.Create,
            () =>
            {
                _context.ForgetCluster();
                _context.Options = _context.CreateOptions(configure);
            },
            cancellationToken
        );
    }

    /// <summary>
    /// Makes this manager the only manager of its cluster, with the complete state of its log. Use this after a majority of the managers was
    /// permanently lost. Do not start the other old managers with their old state. The node restarts its parts. Its tasks continue where
    /// possible.
    /// </summary>
    /// <param name="configure">
    /// Changes a copy of the options, for example the address of this machine. If the node cannot start with them, its next start uses the
    /// previous addresses. Default: no changes.
    /// </param>
    /// <param name="cancellationToken">
    /// Cancels the restart. The state of the node is then <see cref="SwarmNodeState.Failed"/> or <see cref="SwarmNodeState.Locked"/>.
    /// </param>
    /// <returns>Completes when the node is running again.</returns>
    /// <exception cref="SwarmException">
    /// FailedPrecondition: the node is not a manager with a log on disk, or it is locked: continue with <see cref="UnlockAsync"/>. Other
    /// codes: the node cannot start again. The message says why.
    /// </exception>
    public virtual Task ForceNewClusterAsync(Action<SwarmNodeOptions>? configure = null, CancellationToken cancellationToken = default) =>
        _context.Mailbox.RunAsync(async () =>
        {
            if (_life.State != SwarmNodeState.Manager || !_context.Dependencies.ManagerState.HasKeys)
            {
                throw new SwarmException(
                    SwarmErrorCode.FailedPrecondition,
                    $"only a manager with a log on disk can continue alone. The state of this node is {_life.State}"
                );
            }

            SwarmNodeOptions previous = _context.Options;
            SwarmNodeOptions options = _context.CreateOptions(configure ?? (static _ => { }));
            bool isEntering = false;
            _context.SaveAddresses(options);
            try
            {
                await _life.PauseAsync();
                if (!_life.CanEnter)
                {
                    throw new OperationCanceledException("another call stopped the node, or started it again");
                }

                isEntering = true;
                _context.Options = options;
                _context.ForcesNewCluster = true;
                await EnterInMailboxAsync(EntryKind.None, cancellationToken);
            }
            catch when (!isEntering || _life.State != SwarmNodeState.Locked)
            {
                // Otherwise each later start would use an address that may not work. A locked node still needs the new address. If the node
                // was stopped during its start, its state is still Manager.
                _context.SaveAddresses(isEntering ? previous : _context.Options);
                throw;
            }
        });

    /// <summary>Joins a cluster.</summary>
    /// <param name="manager">The address of any manager, as HOST:PORT.</param>
    /// <param name="token">The join token, SWMTKN-1-…. It also defines the role of the node.</param>
    /// <param name="cancellationToken">
    /// Cancels the join. If the node had already joined, its state is then <see cref="SwarmNodeState.Failed"/>. Call
    /// <see cref="LeaveAsync"/> with force before the next attempt.
    /// </param>
    /// <returns>Completes when the agent is running and, on a manager, when the server accepts calls.</returns>
    /// <exception cref="SwarmException">
    /// InvalidArgument: the address or the token is not valid. FailedPrecondition: the node already belongs to a cluster. Other codes: the
    /// node cannot join. The message says why. If the managers may have added the node, its state is then
    /// <see cref="SwarmNodeState.Failed"/>, as after a cancellation.
    /// </exception>
    /// <exception cref="InvalidOperationException">The node was not started, or it was stopped.</exception>
    public virtual Task JoinAsync(string manager, string token, CancellationToken cancellationToken = default) =>
        JoinAsync(manager, token, static _ => { }, cancellationToken);

    /// <summary>Joins a cluster with other options than those of the node.</summary>
    /// <param name="manager">The address of any manager, as HOST:PORT.</param>
    /// <param name="token">The join token, SWMTKN-1-…. It also defines the role of the node.</param>
    /// <param name="configure">
    /// Changes a copy of the options. Only the options for addresses and for the availability have an effect. They apply until the node
    /// leaves the cluster. The node stores the addresses, so it uses them after a restart, too.
    /// </param>
    /// <param name="cancellationToken">Cancels the join, as without options.</param>
    /// <returns>Completes when the agent is running and, on a manager, when the server accepts calls.</returns>
    /// <exception cref="SwarmException">
    /// InvalidArgument: the address, the token or an option is not valid. Other codes: as without options.
    /// </exception>
    /// <exception cref="InvalidOperationException">The node was not started, or it was stopped.</exception>
    public virtual Task JoinAsync(
        string manager,
        string token,
        Action<SwarmNodeOptions> configure,
        CancellationToken cancellationToken = default
    )
    {
        ArgumentNullException.ThrowIfNull(manager);
        ArgumentNullException.ThrowIfNull(token);
        ArgumentNullException.ThrowIfNull(configure);
        NodeAddresses.RequireHostAndPort(manager, "the address of the manager to join");
        _ = JoinToken.Parse(token);
        return EnterAsync(
            SwarmNodeState.NoCluster,
            EntryKind.Join,
            () =>
            {
                _context.ForgetCluster();
                _context.Options = _context.CreateOptions(configure);
                _context.JoinAddresses = [manager];
                _context.JoinToken = token;
            },
            cancellationToken
        );
    }

    /// <summary>Continues a locked manager. Needs <see cref="SwarmNodeOptions.IsClusterOptional"/>.</summary>
    /// <param name="unlockKey">The unlock key of the cluster, SWMKEY-1-….</param>
    /// <param name="cancellationToken">Cancels the start. The manager is then still locked.</param>
    /// <returns>Completes when the node is running.</returns>
    /// <exception cref="SwarmException">
    /// InvalidArgument: the key is not valid. FailedPrecondition: the node is not locked, or this is not the right key.
    /// </exception>
    /// <exception cref="InvalidOperationException">The node was not started, or it was stopped.</exception>
    public virtual Task UnlockAsync(string unlockKey, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(unlockKey);
        _ = UnlockKey.Parse(unlockKey);
        return EnterAsync(SwarmNodeState.Locked, EntryKind.None, () => _context.UnlockKey = unlockKey, cancellationToken);
    }

    /// <summary>
    /// Leaves the cluster permanently. A manager is demoted first, so that the other managers keep their majority. Then the node stops its
    /// tasks and deletes the state of the cluster: certificate, keys, log and tasks. Other nodes show this node as a worker that is down,
    /// until you remove it with <c>swarmctl node rm</c>. After that, the node can create or join a cluster.
    /// </summary>
    /// <param name="force">
    /// True to leave without a demotion. Use it for the last manager, because the cluster ends with it, and if a majority of the managers
    /// is lost. In other cases, a voter is missing until someone demotes the node. A locked node, or a node that cannot start, can leave
    /// only in this way.
    /// </param>
    /// <param name="cancellationToken">Cancels the wait for the demotion. The demotion can still happen. The node continues to run.</param>
    /// <returns>Completes when all parts of the node have stopped and its state of the cluster is deleted.</returns>
    /// <exception cref="SwarmException">
    /// FailedPrecondition: the node is not running, it is the last manager, or too few of the remaining managers are reachable. The node
    /// continues to run.
    /// </exception>
    public virtual Task LeaveAsync(bool force = false, CancellationToken cancellationToken = default) =>
        _context.Mailbox.RunAsync(() => _life.LeaveAsync(force, cancellationToken));

    /// <summary>
    /// Stops the node permanently. Also stops its tasks if <see cref="SwarmNodeOptions.StopTasksOnShutdown"/> is true. If the node is
    /// starting, the start is cancelled first. A leader transfers its leadership. A manager with <see cref="SwarmNodeOptions.Peers"/> waits
    /// until another node has taken its vote: for two thirds of the host's <c>ShutdownTimeout</c> (default: 20 s; at most 45 s), and 5 s more if
    /// a successor has joined. An ephemeral node then leaves its cluster. A second call waits for the first.
    /// </summary>
    /// <param name="cancellationToken">Cancels the wait. The node still stops.</param>
    /// <returns>Completes when all parts of the node have stopped.</returns>
    public virtual Task StopAsync(CancellationToken cancellationToken = default) =>
        _context.Mailbox.RunAsync(() => _stopped ??= StopInMailboxAsync(_context.StopsTasks)).WaitAsync(cancellationToken);

    /// <inheritdoc/>
    public virtual async ValueTask DisposeAsync()
    {
        GC.SuppressFinalize(this);
        await StopAsync();
        if (_context.Dependencies.Mailboxes is ThreadPoolMailboxFactory mailboxes)
        {
            mailboxes.UnhandledException -= OnUnhandledException;
        }

        _life.Dispose();
        _telemetry.Dispose();
    }

    /// <inheritdoc cref="Handover.Begin"/>
    internal void BeginHandover() => _context.Mailbox.Post(_life.BeginHandover);

    /// <summary>Stops the tasks of the node, if it stops them with the host. The node continues to run. Does not throw.</summary>
    /// <param name="limit">Ends the wait. Null means no limit.</param>
    /// <param name="cancellationToken">Ends the wait.</param>
    internal Task DrainAsync(TimeSpan? limit, CancellationToken cancellationToken) =>
        _context.Mailbox.RunAsync(async () =>
        {
            if (
                !_context.StopsTasks
                || _stopped is not null
                || _telemetry.Phase != SwarmNodePhase.Running
                || _telemetry.Agent() is not { TaskCounts.Count: > 0 } agent
            )
            {
                return;
            }

            var ended = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            using ITimer timer = _context.Time.CreateTimer(
                _ => ended.TrySetResult(),
                null,
                limit ?? Timeout.InfiniteTimeSpan,
                Timeout.InfiniteTimeSpan
            );
            using CancellationTokenRegistration cancellation = cancellationToken.Register(() => ended.TrySetResult());
            agent.DrainAsync().GetAwaiter().OnCompleted(() => ended.TrySetResult());
            await ended.Task;
        });

    /// <summary>Lets the health check report shared data that are missing or not usable.</summary>
    internal void AddToHealth(SharedDataFollower follower) => _telemetry.SharedData.Enqueue(follower);

    /// <summary>Treats the failure of a task like an unhandled exception in a part of the node.</summary>
    internal void Observe(Task task) => _context.Mailbox.Observe(task);

    // The state of the part is unknown now. A node that stops is safer than a leader that works wrongly: the other nodes replace it.
    private void OnUnhandledException(object? sender, MailboxExceptionEventArgs e)
    {
        HostingLog.UnhandledException(_context.Logger, e.MailboxName, e.Exception);
        if (
            _telemetry.TrySetUnhandledError(
                $"unexpected error in the part '{e.MailboxName}' of this node: {e.Exception.Message.TrimEnd('.')}. The log has the details. Restart the application"
            )
        )
        {
            _context.Mailbox.Post(() => _life.OnFault(e.Exception));
        }
    }

    // The operator has got the response, and waits for a leader.
    private async Task RecoverAsync()
    {
        try
        {
            await ForceNewClusterAsync();
        }
        catch (Exception e) when (e is SwarmException or OperationCanceledException)
        {
            HostingLog.OutsideCluster(_context.Logger, _life.State, e.Message);
        }
    }

    private Task EnterAsync(SwarmNodeState required, EntryKind kind, Action prepare, CancellationToken cancellationToken) =>
        _context.Mailbox.RunAsync(async () =>
        {
            if (!_isStarted || _stopped is not null)
            {
                throw new InvalidOperationException(
                    "the node is not running. Call StartAsync first, and do not use the node after it was stopped."
                );
            }

            if (!_life.CanEnter || _life.State != required)
            {
                throw new SwarmException(
                    SwarmErrorCode.FailedPrecondition,
                    required == SwarmNodeState.Locked
                        ? $"this node is not locked. Its state is {_life.State}"
                        : $"this node must first leave its cluster. Its state is {_life.State}"
                );
            }

            prepare();
            await EnterInMailboxAsync(kind, cancellationToken);
        });

    private async Task EnterInMailboxAsync(EntryKind kind, CancellationToken cancellationToken)
    {
        await _life.EnterAsync(kind, cancellationToken);
        if (Manager is not null)
        {
            _life.OnPromoted?.Invoke();
        }
    }

    private async Task StopInMailboxAsync(bool endTasks)
    {
        using Activity? activity = NodeTelemetry.Activities.StartActivity("swarm.node.stop");
        activity?.SetTag("swarm.node.id", NodeId);
        try
        {
            await _life.StopAsync(endTasks);
        }
        finally
        {
            _telemetry.Load.Stop();
            await _context.Dependencies.Tasks.DisposeAsync();
        }
    }
}
