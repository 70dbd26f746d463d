// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Diagnostics;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Swarm.Api;
using Swarm.Client;
using Swarm.Core;
using Swarm.Hosting.Internal;
using Swarm.Hosting.Life;
using Swarm.Manager;
using Swarm.Rpc;

namespace Swarm.Hosting;

/// <summary>
/// The node of a program. It creates or joins a cluster, renews its certificate and runs an agent. If its role is manager, it also runs the
/// manager part. The node exists until it is stopped: it can leave its cluster, and then create or join another one. All public methods are
/// thread-safe.
/// </summary>
public class SwarmNode : IAsyncDisposable
{
    private volatile IReadOnlyList<HostFeature> _features = [];
    private bool _isStarted;
    private Task? _stopped;

    /// <summary>Creates a node. Call <see cref="StartAsync"/> to start it.</summary>
    /// <param name="options">The options of the node.</param>
    /// <param name="dependencies">The dependencies of the node. The node disposes only the task store.</param>
    /// <exception cref="SwarmException">InvalidArgument: an option is not valid.</exception>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public SwarmNode(SwarmNodeOptions options, SwarmNodeDependencies dependencies)
    {
        ArgumentNullException.ThrowIfNull(options);
        ArgumentNullException.ThrowIfNull(dependencies);
        options.Validate();

        Context = new NodeContext(options, dependencies);
        Telemetry = new NodeTelemetry(this, dependencies.Meters);
        Life = new NodeLifeRunner(Context, Telemetry.TaskStarts);
        StatusReader = new NodeStatusReader(Context, Life);
        Telemetry.Observe();
        dependencies.Manager.ForceNewCluster = () => Context.Mailbox.Post(RecoverAsync);
        if (dependencies.Mailboxes is ThreadPoolMailboxFactory mailboxes)
        {
            mailboxes.UnhandledException += Life.OnUnhandledException;
        }
    }

    /// <summary>Creates an object for unit tests. Override each member that the test uses: the others do not work.</summary>
    protected SwarmNode() { }

    /// <summary>Gets the id of the node. Empty until it is known.</summary>
    public virtual string NodeId => Context.Credentials.Current?.NodeId ?? "";

    /// <summary>Gets the id of the cluster. Empty until it is known.</summary>
    public virtual string ClusterId => Context.Credentials.Current?.Organization ?? "";

    /// <summary>Gets the role in the certificate of the node.</summary>
    public virtual NodeRole Role => Context.Credentials.Current?.Role ?? NodeRole.Worker;

    /// <summary>
    /// Gets the source of the node's credentials. It contains the new certificate after each renewal. When the node enters another cluster,
    /// it gets a new source.
    /// </summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public virtual NodeCredentialsSource Credentials => Context.Credentials;

    /// <summary>Gets the manager part. Null on a worker, and while the manager part is not running.</summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public virtual SwarmManager? Manager => Life.Manager;

    /// <summary>
    /// Gets a client for the control API of the cluster. The application and its tasks can use it. On a manager, the client calls the
    /// manager in this process. On a worker, it calls any manager. The calls then fail with PermissionDenied unless the cluster allows them
    /// with the setting <see cref="WorkerClients.Label"/>. Nodes with <see cref="SwarmNodeOptions.Peers"/> need no setting.
    /// </summary>
    public virtual SwarmClient Client => Life.Client;

    /// <summary>
    /// Gets the IP address or host name of this node for other nodes, without a port. It comes from the options, or from the call that
    /// created or joined the cluster. Empty if they contain no such address. Also known while the node is locked.
    /// </summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public virtual string AdvertisedHost => NodeAddresses.FindHost(Context.Addresses.Advertise, Context.Addresses.Listen);

    /// <summary>Gets the current status of the node.</summary>
    public virtual SwarmNodeStatus Status => StatusReader.Read([.. Features.SelectMany(feature => feature.CheckHealth(Context.Logger))]);

    /// <summary>Gets or sets whether the tasks stop with the node. The node reads this value when it stops.</summary>
    /// <value>Default: <see cref="NodeTaskOptions.StopOnShutdown"/>. The tasks of an ephemeral node always stop.</value>
    /// <remarks>Setting it to true stops every task, overriding <see cref="NodeTaskOptions.KeepIrreplaceable"/>.</remarks>
    public virtual bool StopsTasksOnShutdown
    {
        get => Context.StopsTasks;
        set => Life.SetStopsTasks(value);
    }

    /// <summary>Gets a status that a feature can read from its own health check without recursing.</summary>
    internal SwarmNodeStatus StatusWithoutFeatures => StatusReader.Read([]);

    internal string Hostname => Context.Options.NodeName;

    /// <summary>Gets the features of the host. A node without a host has none.</summary>
    internal IReadOnlyList<HostFeature> Features => _features;

    internal NodeContext Context => field ?? throw NotOverridden();

    internal NodeLifeRunner Life => field ?? throw NotOverridden();

    private NodeTelemetry Telemetry => field ?? throw NotOverridden();

    private NodeStatusReader StatusReader => field ?? throw NotOverridden();

    /// <summary>
    /// Starts the node. A node that belongs to a cluster continues there. Otherwise it creates or joins a cluster, as its options say.
    /// Completes when the agent is running and, on a manager, when the server accepts calls. After the node has joined, the start does not
    /// wait for other nodes. The node can run tasks a moment later, when <see cref="SwarmNodeStatus.IsReady"/> is true.
    /// </summary>
    /// <param name="cancellationToken">Cancels the start.</param>
    /// <returns>Completes when the node is running.</returns>
    /// <exception cref="SwarmException">
    /// The node cannot start. Everything was stopped again, permanently. The message says why and what to do. With
    /// <see cref="NodeClusterOptions.IsOptional"/>, the start succeeds, and <see cref="SwarmNodeStatus.State"/> shows the problem.
    /// </exception>
    /// <exception cref="OperationCanceledException">
    /// The start was cancelled, or the node was stopped during the start. Everything was stopped again.
    /// </exception>
    /// <exception cref="InvalidOperationException">The node was already started or stopped.</exception>
    public virtual Task StartAsync(CancellationToken cancellationToken = default) =>
        Context.Mailbox.RunAsync(async () =>
        {
            if (_isStarted || _stopped is not null)
            {
                throw new InvalidOperationException("a node can be started only once. Create a new SwarmNode to start again.");
            }

            _isStarted = true;
            Life.Load.Start();
            using Activity? activity = NodeTelemetry.Activities.StartActivity("swarm.node.start");

            // The loops that begin here outlive the start. Each of their calls would add spans to its trace, for ever.
            Activity.Current = null;
            try
            {
                await Life.EnterAsync(Life.ConfiguredEntry, cancellationToken);
                activity?.SetTag("swarm.node.id", NodeId).SetTag("swarm.cluster.id", ClusterId);
            }
            catch (SwarmException e) when (Context.Options.Cluster.IsOptional)
            {
                activity?.SetStatus(ActivityStatusCode.Error, e.Message);
                HostingLog.OutsideCluster(Context.Logger, Life.State, e.Message);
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
    /// <param name="configure">Changes the options for this cluster.</param>
    /// <param name="cancellationToken">Cancels the start of the cluster, as without options.</param>
    /// <returns>Completes when the cluster accepts requests.</returns>
    /// <exception cref="SwarmException">
    /// InvalidArgument: an option is not valid. FailedPrecondition: the node already belongs to a cluster. Other codes: the cluster cannot
    /// start, for example because the port is in use.
    /// </exception>
    /// <exception cref="InvalidOperationException">The node was not started, or it was stopped.</exception>
    public virtual Task CreateClusterAsync(Action<ClusterEntryOptions> configure, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(configure);
        return EnterAsync(
            SwarmNodeState.NoCluster,
            EntryKind.Create,
            () =>
            {
                Context.ForgetCluster();
                Context.UseOptions(Context.CreateOptions(configure));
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
    public virtual Task ForceNewClusterAsync(
        Action<ClusterEntryOptions>? configure = null,
        CancellationToken cancellationToken = default
    ) =>
        Context.Mailbox.RunAsync(async () =>
        {
            if (Life.State != SwarmNodeState.Manager || !Context.Dependencies.ManagerState.HasKeys)
            {
                throw new SwarmException(
                    SwarmErrorCode.FailedPrecondition,
                    $"only a manager with a log on disk can continue alone. The state of this node is {Life.State}"
                );
            }

            UsedAddresses previous = Context.Addresses;
            SwarmNodeOptions options = Context.CreateOptions(configure ?? (static _ => { }));
            bool isEntering = false;
            Context.SaveAddresses(UsedAddresses.Of(options));
            try
            {
                await Life.PauseAsync();
                if (!Life.CanEnter)
                {
                    throw new OperationCanceledException("another call stopped the node, or started it again");
                }

                isEntering = true;
                Context.UseOptions(options);
                Context.ForcesNewCluster = true;
                await EnterInMailboxAsync(EntryKind.None, cancellationToken);
            }
            catch when (!isEntering || Life.State != SwarmNodeState.Locked)
            {
                // Otherwise each later start would use an address that may not work. A locked node still needs the new address. If the node
                // was stopped during its start, its state is still Manager.
                Context.SaveAddresses(isEntering ? previous : Context.Addresses);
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
    /// <param name="configure">Changes the options for this cluster.</param>
    /// <param name="cancellationToken">Cancels the join, as without options.</param>
    /// <returns>Completes when the agent is running and, on a manager, when the server accepts calls.</returns>
    /// <exception cref="SwarmException">
    /// InvalidArgument: the address, the token or an option is not valid. Other codes: as without options.
    /// </exception>
    /// <exception cref="InvalidOperationException">The node was not started, or it was stopped.</exception>
    public virtual Task JoinAsync(
        string manager,
        string token,
        Action<ClusterEntryOptions> configure,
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
                Context.ForgetCluster();
                Context.UseOptions(Context.CreateOptions(configure));
                Context.Membership = new TokenMembership(Context, [manager], token);
            },
            cancellationToken
        );
    }

    /// <summary>Continues a locked manager. Needs <see cref="NodeClusterOptions.IsOptional"/>.</summary>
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
        return EnterAsync(SwarmNodeState.Locked, EntryKind.None, () => Context.UnlockKey = unlockKey, cancellationToken);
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
        Context.Mailbox.RunAsync(() => Life.LeaveAsync(force, cancellationToken));

    /// <summary>
    /// Stops the node permanently. Also stops its tasks if <see cref="StopsTasksOnShutdown"/> is true. If the node is
    /// starting, the start is cancelled first. A leader transfers its leadership. A manager with <see cref="SwarmNodeOptions.Peers"/> waits
    /// until another node has taken its vote: for two thirds of the host's <c>ShutdownTimeout</c> (default: 20 s; at most 45 s), and 5 s more if
    /// a successor has joined. An ephemeral node then leaves its cluster. A second call waits for the first.
    /// </summary>
    /// <param name="cancellationToken">Cancels the wait. The node still stops.</param>
    /// <returns>Completes when all parts of the node have stopped.</returns>
    public virtual Task StopAsync(CancellationToken cancellationToken = default) =>
        Context.Mailbox.RunAsync(() => _stopped ??= StopInMailboxAsync(Context.StopsTasks)).WaitAsync(cancellationToken);

    /// <summary>
    /// Evaluates <see cref="Status"/> with the same rules as <c>AddHealthChecks().AddSwarmNode()</c>, without logging or network calls.
    /// </summary>
    public virtual HealthCheckResult CheckHealth() => SwarmNodeHealthCheck.Check(Status, HealthStatus.Unhealthy);

    /// <summary>
    /// Lists the voting managers as this node currently sees them, or nothing on a worker. Unlike listing nodes through
    /// <see cref="Client"/>, this works without a quorum, but the result can be stale.
    /// </summary>
    public virtual IReadOnlyList<ManagerStatus> GetVotingManagers() =>
        [.. from member in Manager?.ManagerStatuses.Members ?? [] where !member.IsLearner select member.ToStatus()];

    /// <inheritdoc/>
    public virtual async ValueTask DisposeAsync()
    {
        GC.SuppressFinalize(this);
        await StopAsync();
        if (Context.Dependencies.Mailboxes is ThreadPoolMailboxFactory mailboxes)
        {
            mailboxes.UnhandledException -= Life.OnUnhandledException;
        }

        Life.Dispose();
        Telemetry.Dispose();
    }

    /// <summary>Returns why a host feature is not ready yet, or null if all are.</summary>
    internal string? FindFeatureStartProblem() =>
        Features.Select(feature => feature.CheckReadiness(Context.Logger)).FirstOrDefault(static problem => problem is not null);

    /// <summary>Lets the features of the host follow this node. Call it once, before the start.</summary>
    internal void Attach(HostFeature[] features)
    {
        _features = features;
        Life.OnPromoted = () => Array.ForEach(features, static feature => feature.OnPromoted());
    }

    private static NotSupportedException NotOverridden() =>
        new("This test double is not a real node. Override every member that the test uses.");

    // The operator has got the response, and waits for a leader.
    private async Task RecoverAsync()
    {
        try
        {
            await ForceNewClusterAsync();
        }
        catch (Exception e) when (e is SwarmException or OperationCanceledException)
        {
            HostingLog.OutsideCluster(Context.Logger, Life.State, e.Message);
        }
    }

    private Task EnterAsync(SwarmNodeState required, EntryKind kind, Action prepare, CancellationToken cancellationToken) =>
        Context.Mailbox.RunAsync(async () =>
        {
            if (!_isStarted || _stopped is not null)
            {
                throw new InvalidOperationException(
                    "the node is not running. Call StartAsync first, and do not use the node after it was stopped."
                );
            }

            if (!Life.CanEnter || Life.State != required)
            {
                throw new SwarmException(
                    SwarmErrorCode.FailedPrecondition,
                    required == SwarmNodeState.Locked
                        ? $"this node is not locked. Its state is {Life.State}"
                        : $"this node must first leave its cluster. Its state is {Life.State}"
                );
            }

            prepare();
            await EnterInMailboxAsync(kind, cancellationToken);
        });

    private async Task EnterInMailboxAsync(EntryKind kind, CancellationToken cancellationToken)
    {
        await Life.EnterAsync(kind, cancellationToken);
        if (Manager is not null)
        {
            Life.OnPromoted?.Invoke();
        }
    }

    private async Task StopInMailboxAsync(bool endTasks)
    {
        using Activity? activity = NodeTelemetry.Activities.StartActivity("swarm.node.stop");
        activity?.SetTag("swarm.node.id", NodeId);
        try
        {
            await Life.StopAsync(endTasks);
        }
        finally
        {
            Life.Load.Stop();
            await Context.Dependencies.Tasks.DisposeAsync();
        }
    }
}
