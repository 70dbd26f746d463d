// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Diagnostics;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Swarm.Agent.Internal;
using Swarm.Api;
using Swarm.Client;
using Swarm.Core;
using Swarm.Hosting.Internal;
using Swarm.Hosting.Lifecycle;
using Swarm.Manager;
using Swarm.Rpc;

namespace Swarm.Hosting;

/// <summary>
/// The cluster node hosted by this application. It creates or joins a cluster, renews its certificate, and runs an agent and, in the
/// manager role, a manager. Until it is stopped, a node can leave its cluster and create or join another. All public methods are
/// thread-safe.
/// </summary>
public class SwarmNode : IAsyncDisposable
{
    private volatile IReadOnlyList<HostFeature> _features = [];
    private bool _isStarted;
    private Task? _stopped;

    /// <summary>Creates a node. Call <see cref="StartAsync"/> to start it.</summary>
    /// <param name="options">The node options.</param>
    /// <param name="dependencies">The node's dependencies. Of these, the node disposes only the task store.</param>
    /// <exception cref="SwarmException">InvalidArgument: an option is not valid.</exception>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public SwarmNode(SwarmNodeOptions options, SwarmNodeDependencies dependencies)
    {
        ArgumentNullException.ThrowIfNull(options);
        ArgumentNullException.ThrowIfNull(dependencies);
        options.Validate();

        Context = new NodeContext(options, dependencies);
        Telemetry = new NodeTelemetry(this, dependencies.Meters);
        Lifecycle = new NodeLifecycleRunner(Context, Telemetry.TaskStarts);
        StatusReader = new NodeStatusReader(Context, Lifecycle);
        Telemetry.Observe();
        dependencies.Manager.ForceNewCluster = () => Context.Mailbox.Post(RecoverAsync);
        if (dependencies.Mailboxes is ThreadPoolMailboxFactory mailboxes)
        {
            mailboxes.UnhandledException += Lifecycle.OnUnhandledException;
        }
    }

    /// <summary>
    /// Initializes an instance for mocking. Override every member that the test uses; the base implementations do not work.
    /// </summary>
    protected SwarmNode() { }

    /// <summary>Gets the node ID, or an empty string if it is not known yet.</summary>
    public virtual string NodeId => Context.Credentials.Current?.NodeId ?? "";

    /// <summary>Gets the cluster ID, or an empty string if it is not known yet.</summary>
    public virtual string ClusterId => Context.Credentials.Current?.Organization ?? "";

    /// <summary>Gets the role specified in the node's certificate.</summary>
    public virtual NodeRole Role => Context.Credentials.Current?.Role ?? NodeRole.Worker;

    /// <summary>
    /// Gets the node's credentials source, which is updated on each certificate renewal. The source is replaced when the node moves to
    /// another cluster.
    /// </summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public virtual NodeCredentialsSource Credentials => Context.Credentials;

    /// <summary>Gets the local manager, or null if this node is a worker or its manager is not running.</summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public virtual SwarmManager? Manager => Lifecycle.Manager;

    /// <summary>Gets the node's networking, or null if it is not enabled.</summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public virtual INodeNetworks? Networks => Context.Dependencies.Agent.Networks;

    /// <summary>
    /// Gets a control API client for use by the application and its tasks. A manager handles the calls in-process. A worker sends them to
    /// any manager, where they fail with PermissionDenied unless the <c>swarm.ext.v1.worker-clients</c> cluster setting allows them. Nodes
    /// that use <see cref="SwarmNodeOptions.Peers"/> do not need that setting.
    /// </summary>
    /// <remarks>Requests and responses are copied, so you can modify them afterward.</remarks>
    public virtual SwarmClient Client => Lifecycle.Client;

    /// <summary>
    /// Gets the IP address or host name, without a port, that other nodes use to reach this node. It comes from the options or the call
    /// that created or joined the cluster, and is empty if neither specifies one. Available even while the node is locked.
    /// </summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public virtual string AdvertisedHost => NodeAddresses.FindHost(Context.Addresses.Advertise, Context.Addresses.Listen);

    /// <summary>Gets the current status of the node.</summary>
    public virtual SwarmNodeStatus Status => StatusReader.Read([.. Features.SelectMany(feature => feature.CheckHealth(Context.Logger))]);

    /// <summary>Gets or sets whether the node stops its tasks when it shuts down. The value is read at shutdown.</summary>
    /// <value>The default is <see cref="NodeTaskOptions.StopOnShutdown"/>. An ephemeral node always stops its tasks.</value>
    /// <remarks>Setting it to true stops every task, overriding <see cref="NodeTaskOptions.KeepIrreplaceable"/>.</remarks>
    public virtual bool StopsTasksOnShutdown
    {
        get => Context.StopsTasks;
        set => Lifecycle.SetStopsTasks(value);
    }

    /// <summary>Gets a status that a feature can read from its own health check without recursing.</summary>
    internal SwarmNodeStatus StatusWithoutFeatures => StatusReader.Read([]);

    internal string Hostname => Context.Options.NodeName;

    /// <summary>Gets the host's features, or an empty list if the node is not hosted.</summary>
    internal IReadOnlyList<HostFeature> Features => _features;

    internal NodeContext Context => field ?? throw NotOverridden();

    internal NodeLifecycleRunner Lifecycle => field ?? throw NotOverridden();

    private NodeTelemetry Telemetry => field ?? throw NotOverridden();

    private NodeStatusReader StatusReader => field ?? throw NotOverridden();

    /// <summary>
    /// Starts the node. An existing member resumes without waiting for other nodes; a new node creates or joins a cluster as configured.
    /// Startup completes when the agent is running and, on a manager, the server is accepting calls. The node can run tasks shortly
    /// afterward, once <see cref="SwarmNodeStatus.IsReady"/> is true.
    /// </summary>
    /// <param name="cancellationToken">Cancels startup.</param>
    /// <returns>A task that completes when the node is running.</returns>
    /// <exception cref="SwarmException">
    /// The node failed to start and is permanently stopped. The message gives the cause and the fix. If
    /// <see cref="NodeClusterOptions.IsOptional"/> is set, the failure is reported through <see cref="SwarmNodeStatus.State"/> instead.
    /// </exception>
    /// <exception cref="OperationCanceledException">
    /// Startup was canceled, or the node was stopped while starting. The node has shut down.
    /// </exception>
    /// <exception cref="InvalidOperationException">The node has already been started or stopped.</exception>
    public virtual Task StartAsync(CancellationToken cancellationToken = default) =>
        Context.Mailbox.RunAsync(async () =>
        {
            if (_isStarted || _stopped is not null)
            {
                throw new InvalidOperationException("a node can be started only once. Create a new SwarmNode to start again.");
            }

            _isStarted = true;
            Lifecycle.Load.Start();
            using Activity? activity = NodeTelemetry.Activities.StartActivity("swarm.node.start");

            // Keep the background loops started here from adding spans to the startup trace forever.
            Activity.Current = null;
            try
            {
                await Lifecycle.EnterAsync(Lifecycle.ConfiguredEntry, cancellationToken);
                activity?.SetTag("swarm.node.id", NodeId).SetTag("swarm.cluster.id", ClusterId);
            }
            catch (SwarmException e) when (Context.Options.Cluster.IsOptional)
            {
                activity?.SetStatus(ActivityStatusCode.Error, e.Message);
                HostingLog.OutsideCluster(Context.Logger, Lifecycle.State, e.Message);
            }
            catch (Exception e)
            {
                activity?.SetStatus(ActivityStatusCode.Error, e.Message);
                await (_stopped ??= StopInMailboxAsync(endTasks: false));
                throw;
            }
        });

    /// <summary>Creates a cluster with this node as its first manager.</summary>
    /// <param name="cancellationToken">
    /// Cancels the operation and stops anything it started. If this leaves the node in the <see cref="SwarmNodeState.Failed"/> state, call
    /// <see cref="LeaveAsync"/> with <c>force: true</c> before retrying.
    /// </param>
    /// <returns>A task that completes when the cluster is accepting requests.</returns>
    /// <exception cref="SwarmException">
    /// FailedPrecondition: the node already belongs to a cluster. Other codes: the cluster cannot start, for example because the port is in
    /// use.
    /// </exception>
    /// <exception cref="InvalidOperationException">The node has not been started or has been stopped.</exception>
    public virtual Task CreateClusterAsync(CancellationToken cancellationToken = default) =>
        CreateClusterAsync(static _ => { }, cancellationToken);

    /// <summary>Creates a cluster with this node as its first manager, overriding the node's options.</summary>
    /// <param name="configure">A callback that configures the options for this cluster.</param>
    /// <param name="cancellationToken">Cancels the operation. See the other overload for details.</param>
    /// <returns>A task that completes when the cluster is accepting requests.</returns>
    /// <exception cref="SwarmException">
    /// InvalidArgument: an option is not valid. FailedPrecondition: the node already belongs to a cluster. Other codes: the cluster cannot
    /// start, for example because the port is in use.
    /// </exception>
    /// <exception cref="InvalidOperationException">The node has not been started or has been stopped.</exception>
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
    /// Recovers from a permanent loss of quorum by making this node the cluster's only manager, preserving all state in its log. The node
    /// restarts its components, and its tasks keep running where possible. Do not restart the other former managers with their old state.
    /// </summary>
    /// <param name="configure">
    /// An optional callback that modifies a copy of the options, for example to change this machine's address. If the restart fails, the
    /// next startup uses the previous addresses.
    /// </param>
    /// <param name="cancellationToken">
    /// Cancels the restart, leaving the node in the <see cref="SwarmNodeState.Failed"/> or <see cref="SwarmNodeState.Locked"/> state.
    /// </param>
    /// <returns>A task that completes when the node has restarted.</returns>
    /// <remarks>
    /// Changes that only the lost managers stored are lost. Fencing tokens never fall behind the clock, so they can repeat only if this
    /// machine's clock is earlier than the former leader's was when it issued them.
    /// </remarks>
    /// <exception cref="SwarmException">
    /// FailedPrecondition: the node is not a manager with an on-disk log, or it is locked (call <see cref="UnlockAsync"/> to continue).
    /// Other codes: the node failed to restart; see the message for details.
    /// </exception>
    public virtual Task ForceNewClusterAsync(
        Action<ClusterEntryOptions>? configure = null,
        CancellationToken cancellationToken = default
    ) =>
        Context.Mailbox.RunAsync(async () =>
        {
            if (Lifecycle.State != SwarmNodeState.Manager || !Context.Dependencies.ManagerState.HasKeys)
            {
                throw new SwarmException(
                    SwarmErrorCode.FailedPrecondition,
                    $"only a manager with a log on disk can force a new cluster. This node's state is {Lifecycle.State}"
                );
            }

            EffectiveAddresses previous = Context.Addresses;
            SwarmNodeOptions options = Context.CreateOptions(configure ?? (static _ => { }));
            bool isEntering = false;
            Context.SaveAddresses(EffectiveAddresses.Of(options));
            try
            {
                await Lifecycle.PauseAsync();
                if (!Lifecycle.CanEnter)
                {
                    throw new OperationCanceledException("another call stopped or restarted the node");
                }

                isEntering = true;
                Context.UseOptions(options);
                Context.ForcesNewCluster = true;
                await EnterInMailboxAsync(EntryKind.None, cancellationToken);
            }
            catch when (!isEntering || Lifecycle.State != SwarmNodeState.Locked)
            {
                // Roll back so that later startups don't use an address that may not work. A locked node still needs the new address,
                // though. A node stopped during startup still reports the Manager state.
                Context.SaveAddresses(isEntering ? previous : Context.Addresses);
                throw;
            }
        });

    /// <summary>Joins a cluster.</summary>
    /// <param name="manager">The address of any manager, as HOST:PORT.</param>
    /// <param name="token">The join token (SWMTKN-1-…), which also determines the node's role.</param>
    /// <param name="cancellationToken">
    /// Cancels the operation. A node that has already joined is left in the <see cref="SwarmNodeState.Failed"/> state; call
    /// <see cref="LeaveAsync"/> with <c>force: true</c> before retrying.
    /// </param>
    /// <returns>A task that completes when the agent is running and, on a manager, the server is accepting calls.</returns>
    /// <exception cref="SwarmException">
    /// InvalidArgument: the address or token is invalid. FailedPrecondition: the node already belongs to a cluster. Other codes: the join
    /// failed; see the message for details. If the managers may already have added the node, it is left in the
    /// <see cref="SwarmNodeState.Failed"/> state.
    /// </exception>
    /// <exception cref="InvalidOperationException">The node has not been started or has been stopped.</exception>
    public virtual Task JoinAsync(string manager, string token, CancellationToken cancellationToken = default) =>
        JoinAsync(manager, token, static _ => { }, cancellationToken);

    /// <summary>Joins a cluster, overriding the node's options.</summary>
    /// <param name="manager">The address of any manager, as HOST:PORT.</param>
    /// <param name="token">The join token (SWMTKN-1-…), which also determines the node's role.</param>
    /// <param name="configure">A callback that configures the options for this cluster.</param>
    /// <param name="cancellationToken">Cancels the operation. See the other overload for details.</param>
    /// <returns>A task that completes when the agent is running and, on a manager, the server is accepting calls.</returns>
    /// <exception cref="SwarmException">
    /// InvalidArgument: the address, the token or an option is invalid. For other codes, see the other overload.
    /// </exception>
    /// <exception cref="InvalidOperationException">The node has not been started or has been stopped.</exception>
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

    /// <summary>Unlocks and starts a locked manager. Requires <see cref="NodeClusterOptions.IsOptional"/>.</summary>
    /// <param name="unlockKey">The cluster's unlock key (SWMKEY-1-…).</param>
    /// <param name="cancellationToken">Cancels startup, leaving the manager locked.</param>
    /// <returns>A task that completes when the node is running.</returns>
    /// <exception cref="SwarmException">
    /// InvalidArgument: the key is malformed. FailedPrecondition: the node is not locked, or the key is incorrect.
    /// </exception>
    /// <exception cref="InvalidOperationException">The node has not been started or has been stopped.</exception>
    public virtual Task UnlockAsync(string unlockKey, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(unlockKey);
        _ = UnlockKey.Parse(unlockKey);
        return EnterAsync(SwarmNodeState.Locked, EntryKind.None, () => Context.UnlockKey = unlockKey, cancellationToken);
    }

    /// <summary>
    /// Leaves the cluster permanently, freeing the node to create or join another. A manager is demoted first to preserve quorum. The node
    /// then stops its tasks and deletes its local cluster state (certificate, keys, log and tasks). The cluster lists it as a down worker
    /// until you remove it with <c>swarmctl node rm</c>.
    /// </summary>
    /// <param name="force">
    /// True to leave without being demoted. This is required if the node is locked or cannot start, if quorum is lost, or if it is the last
    /// manager (which dissolves the cluster). Forcing out any other manager leaves the cluster one voter short until the node is demoted.
    /// It is also required to give up the last copy of a volume, a workspace or a snapshot.
    /// </param>
    /// <param name="cancellationToken">Cancels waiting for the demotion. The node keeps running and may still be demoted.</param>
    /// <returns>A task that completes when the node's components have stopped and its cluster state has been deleted.</returns>
    /// <exception cref="SwarmException">
    /// FailedPrecondition: the node is not running, it is the last manager, too few of the remaining managers are reachable, or it has
    /// the last copy of some data. The node continues to run.
    /// </exception>
    public virtual Task LeaveAsync(bool force = false, CancellationToken cancellationToken = default) =>
        Context.Mailbox.RunAsync(() => Lifecycle.LeaveAsync(force, cancellationToken));

    /// <summary>
    /// Stops the node permanently, canceling any startup in progress. Its tasks also stop if <see cref="StopsTasksOnShutdown"/> is true. A
    /// leader transfers leadership. A manager that uses <see cref="SwarmNodeOptions.Peers"/> waits for another node to replace it as a
    /// voter, for up to two thirds of the host's <c>ShutdownTimeout</c> (20 s by default, 45 s at most), plus 5 s if a successor has
    /// joined. An ephemeral node then leaves the cluster. Subsequent calls wait for the same shutdown.
    /// </summary>
    /// <param name="cancellationToken">Cancels the wait. The node still stops.</param>
    /// <returns>A task that completes when the node has fully stopped.</returns>
    /// <remarks>
    /// <para>
    /// When the host shuts down, its work stops before the node does. With the default 30-second timeout, job tokens are canceled by 20
    /// seconds and lock tokens by 25, and work that ignores its token is abandoned at 27.5. If other services use up the timeout, releasing
    /// the lease gets one more second.
    /// </para>
    /// <para>
    /// An interrupted job uses up no retry, even if its handler ignores the token or throws, there is no quorum, or the host is disposed
    /// without being stopped.
    /// </para>
    /// </remarks>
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
            mailboxes.UnhandledException -= Lifecycle.OnUnhandledException;
        }

        Lifecycle.Dispose();
        Telemetry.Dispose();
    }

    /// <summary>Returns why a host feature is not ready yet, or null if all are.</summary>
    /// <remarks>Intended for use only by other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public virtual string? FindFeatureStartProblem() =>
        Features.Select(feature => feature.CheckReadiness(Context.Logger)).FirstOrDefault(static problem => problem is not null);

    /// <summary>Attaches the host's features to this node. Call once, before starting the node.</summary>
    internal void Attach(HostFeature[] features)
    {
        _features = features;
        Context.DurableState = [.. features.Select(static feature => feature.DurableState).OfType<string>()];
        Lifecycle.OnPromoted = () => Array.ForEach(features, static feature => feature.OnPromoted());
    }

    private static NotSupportedException NotOverridden() =>
        new("This test double is not a real node. Override every member that the test uses.");

    // The operator's request has already returned, so a failure can only be logged.
    private async Task RecoverAsync()
    {
        try
        {
            await ForceNewClusterAsync();
        }
        catch (Exception e) when (e is SwarmException or OperationCanceledException)
        {
            HostingLog.OutsideCluster(Context.Logger, Lifecycle.State, e.Message);
        }
    }

    private Task EnterAsync(SwarmNodeState required, EntryKind kind, Action prepare, CancellationToken cancellationToken) =>
        Context.Mailbox.RunAsync(async () =>
        {
            if (!_isStarted || _stopped is not null)
            {
                throw new InvalidOperationException(
                    "the node is not running. Call StartAsync first, and do not use the node after it has stopped."
                );
            }

            if (!Lifecycle.CanEnter || Lifecycle.State != required)
            {
                throw new SwarmException(
                    SwarmErrorCode.FailedPrecondition,
                    required == SwarmNodeState.Locked
                        ? $"this node is not locked. Its state is {Lifecycle.State}"
                        : $"this node must first leave its cluster. Its state is {Lifecycle.State}"
                );
            }

            prepare();
            await EnterInMailboxAsync(kind, cancellationToken);
        });

    private async Task EnterInMailboxAsync(EntryKind kind, CancellationToken cancellationToken)
    {
        await Lifecycle.EnterAsync(kind, cancellationToken);
        if (Manager is not null)
        {
            Lifecycle.OnPromoted?.Invoke();
        }
    }

    private async Task StopInMailboxAsync(bool endTasks)
    {
        using Activity? activity = NodeTelemetry.Activities.StartActivity("swarm.node.stop");
        activity?.SetTag("swarm.node.id", NodeId);
        try
        {
            await Lifecycle.StopAsync(endTasks);
        }
        finally
        {
            Lifecycle.Load.Stop();
            await Context.Dependencies.Tasks.DisposeAsync();
        }
    }
}
