// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Grpc.Core;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Swarm.Agent.Assignments;
using Swarm.Agent.Internal;
using Swarm.Agent.Logs;
using Swarm.Agent.Nodes;
using Swarm.Agent.Requests;
using Swarm.Agent.Sessions;
using Swarm.Agent.Statuses;
using Swarm.Agent.Tasks;
using Swarm.Agent.Threading;
using Swarm.Agent.Volumes;
using Swarm.Api;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Rpc;
using Swarm.Rpc.Internal;
using Swarm.Runtime;
using Swarm.Runtime.Internal;
using Kind = Swarm.Api.Ext.TaskRequest.OperationOneofCase;

namespace Swarm.Agent;

/// <summary>
/// The worker component of a node. It maintains a session with a manager, runs assigned tasks, reports their states and streams their
/// output on request. Tasks keep running when no manager is available, and survive an agent crash if their executor supports it. Public
/// methods are thread-safe.
/// </summary>
/// <remarks>
/// An agent can be started and stopped only once. The caller owns the executors, state store and connector, and must dispose them after the
/// agent. Sessions, assignments and task states follow SwarmKit's semantics.
/// </remarks>
public sealed class SwarmAgent : IAsyncDisposable
{
    private readonly Mailbox _mailbox;
    private readonly TaskStateStore _store;
    private readonly ExecutorSet _executors;
    private readonly AgentNetworks _networks;
    private readonly ClusterAddressReader _addresses;
    private readonly StateWriter _writer;
    private readonly TaskSet _tasks;
    private readonly StatusReporter _reporter;
    private readonly LogPublisher _logs;
    private readonly ScalingFollower _scaling;
    private readonly TaskStreamListener _streams;
    private readonly DirectStreamServer _direct;
    private readonly DataRequests? _data;
    private readonly LoadMeter _load;
    private readonly NodeDependencies _dependencies;
    private readonly NodeVolumes _volumes;
    private readonly ManagerPicker _managers;
    private readonly IAgentObserver _observer;
    private readonly SessionRunner _session;
    private readonly ILogger _logger;
    private readonly CancellationTokenSource _stopping = new();
    private AssignmentFollower? _assignments;
    private Task? _started;

    // The cleanup of orphaned tasks, or null until a manager has sent the node's assignments.
    private Task? _reconciled;
    private Task? _drained;
    private Task? _stopped;
    private readonly TimeSpan _drainTimeout;
    private bool _shuttingDown;

    /// <summary>Creates an agent. Call <see cref="StartAsync"/> to start it.</summary>
    /// <param name="options">The agent options, which the constructor validates.</param>
    /// <param name="executors">The executors. A task uses the first executor that can run it.</param>
    /// <param name="store">The store that persists the agent's tasks.</param>
    /// <param name="connector">Connects to managers.</param>
    /// <param name="managers">
    /// The initial managers, which the agent keeps in sync with the cluster. The agent accesses the picker only in its mailbox; other code
    /// may share it only if it is thread-safe.
    /// </param>
    /// <param name="mailboxes">Provides the agent's mailboxes and clock.</param>
    /// <param name="random">The random source for retry jitter. The agent requires exclusive use of it.</param>
    /// <param name="observer">An optional observer for node updates from the managers.</param>
    /// <param name="logger">The logger, or null to disable logging.</param>
    /// <exception cref="ArgumentException">An option is invalid, or two executors have the same name.</exception>
    public SwarmAgent(
        SwarmAgentOptions options,
        IReadOnlyList<IExecutor> executors,
        TaskStateStore store,
        IRpcConnector connector,
        ManagerPicker managers,
        IMailboxFactory mailboxes,
        SeededRandom random,
        IAgentObserver? observer = null,
        ILogger? logger = null
    )
    {
        ArgumentNullException.ThrowIfNull(options);
        ArgumentNullException.ThrowIfNull(executors);
        ArgumentNullException.ThrowIfNull(store);
        ArgumentNullException.ThrowIfNull(connector);
        ArgumentNullException.ThrowIfNull(managers);
        ArgumentNullException.ThrowIfNull(mailboxes);
        ArgumentNullException.ThrowIfNull(random);
        options.Validate();
        RequireDistinctNames(executors);
        ConnectToNetworks(executors, options.Networks);

        _logger = logger ?? NullLogger.Instance;
        _drainTimeout = options.DrainTimeout;
        _mailbox = mailboxes.CreateDedicated($"agent-{options.NodeId}");
        _store = store;
        _managers = managers;
        _observer = observer ?? new NoObserver();

        var executorMailboxes = new ExecutorMailboxes(options, mailboxes);
        _addresses = new ClusterAddressReader(_mailbox, SwarmAgentOptions.RpcTimeout);
        _dependencies = CreateDependencies(options);
        _volumes = CreateVolumes(options, mailboxes);
        MonitoredExecutor[] monitored = [.. executors.Select(executor => new MonitoredExecutor(executor, _mailbox.Time, _logger))];
        _executors = CreateExecutors(options, monitored, executorMailboxes);
        Array.ForEach(monitored, executor => executor.ProblemChanged += _executors.ReportProblems);
        _networks = CreateNetworks(options, mailboxes, out Mailbox networksMailbox);
        _writer = new StateWriter(store, _mailbox, options.RetryDelay, _logger);
        _tasks = CreateTasks(options, monitored, executorMailboxes);
        _reporter = new StatusReporter(options, _mailbox, _logger);
        _logs = new LogPublisher(options, new LogsMachine(options), _tasks, _mailbox, _logger);
        var usage = new UsageReporter(options, () => _tasks.Running, _mailbox, _logger);
        _load = CreateLoadMeter(options, usage, mailboxes);
        var loadReporter = new LoadReporter(options, _load, _mailbox, networksMailbox, _logger, _stopping.Token);
        _scaling = new ScalingFollower(options, loadReporter, _mailbox, _logger);
        _data = executors.FirstOrDefault(static executor => executor.Data is not null) is { } engine
            ? new DataRequests(
                engine,
                store.Layers,
                _tasks,
                connector,
                _mailbox,
                name => mailboxes.Create($"{name}-{options.NodeId}"),
                _logger
            )
            : null;
        (_streams, _direct) = CreateStreams(options, executors, usage, connector, mailboxes);
        var machine = new SessionMachine(options, managers, random)
        {
            HasStableDescription = options.Networks is null && executors.All(static executor => executor is InProcessExecutor),
        };
        _session = new SessionRunner(options, machine, connector, _mailbox, new Events(this), _logger);
        foreach (IExecutor executor in executors)
        {
            executor.Data?.WatchVolumes(() => _mailbox.Post(_session.DescriptionChanged));
        }

        WireComponents(options);
    }

    /// <summary>
    /// Resumes the stored tasks and begins connecting to a manager in the background. If an executor or plugin is unresponsive, startup
    /// proceeds after a timeout and only the tasks that need it wait. Because the store may be missing or stale, unknown tasks are left
    /// running until a manager sends the node's assignments.
    /// </summary>
    /// <param name="cancellationToken">Cancels the wait for the state store.</param>
    /// <returns>A task that completes when the stored tasks have resumed.</returns>
    /// <exception cref="SwarmException">The state store cannot be read. The agent is not started.</exception>
    /// <exception cref="InvalidOperationException">The agent was already started or stopped.</exception>
    public Task StartAsync(CancellationToken cancellationToken = default) =>
        _mailbox.RunAsync(() =>
        {
            if (_started is not null || _stopped is not null)
            {
                throw new InvalidOperationException("an agent can be started only once. Create a new agent to start again.");
            }

            _started = StartInMailboxAsync(cancellationToken);
            return _started;
        });

    /// <summary>
    /// Stops the agent. If <paramref name="drain"/> is true, the agent notifies the manager so that replacements can start immediately,
    /// then stops its tasks gracefully within <see cref="SwarmAgentOptions.DrainTimeout"/>, reports their states and removes those of
    /// deleted services. If <paramref name="drain"/> is false, it announces a restart so that the manager delays replacement. Tasks keep
    /// running for the next agent to resume if their executor supports it; in-process tasks stop when the process exits. Subsequent calls
    /// wait for the first.
    /// </summary>
    /// <param name="drain">True to stop the tasks.</param>
    /// <returns>A task that completes when the agent has stopped.</returns>
    public Task StopAsync(bool drain) => _mailbox.RunAsync(() => _stopped ??= StopInMailboxAsync(drain));

    /// <summary>Announces the shutdown and stops all tasks, but keeps the session open until <see cref="StopAsync"/> is called.</summary>
    /// <returns>A task that completes when the node has drained.</returns>
    /// <remarks>Intended for use by other Swarm packages only.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public Task DrainAsync() => _mailbox.RunAsync(() => _stopped ?? (_drained ??= DrainInMailboxAsync()));

    /// <summary>Reconnects while keeping the same session. Call this after renewing the node's certificate.</summary>
    /// <remarks>Intended for use by other Swarm packages only.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public void ReopenSession() =>
        _mailbox.Post(() =>
        {
            if (_started is { IsCompletedSuccessfully: true } && _stopped is null)
            {
                _session.Reopen();
            }
        });

    /// <summary>
    /// Adds newly discovered managers to try when the known ones are unreachable. An agent without a session connects immediately.
    /// </summary>
    /// <param name="addresses">The addresses in the form host:port.</param>
    /// <remarks>Intended for use by other Swarm packages only.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public void AddManagers(IReadOnlyList<string> addresses)
    {
        ArgumentNullException.ThrowIfNull(addresses);
        _mailbox.Post(() =>
        {
            foreach (string address in addresses)
            {
                _managers.Observe(new ManagerPeer("", address), ManagerPicker.ObservationWeight);
            }

            _session.ManagersAdded(addresses);
            _streams.ManagersChanged();
        });
    }

    /// <summary>
    /// Signals that a manager is ready to accept sessions. An agent without a session skips its backoff and tries this manager next.
    /// </summary>
    /// <param name="address">The address in the form host:port.</param>
    /// <exception cref="ArgumentException"><paramref name="address"/> is null or empty.</exception>
    /// <remarks>Intended for use by other Swarm packages only.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public void ReportReadyManager(string address)
    {
        ArgumentException.ThrowIfNullOrEmpty(address);
        _mailbox.Post(() => _session.ManagerReady(address));
    }

    /// <summary>Serves a stream that a gateway or another node has opened on this node's own port.</summary>
    /// <remarks>Intended for use by other Swarm packages only.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public Task ServeDirectAsync(
        IAsyncStreamReader<Api.Ext.TaskFrame> requests,
        IServerStreamWriter<Api.Ext.TaskFrame> responses,
        ServerCallContext context
    )
    {
        ArgumentNullException.ThrowIfNull(context);
        return _direct.ServeAsync(context.GetCaller().NodeId, requests, responses, context.CancellationToken);
    }

    /// <summary>Gets the number of tasks on the node, grouped by their last persisted state.</summary>
    /// <value>A snapshot that omits states with no tasks.</value>
    /// <remarks>Intended for use by other Swarm packages only.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public IReadOnlyDictionary<TaskState, int> TaskCounts => _tasks.Counts;

    /// <summary>Gets whether the node has snapshots, workspaces or tasks that depend on its volumes, as far as it knows itself.</summary>
    /// <remarks>Intended for use by other Swarm packages only.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public Task<bool> HasDataAsync() =>
        _mailbox.RunAsync(async () =>
            _tasks.Assigned.Any(static task => TaskSettings.KeepsFiles(task) || DataLocationRecords.GetExpectedVolumes(task).Length > 0)
            || _tasks.Assigned.Any(static task => task.Slot > 0 && PinnedTasks.IsPinned(task))
            || await _store.HasLayersAsync()
        );

    /// <summary>Gets the reason the node cannot run new tasks, such as a full disk.</summary>
    /// <value>A single-line message, or an empty string if there is no problem. Executor problems are not included.</value>
    /// <remarks>
    /// The agent waits for the initial network cleanup before opening its first session, so managers see that cleanup as a problem only if
    /// it times out.
    /// </remarks>
    public string Problem
    {
        get
        {
            if (_writer.Problem is { Length: > 0 } problem)
            {
                return problem;
            }

            if (_tasks.Problem is { Length: > 0 } missing)
            {
                return missing;
            }

            if (_networks.IsReady)
            {
                return _networks.Problem;
            }

            return "the node has not yet removed the network attachments of old tasks";
        }
    }

    /// <summary>Stops the agent without draining.</summary>
    /// <returns>A task that completes when the agent has stopped.</returns>
    public async ValueTask DisposeAsync() => await StopAsync(drain: false);

    private async Task StartInMailboxAsync(CancellationToken cancellationToken)
    {
        IReadOnlyList<StoredTask> stored = await _store.LoadAsync(cancellationToken);
        await _executors.ConfigureLocalNodeAsync();

        // The store may be missing or stale, so keep all attachments until a manager sends the assignments.
        await _networks.ReconcileAsync(null, _stopping.Token);
        IReadOnlyList<VolumeAssignment> volumes = await _volumes.LoadAsync();
        if (_stopped is not null)
        {
            return;
        }

        _writer.Start(_stopping.Token);
        _data?.Start();
        _tasks.Restore(stored);
        var machine = new AssignmentsMachine(stored.Where(static task => task.IsAssigned).Select(static task => task.Task.Id), volumes);
        _assignments = new AssignmentFollower(machine, _dependencies, _volumes, _tasks, PrepareAsync, _logger);
        _session.Start();
    }

    private async Task DrainInMailboxAsync()
    {
        _shuttingDown = true;
        await _session.AnnounceShutdownAsync(_drainTimeout);
        await _tasks.DrainAsync();
    }

    private async Task StopInMailboxAsync(bool drain)
    {
        if (drain || _drained is not null)
        {
            await (_drained ??= DrainInMailboxAsync());
            if (await CatchUpAsync())
            {
                await _tasks.DrainAsync();
            }

            await _reporter.WhenAllReportedAsync();
            await _volumes.ReleaseUnusedAsync();
            await _tasks.RemoveUnwantedAsync();
        }
        else
        {
            await _session.AnnounceRestartAsync();
            if (await CatchUpAsync())
            {
                await _tasks.RemoveUnwantedAsync();
            }
        }

        _session.Stop();
        _reporter.Stop();
        _volumes.Stop();
        Task detached = _tasks.DetachAsync();
        _stopping.Cancel();
        await (_data?.StopAsync() ?? Task.CompletedTask);
        await detached;
    }

    // Refreshes the assignments so that a run removed just before the application exits does not leak its container. Returns false if no
    // task can outlive the node.
    private async Task<bool> CatchUpAsync()
    {
        if (_assignments is null || !_tasks.Snapshot().Any(static stored => TaskSettings.OutlivesNode(stored.Task)))
        {
            return false;
        }

        await _assignments.RefreshAsync(_mailbox.Time);
        return true;
    }

    private async Task ReconcileAsync(IReadOnlyCollection<string> knownTaskIds)
    {
        try
        {
            await _store.Blobs.PruneAsync(knownTaskIds, CancellationToken.None);
        }
        catch (SwarmException e)
        {
            TaskRunnerLog.BlobsFailed(_logger, e.Message);
        }

        // Reconcile the networks first, because the container engine calls into them when an old container is removed.
        await _networks.ReconcileAsync(knownTaskIds, _stopping.Token);
        if (!_stopping.IsCancellationRequested)
        {
            await _executors.ReconcileAsync(knownTaskIds, _stopping.Token);
        }
    }

    private async Task PrepareAsync(AssignmentsMessage message)
    {
        await _executors.WhenConfiguredAsync();
        await _networks.WhenConfiguredAsync();
        if (message.Type == AssignmentsMessage.Types.Type.Complete && !_stopping.IsCancellationRequested)
        {
            // Keep known tasks that are no longer assigned, because the agent stops those itself.
            _reconciled ??= ReconcileAsync([
                .. _tasks.Snapshot().Select(static task => task.Task.Id).Union(AssignmentsMachine.GetTaskIds(message)),
            ]);
            await _reconciled;
        }
    }

    private static void ConnectToNetworks(IReadOnlyList<IExecutor> executors, INodeNetworks? networks)
    {
        if (networks is null)
        {
            return;
        }

        foreach (IExecutor executor in executors)
        {
            executor.UseNetworks(networks);
        }
    }

    private NodeDependencies CreateDependencies(SwarmAgentOptions options) =>
        new((ITaskNetworks?)options.Networks ?? ITaskNetworks.None, id => _volumes.GetPath(id))
        {
            ReadNodeAddresses = _addresses.ReadAsync,
            WhenVolumesAvailable = (task, token) => _volumes.WaitAsync(task, token),
        };

    private NodeVolumes CreateVolumes(SwarmAgentOptions options, IMailboxFactory mailboxes)
    {
        Mailbox pluginMailbox = options.VolumePlugins is null ? _mailbox : mailboxes.Create($"volumes-{options.NodeId}");
        return new NodeVolumes(options, _mailbox, pluginMailbox, _logger, _stopping.Token)
        {
            GetSecret = _dependencies.GetSecret,
            IsUsed = id => _tasks.IsUsingVolume(id),
        };
    }

    private ExecutorSet CreateExecutors(SwarmAgentOptions options, MonitoredExecutor[] executors, ExecutorMailboxes mailboxes) =>
        new(options, executors, _mailbox, mailboxes, _logger)
        {
            OnProblemChanged = _observer.OnExecutorDescribed,
            Problem = () => Problem,
            DescribeNetworks = limit => _networks.DescribeAsync(limit),
            DescribeVolumes = _volumes.DescribeAsync,
            GetTaskIds = () => _tasks.Snapshot().Select(static task => task.Task.Id),
            OnReconciled = () => _tasks.ContinueWaiting(),
        };

    private AgentNetworks CreateNetworks(SwarmAgentOptions options, IMailboxFactory mailboxes, out Mailbox networksMailbox)
    {
        // Network updates must not be held up by a blocked executor.
        networksMailbox = options.Networks is null ? _mailbox : mailboxes.Create($"networks-{options.NodeId}");
        return new AgentNetworks(options, _mailbox, networksMailbox, _logger) { OnReconciled = () => _tasks.ContinueWaiting() };
    }

    private TaskSet CreateTasks(SwarmAgentOptions options, MonitoredExecutor[] executors, ExecutorMailboxes mailboxes) =>
        new(options, executors, _dependencies, _writer, _mailbox, mailboxes, _logger)
        {
            IsExecutorReady = (executor, task) =>
                _executors.IsReady(executor) && (_networks.IsReady || !TaskManagerMachine.HasNetworks(task)),
            TaskFinished = _volumes.Continue,
        };

    private LoadMeter CreateLoadMeter(SwarmAgentOptions options, UsageReporter usage, IMailboxFactory mailboxes)
    {
        var metrics = options.Metrics.ToDictionary(static m => m.Key, m => (m.Value, mailboxes.Create($"metric-{m.Key}-{options.NodeId}")));
        return new LoadMeter(metrics, usage, () => _tasks.Running, _mailbox.Time);
    }

    private (TaskStreamListener, DirectStreamServer) CreateStreams(
        SwarmAgentOptions options,
        IReadOnlyList<IExecutor> executors,
        UsageReporter usage,
        IRpcConnector connector,
        IMailboxFactory mailboxes
    )
    {
        // Managers send image requests to every node with the Docker runtime. Copying large images must not delay heartbeats.
        bool hasImages = executors.Any(static e => e.Images is not null || e.RuntimeName == RuntimeNames.Docker);
        Mailbox imagesMailbox = hasImages ? mailboxes.Create($"images-{options.NodeId}") : _mailbox;
        var images = new ImageRunner(executors, imagesMailbox, _logger, _stopping.Token);
        var dispatcher = new TaskStreamDispatcher(options, _tasks, _mailbox, _logger)
        {
            NodeHandlers =
            {
                [Kind.Images] = (channel, _) => images.ServeAsync(channel),
                [Kind.MeasureUsage] = usage.ServeAsync,
                [Kind.Data] = ServeDataAsync,
            },
        };
        var direct = new DirectStreamServer(options, dispatcher, _mailbox, _stopping.Token);
        var listener = new TaskStreamListener(
            options,
            _tasks,
            dispatcher,
            connector,
            _managers,
            mailboxes,
            _mailbox,
            _logger,
            _stopping.Token
        )
        {
            ListensWhenIdle = hasImages || _data is not null || options.ReportMachineUsage,
            AccessReceived = direct.SetAccess,
        };
        return (listener, direct);
    }

    private Task ServeDataAsync(TaskChannel channel, CancellationToken closed) =>
        (channel.Request.Data.Offer is null ? _data?.ServeAsync(channel, closed) : _direct.OfferAsync(channel, closed))
        ?? throw new SwarmException(SwarmErrorCode.Unimplemented, "this node cannot keep snapshots because it does not run containers");

    private void WireComponents(SwarmAgentOptions options)
    {
        _tasks.StatusSaved += _reporter.Set;
        _tasks.StatusSaved += _logs.StatusSaved;
        _tasks.Added += _logs.TaskAdded;
        _tasks.Removed += _reporter.Remove;
        _tasks.Removed += _logs.TaskRemoved;

        // Report a full disk immediately, but leave recovery to the next periodic description so that intermittent write failures do not
        // keep reopening the session.
        _writer.Failed += _session.Reopen;
        options.Networks?.WatchDescription(ReopenSession);
    }

    private static void RequireDistinctNames(IReadOnlyList<IExecutor> executors)
    {
        if (executors.GroupBy(static executor => executor.RuntimeName).FirstOrDefault(static group => group.Count() > 1) is { } twice)
        {
            throw new ArgumentException($"two executors are named '{twice.Key}'. Executor names must be unique.");
        }
    }

    private sealed class NoObserver : IAgentObserver;

    private sealed class Events(SwarmAgent agent) : ISessionEvents
    {
        public bool IsExecutorDown => agent._executors.IsExecutorDown;

        public Task<NodeDescription?> DescribeAsync() => agent._executors.DescribeAsync();

        public void OnOpened(SessionConnection connection, string manager)
        {
            agent._addresses.Session = connection;
            agent._reporter.SessionOpened(connection);
            agent._volumes.SessionOpened(connection);
            agent._observer.OnSessionOpened(connection.SessionId, manager);
            agent._networks.Follow(connection);
            agent._scaling.Follow(connection);
            agent._streams.SessionOpened(manager);
            if (agent._shuttingDown)
            {
                // Opening a session clears the earlier shutdown announcement, so send it again.
                _ = agent._session.AnnounceShutdownAsync(agent._drainTimeout);
            }
        }

        public void OnClosed()
        {
            agent._reporter.SessionLost();
            agent._volumes.SessionLost();
            agent._logs.SessionLost();
        }

        public void OnLost(SessionOutput.Lost lost)
        {
            agent._streams.SessionLost();
            agent._observer.OnSessionLost(new SwarmException(CodeOf(lost.Status), lost.Reason) { Reason = lost.ErrorReason });
        }

        public void OnChanged(SessionOutput output)
        {
            switch (output)
            {
                case SessionOutput.Late late:
                    agent._observer.OnSessionLost(new SwarmException(SwarmErrorCode.DeadlineExceeded, late.Reason));
                    break;
                case SessionOutput.Resumed resumed:
                    agent._observer.OnSessionOpened(resumed.SessionId, resumed.Manager);
                    break;
                case SessionOutput.NodeChanged changed:
                    agent._executors.NodeChanged(changed.Node);
                    agent._networks.NodeChanged(changed.Node);
                    agent._load.IsManager = changed.Node.Role == NodeRole.Manager;
                    agent._observer.OnNodeChanged(changed.Node);
                    break;
                case SessionOutput.ManagersChanged changed:
                    agent._managers.Replace(changed.Managers);
                    agent._streams.ManagersChanged();
                    agent._networks.ManagersChanged(changed.Managers);
                    agent._observer.OnManagersChanged(changed.Managers);
                    break;
                case SessionOutput.RootCaChanged changed:
                    agent._observer.OnRootCaChanged(changed.Pem);
                    break;
                case SessionOutput.KeysChanged changed:
                    agent._executors.KeysChanged(changed.Keys);
                    agent._networks.KeysChanged(changed.Keys);
                    agent._observer.OnNetworkKeysChanged(changed.Keys);
                    break;
                default:
                    break;
            }
        }

        public Task<bool> FollowAssignmentsAsync(SessionConnection connection) => agent._assignments!.FollowAsync(connection);

        public Task<bool> FollowSubscriptionsAsync(SessionConnection connection) => agent._logs.FollowAsync(connection);

        // Treat unexpected status codes as transient, since the session can be reopened.
        private static SwarmErrorCode CodeOf(StatusCode status) =>
            status switch
            {
                StatusCode.OK => SwarmErrorCode.Aborted,
                StatusCode.Cancelled
                or StatusCode.Unknown
                or StatusCode.AlreadyExists
                or StatusCode.OutOfRange
                or > StatusCode.Unauthenticated
                or StatusCode.DataLoss => SwarmErrorCode.Unavailable,
                _ => RpcErrors.ToErrorCode(status),
            };
    }
}
