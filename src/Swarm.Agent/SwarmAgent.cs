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
using Swarm.Runtime;
using Swarm.Runtime.Internal;

namespace Swarm.Agent;

/// <summary>
/// The worker part of a node. Keeps a session with a manager, runs the assigned tasks with its executors, and reports their states. It also
/// sends the output of tasks to managers that request it. Tasks continue without managers. After a crash of the agent, tasks also continue
/// if their executor supports it. Public methods are thread-safe.
/// </summary>
/// <remarks>
/// Can be started and stopped once. The caller owns the executors, the state store and the connector, and must dispose them after the
/// agent. Sessions, assignments and task states follow the rules of SwarmKit's agent.
/// </remarks>
public sealed class SwarmAgent : IAsyncDisposable
{
    private readonly Mailbox _mailbox;
    private readonly ITaskStateStore _store;
    private readonly ExecutorSet _executors;
    private readonly AgentNetworks _networks;
    private readonly ClusterAddressReader _addresses;
    private readonly StateWriter _writer;
    private readonly TaskSet _tasks;
    private readonly StatusReporter _reporter;
    private readonly LogPublisher _logs;
    private readonly RequestFollower _requests;
    private readonly TaskStreamListener _streams;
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

    // Removes the work of all tasks that the node does not have. Null until a manager has sent the tasks of the node.
    private Task? _reconciled;
    private Task? _drained;
    private Task? _stopped;
    private readonly TimeSpan _drainTimeout;
    private bool _shuttingDown;

    /// <summary>Creates an agent. Call <see cref="StartAsync"/> to start it.</summary>
    /// <param name="options">The settings. The constructor validates them.</param>
    /// <param name="executors">The executors. A task uses the first executor that can run it.</param>
    /// <param name="store">Stores the tasks of the agent.</param>
    /// <param name="connector">Connects to managers.</param>
    /// <param name="managers">The managers to try first. The agent updates this list with the managers of the cluster. The agent uses the
    /// picker only in its mailbox. Other code may use it at the same time only if the picker is thread-safe.</param>
    /// <param name="mailboxes">Creates the mailbox of the agent and provides its clock.</param>
    /// <param name="random">The source of random delays. Only the agent may use it from now on.</param>
    /// <param name="observer">Receives what managers report about the node. Can be null.</param>
    /// <param name="logger">The logger. Null disables logging.</param>
    /// <exception cref="ArgumentException">An option is invalid, or two executors have the same name.</exception>
    public SwarmAgent(
        SwarmAgentOptions options,
        IReadOnlyList<IExecutor> executors,
        ITaskStateStore store,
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
        _mailbox = mailboxes.CreateVital($"agent-{options.NodeId}");
        _store = store;
        _managers = managers;
        _observer = observer ?? new NoObserver();

        var executorMailboxes = new ExecutorMailboxes(options, mailboxes);
        _addresses = new ClusterAddressReader(_mailbox, options.RpcTimeout);
        _dependencies = CreateDependencies(options);
        _volumes = CreateVolumes(options, mailboxes);
        MonitoredExecutor[] monitored = [.. executors.Select(executor => new MonitoredExecutor(executor, _mailbox.Time, _logger))];
        _executors = CreateExecutors(options, monitored, executorMailboxes);
        Array.ForEach(monitored, executor => executor.ProblemChanged += _executors.ReportProblems);
        _networks = CreateNetworks(options, mailboxes, out Mailbox networksMailbox);
        _writer = new StateWriter(store, _mailbox, options.RetryDelay, _logger);
        _tasks = CreateTasks(options, monitored, executorMailboxes);
        _reporter = new StatusReporter(options, _mailbox, _logger);
        _logs = new LogPublisher(new LogsMachine(options), _tasks, _mailbox, _logger);
        _requests = CreateRequests(options, executors, connector, mailboxes, networksMailbox, out _load);
        _streams = new TaskStreamListener(options, _tasks, connector, managers, mailboxes, _mailbox, _logger, _stopping.Token);
        var machine = new SessionMachine(options, managers, random)
        {
            HasStableDescription = options.Networks is null && executors.All(static executor => executor is InProcessExecutor),
        };
        _session = new SessionRunner(options, machine, connector, _mailbox, new Events(this), _logger);
        ConnectParts(options);
    }

    /// <summary>
    /// Reads the state store and continues the stored tasks. Then the agent starts to connect to a manager. This method does not wait for a
    /// manager, because tasks can run without one. It also does not wait long for an executor or a plugin that does not respond. Then only
    /// the tasks that need it wait. The store can be lost or old. So the work of unknown tasks also continues, until a manager has sent the
    /// tasks of the node.
    /// </summary>
    /// <param name="cancellationToken">Cancels the wait for the state store.</param>
    /// <returns>Completes when the stored tasks continue.</returns>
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
    /// Stops the agent. With <paramref name="drain"/>, the agent first announces the shutdown to the manager, so that the manager can start
    /// replacement tasks immediately. Then it stops all tasks within their grace periods, which takes at most
    /// <see cref="SwarmAgentOptions.DrainTimeout"/>. It reports their states, and removes the tasks of deleted services. Without
    /// <paramref name="drain"/>, tasks keep running if their executor supports it, and the next agent continues them. The agent announces
    /// the restart, so that the manager waits longer before it replaces them. Tasks inside this process end with the process. A second
    /// call waits for the first.
    /// </summary>
    /// <param name="drain">True to stop the tasks.</param>
    /// <returns>Completes when the agent has stopped.</returns>
    public Task StopAsync(bool drain) => _mailbox.RunAsync(() => _stopped ??= StopInMailboxAsync(drain));

    /// <summary>Announces the shutdown and stops all tasks, like <see cref="StopAsync"/>. The session stays open until that call.</summary>
    /// <returns>Completes when the tasks have stopped.</returns>
    /// <remarks>Only for other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public Task DrainAsync() => _mailbox.RunAsync(() => _stopped ?? (_drained ??= DrainInMailboxAsync()));

    /// <summary>Connects again and keeps the same session. Call this method after the node's certificate was renewed.</summary>
    /// <remarks>Only for other Swarm packages.</remarks>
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
    /// Adds managers that the agent can try. Call this method if the known managers are lost and others were found. An agent without a
    /// session connects immediately.
    /// </summary>
    /// <param name="addresses">The addresses in the form host:port.</param>
    /// <remarks>Only for other Swarm packages.</remarks>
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
        });
    }

    /// <summary>
    /// Reports that a manager can open a session now. An agent without a session ends its backoff, and tries this manager next.
    /// </summary>
    /// <param name="address">The address in the form host:port.</param>
    /// <exception cref="ArgumentException"><paramref name="address"/> is null or empty.</exception>
    /// <remarks>Only for other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public void ReportReadyManager(string address)
    {
        ArgumentException.ThrowIfNullOrEmpty(address);
        _mailbox.Post(() => _session.ManagerReady(address));
    }

    /// <summary>Gets the number of tasks on the node by state. The states are those that the agent has written to its store.</summary>
    /// <value>A new copy for each call, without states that have no tasks.</value>
    /// <remarks>Only for other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public IReadOnlyDictionary<TaskState, int> TaskCounts => _tasks.Counts;

    /// <summary>Gets the reason why the node cannot run new tasks, for example because its disk is full.</summary>
    /// <value>One line, without the problems of executors. Empty if there is no problem.</value>
    /// <remarks>
    /// The first session starts after the timeout for the networks. So a node with networks that respond in time reports no problem.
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

            return "the networks of the node have not yet removed the connections of old tasks";
        }
    }

    /// <summary>Gets all tasks of the node with their last observed status.</summary>
    /// <returns>The tasks, ordered by id. Do not change them.</returns>
    public Task<IReadOnlyList<StoredTask>> GetTasksAsync() => _mailbox.InvokeAsync(_tasks.Snapshot);

    /// <summary>Stops the agent without draining.</summary>
    /// <returns>Completes when the agent has stopped.</returns>
    public async ValueTask DisposeAsync() => await StopAsync(drain: false);

    private async Task StartInMailboxAsync(CancellationToken cancellationToken)
    {
        IReadOnlyList<StoredTask> stored = await _store.LoadAsync(cancellationToken);
        await _executors.ConfigureOwnNodeAsync();

        // The store can be lost or old. Only a manager knows which tasks the node has.
        await _networks.ReconcileAsync(null, _stopping.Token);
        IReadOnlyList<VolumeAssignment> volumes = await _volumes.LoadAsync();
        if (_stopped is not null)
        {
            return;
        }

        _writer.Start(_stopping.Token);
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
        await detached;
    }

    // An application may exit right after it has removed a run. If that removal is still on its way, the container would stay behind.
    // Returns false if the node has no such tasks.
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

        // When an executor removes an old container, the engine of the container calls the networks.
        await _networks.ReconcileAsync(knownTaskIds, _stopping.Token);
        if (!_stopping.IsCancellationRequested)
        {
            await _executors.ReconcileAsync(knownTaskIds, _stopping.Token);
        }
    }

    // Prepares the node for a message with assignments.
    private async Task PrepareAsync(AssignmentsMessage message)
    {
        await _executors.WhenConfiguredAsync();
        await _networks.WhenConfiguredAsync();
        if (message.Type == AssignmentsMessage.Types.Type.Complete && !_stopping.IsCancellationRequested)
        {
            // The agent itself ends the tasks that it knows and the managers do not.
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
        new((ITaskNetworks?)options.Networks ?? NoTaskNetworks.Instance, id => _volumes.GetPath(id))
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
        // The content of the networks must not wait for executors that block.
        networksMailbox = options.Networks is null ? _mailbox : mailboxes.Create($"networks-{options.NodeId}");
        return new AgentNetworks(options, _mailbox, networksMailbox, _logger) { OnReconciled = () => _tasks.ContinueWaiting() };
    }

    private TaskSet CreateTasks(SwarmAgentOptions options, MonitoredExecutor[] executors, ExecutorMailboxes mailboxes) =>
        new(options, executors, _dependencies, _writer, _mailbox, mailboxes, _logger)
        {
            IsExecutorReady = (executor, task) =>
                _executors.IsReady(executor) && (_networks.IsReady || !TaskManagerMachine.HasNetworks(task)),
            Ended = _volumes.Continue,
        };

    private RequestFollower CreateRequests(
        SwarmAgentOptions options,
        IReadOnlyList<IExecutor> executors,
        IRpcConnector connector,
        IMailboxFactory mailboxes,
        Mailbox networksMailbox,
        out LoadMeter load
    )
    {
        // Copying large images must not delay the heartbeats.
        Mailbox imagesMailbox = executors.Any(static e => e.Images is not null) ? mailboxes.Create($"images-{options.NodeId}") : _mailbox;
        var usage = new UsageReporter(options, () => _tasks.Running, _mailbox, _logger);
        var metrics = options.Metrics.ToDictionary(static m => m.Name, m => (m, mailboxes.Create($"metric-{m.Name}-{options.NodeId}")));
        load = new LoadMeter(metrics, usage, () => _tasks.Running, _mailbox.Time);
        return new RequestFollower(
            options,
            usage,
            new LoadReporter(options, load, _mailbox, networksMailbox, _logger, _stopping.Token),
            new ImageRunner(executors, connector, imagesMailbox, _logger, _stopping.Token),
            _mailbox,
            _logger
        );
    }

    private void ConnectParts(SwarmAgentOptions options)
    {
        _tasks.StatusSaved += _reporter.Set;
        _tasks.StatusSaved += _logs.StatusSaved;
        _tasks.Added += _logs.TaskAdded;
        _tasks.Removed += _reporter.Remove;
        _tasks.Removed += _logs.TaskRemoved;

        // Reports a full disk immediately. The next regular description reports the end of the problem. So the node does not open many
        // sessions if writes succeed and fail by turns.
        _writer.Failed += _session.Reopen;
        options.Networks?.WatchDescription(ReopenSession);
    }

    private static void RequireDistinctNames(IReadOnlyList<IExecutor> executors)
    {
        if (executors.GroupBy(static executor => executor.RuntimeName).FirstOrDefault(static group => group.Count() > 1) is { } twice)
        {
            throw new ArgumentException($"two executors have the name '{twice.Key}'. Each executor needs its own name.");
        }
    }

    private sealed class NoObserver : IAgentObserver;

    private sealed class Events(SwarmAgent agent) : ISessionEvents
    {
        public Task<NodeDescription?> DescribeAsync() => agent._executors.DescribeAsync();

        public void OnOpened(SessionConnection connection, string manager)
        {
            agent._addresses.Session = connection;
            agent._reporter.SessionOpened(connection);
            agent._volumes.SessionOpened(connection);
            agent._observer.OnSessionOpened(connection.SessionId, manager);
            agent._networks.Follow(connection);
            agent._requests.Follow(connection, manager);
            agent._streams.SessionOpened(manager);
            if (agent._shuttingDown)
            {
                // A new session cancels the announcement of the previous session.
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
                case SessionOutput.NodeChanged changed:
                    agent._executors.NodeChanged(changed.Node);
                    agent._networks.NodeChanged(changed.Node);
                    agent._load.IsManager = changed.Node.Role == NodeRole.Manager;
                    agent._observer.OnNodeChanged(changed.Node);
                    break;
                case SessionOutput.ManagersChanged changed:
                    agent._managers.Replace(changed.Managers);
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

        // A session that ends for another reason can be opened again.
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
