// SPDX-License-Identifier: Apache-2.0
using Swarm.Agent;
using Swarm.Api;
using Swarm.Client;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Hosting.Internal;
using Swarm.Manager;
using Swarm.Rpc;

namespace Swarm.Hosting.Lifecycle;

/// <summary>
/// Starts and stops the node's components as directed by <see cref="NodeLifecycleMachine"/>, and feeds back the results. Use only on the node's
/// mailbox, except for members marked thread-safe.
/// </summary>
internal sealed class NodeLifecycleRunner : IDisposable
{
    private readonly NodeContext _context;
    private readonly NodeLifecycleMachine _machine;
    private readonly MonotonicClock _clock;
    private readonly MailboxTimer _timer;
    private readonly Queue<NodeLifecycleInput> _inputs = new();
    private readonly Dictionary<UserCall, TaskCompletionSource> _calls = [];
    private readonly ManagerAddress _address;
    private readonly AddressWatch _addressWatch;
    private readonly KnownManagers _managers;
    private readonly NodeKeys _keys;
    private readonly ClusterEntry _entry;
    private readonly ManagerRunner _manager;
    private readonly AgentRunner _agent;
    private readonly DirectPort _port;
    private readonly Handover _handover;

    private readonly SeededRandom _random;
    private CancellationTokenSource _stopping = new();
    private CancellationTokenSource? _managerStart;
    private CertificateRenewer? _renewer;
    private Task _addressWatching = Task.CompletedTask;
    private Exception? _stopError;
    private bool _isStepping;
    private bool _isStopping;

    public NodeLifecycleRunner(NodeContext context, TaskStarts taskStarts)
    {
        _context = context;
        _machine = new NodeLifecycleMachine(context.Options.StartTimeout);
        _clock = new MonotonicClock(context.Time);
        _timer = new MailboxTimer(context.Mailbox, () => _clock.Now, () => Step(new NodeLifecycleInput.Ticked()));
        _random = new SeededRandom(context.Dependencies.Seed, 2);
        _address = new ManagerAddress(() => context.Addresses, context.Dependencies.Transport, context.Dependencies.Identity);
        _addressWatch = new AddressWatch(context, _address, () => Step(new NodeLifecycleInput.AddressChanged()));
        _managers = new KnownManagers(context, _address);
        _keys = new NodeKeys(context, () => _renewer?.RenewNow());
        _entry = new ClusterEntry(context, _keys, _managers);
        _port = new DirectPort(context, _managers, () => Agent);
        context.Dependencies.Manager.BindDirectStreams = () => _port.Service;
        _manager = new ManagerRunner(
            context,
            _keys,
            _address,
            _managers,
            taskStarts,
            OnManagerAccepted,
            OnLeaderFound,
            logFailed: error => Step(new NodeLifecycleInput.ManagerLogFailed(error)),
            removed: withNode => Step(new NodeLifecycleInput.MemberRemoved(withNode)),
            foundCopy: () => Step(new NodeLifecycleInput.CopyFound())
        );
        Router = new ManagerRouter(context, _manager, _address, _managers);
        _agent = new AgentRunner(context, _manager, _address, _managers, Router, _port, Step);
        _handover = new Handover(context, _manager, _agent);
        _managers.Found = _agent.AddManagers;
        Load = new LoadMonitor(
            context.Dependencies.Mailboxes,
            context.Quiescence,
            () => Manager?.Consensus.OldestWriteAge ?? TimeSpan.Zero,
            context.Logger
        );
        Client = new SwarmClient(Router.ControlApi, context.Time) { NodeConnector = Router };
    }

    /// <summary>Gets the local manager, or null if it is not running. Thread-safe.</summary>
    public SwarmManager? Manager => _manager.Manager;

    /// <summary>Gets the replicated log of the running or starting manager, or null if there is none.</summary>
    public ManagerConsensus? Consensus => _manager.Consensus;

    /// <summary>Gets the agent, or null if there is none. Thread-safe.</summary>
    public SwarmAgent? Agent => _agent.Agent;

    /// <summary>Gets the known managers. Reading their addresses is thread-safe.</summary>
    public KnownManagers Managers => _managers;

    /// <summary>Gets the monitor for this host's thread pool, garbage collector and disk. Thread-safe.</summary>
    public LoadMonitor Load { get; }

    /// <summary>Gets the router that picks a manager for this host's calls. Thread-safe.</summary>
    public ManagerRouter Router { get; }

    /// <summary>Gets a client that calls the local manager or a remote one. Thread-safe.</summary>
    public SwarmClient Client { get; }

    /// <summary>Gets or sets a callback that runs on the node's mailbox whenever the manager starts after node startup.</summary>
    public Action? OnPromoted { get; set; }

    /// <summary>Gets whether the node is configured to create a cluster, join one or do neither when it has none.</summary>
    public EntryKind ConfiguredEntry => _entry.Configured;

    /// <summary>Gets whether the node can create or join a cluster, or load its identity again.</summary>
    public bool CanEnter => _machine.CanEnter;

    /// <summary>Gets the node's cluster membership state.</summary>
    public SwarmNodeState State => _machine.State;

    /// <summary>Loads the node's identity and starts its components.</summary>
    /// <param name="otherwise">What to do if the node does not belong to a cluster yet.</param>
    /// <param name="cancellationToken">Cancels startup and stops anything already started.</param>
    public Task EnterAsync(EntryKind otherwise, CancellationToken cancellationToken)
    {
        _context.Change(static state => state.WithoutProblems());
        var enter = new NodeLifecycleInput.Enter(otherwise)
        {
            ForcesNewCluster = _context.ForcesNewCluster,
            RejoinsAutomatically = _context.Membership.RejoinsAutomatically,
            IsEphemeral = _context.IsEphemeral,
            LeaderSelectsManagers = _context.Options.DesiredManagers is not null,
            WaitsForCluster = _context.WaitsForCluster,
        };
        return CallAsync(UserCall.Enter, enter, cancellationToken);
    }

    /// <summary>Leaves the cluster and deletes its state.</summary>
    /// <param name="force">True to leave without being demoted first, and even with the last copy of some data.</param>
    /// <param name="cancellationToken">Cancels the wait for the demotion.</param>
    public async Task LeaveAsync(bool force, CancellationToken cancellationToken)
    {
        if (!force && State is SwarmNodeState.Manager or SwarmNodeState.Worker)
        {
            await new LeaveCheck(_context, Router, _agent).RequireNoLastCopyAsync(cancellationToken);
        }

        await CallAsync(UserCall.Leave, new NodeLifecycleInput.Leave(force), cancellationToken);
    }

    /// <summary>
    /// Stops all components without leaving the cluster, so that the node can reenter it. Tasks keep running where possible.
    /// </summary>
    /// <exception cref="SwarmException">The node is not running.</exception>
    /// <exception cref="OperationCanceledException">The node stopped permanently.</exception>
    public Task PauseAsync() => CallAsync(UserCall.Pause, new NodeLifecycleInput.Pause(), CancellationToken.None);

    /// <inheritdoc cref="Handover.Begin"/>
    public void BeginHandover()
    {
        if (_machine.Phase == SwarmNodePhase.Running)
        {
            _handover.Begin();
        }
    }

    /// <summary>Stops the node permanently.</summary>
    public async Task StopAsync(bool endTasks)
    {
        _isStopping = true;
        BeginHandover();
        await _handover.WaitAsync();
        await CallAsync(UserCall.Stop, new NodeLifecycleInput.Stop(endTasks), CancellationToken.None);
    }

    /// <summary>Stops the node's tasks if they are set to stop with the host, leaving the node running. Does not throw.</summary>
    /// <param name="limit">The maximum time to wait, or null for no limit.</param>
    /// <param name="cancellationToken">Cancels the wait.</param>
    public async Task DrainAsync(TimeSpan? limit, CancellationToken cancellationToken)
    {
        if (!_context.StopsTasks || _isStopping || _machine.Phase != SwarmNodePhase.Running || Agent is not { TaskCounts.Count: > 0 } agent)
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
    }

    /// <summary>Sets whether tasks stop with the node. Thread-safe.</summary>
    public void SetStopsTasks(bool stopsTasks) =>
        _context.Change(state => state with { StopsTasks = stopsTasks, KeepsIrreplaceableTasks = !stopsTasks });

    /// <summary>Stops the node's components on the first unhandled exception. Thread-safe.</summary>
    /// <remarks>
    /// The failed component is in an unknown state. Stopping and letting other nodes take over is safer than risking a misbehaving leader.
    /// </remarks>
    public void OnUnhandledException(object? sender, MailboxExceptionEventArgs e)
    {
        HostingLog.UnhandledException(_context.Logger, e.MailboxName, e.Exception);
        string error =
            $"unexpected error in node component '{e.MailboxName}': {e.Exception.Message.TrimEnd('.')}. "
            + "See the log for details, and restart the application";
        if (_context.Change(state => state.UnhandledError.Length > 0 ? state : state with { UnhandledError = error }))
        {
            _context.Mailbox.Post(() => Step(new NodeLifecycleInput.Faulted(e.Exception)));
        }
    }

    /// <summary>Releases the timer. May be called from any thread once the node has stopped.</summary>
    public void Dispose()
    {
        _stopping.Dispose();
        _timer.Stop();
    }

    // Calls of the same kind share one result.
    private async Task CallAsync(UserCall call, NodeLifecycleInput input, CancellationToken cancellationToken)
    {
        _calls.TryAdd(call, new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously));
        Task ended = _calls[call].Task;
        Step(input);
        using (cancellationToken.Register(() => _context.Mailbox.Post(() => Step(new NodeLifecycleInput.Cancel(call)))))
        {
            await ended;
        }
    }

    // Executing an output can raise a new input. Queue it so that the current input's outputs all run first.
    private void Step(NodeLifecycleInput input)
    {
        _inputs.Enqueue(input);
        if (_isStepping)
        {
            return;
        }

        _isStepping = true;
        while (_inputs.TryDequeue(out NodeLifecycleInput? next))
        {
            IReadOnlyList<NodeLifecycleOutput> outputs = _machine.Step(next, _clock.Now);
            _context.Change(state => state with { Phase = _machine.Phase, State = _machine.State });
            foreach (NodeLifecycleOutput output in outputs)
            {
                try
                {
                    Execute(output);
                }
                catch (Exception e)
                {
                    // Otherwise, node startup and shutdown would hang.
                    HostingLog.StepFailed(_context.Logger, output.GetType().Name, e);
                    _inputs.Enqueue(new NodeLifecycleInput.Faulted(e));
                }
            }
        }

        _isStepping = false;
        _timer.Set(_machine.NextDue);
    }

    private void SetManagerProblem(string problem) => _context.Change(state => state with { ManagerProblem = problem });

    private void SetStateReason(string reason) => _context.Change(state => state with { StateReason = reason });

    private void OnManagerAccepted()
    {
        _renewer?.OnManagerAccepted();
        Step(new NodeLifecycleInput.ManagerAccepted());
    }

    // Point the agent at the local manager. Its backoff grew while there was no leader, and the other managers may be down or have moved.
    private void OnLeaderFound() => _agent.Agent?.ReportReadyManager(_address.Local);

    private void Execute(NodeLifecycleOutput output)
    {
        switch (output)
        {
            case NodeLifecycleOutput.LoadIdentity:
                _context.Mailbox.Observe(RunAsync(LoadIdentity, static e => new NodeLifecycleInput.EntryFailed(e)));
                break;
            case NodeLifecycleOutput.CreateIdentity create:
                if (create.Kind != EntryKind.Create)
                {
                    _context.ReportWait("waiting for the cluster to accept this node");
                }

                _context.Mailbox.Observe(
                    RunAsync(
                        () => _entry.CreateIdentityAsync(create.Kind, _stopping.Token),
                        static e => new NodeLifecycleInput.EntryFailed(e)
                    )
                );
                break;
            case NodeLifecycleOutput.StartRenewal:
                StartRenewal();
                break;
            case NodeLifecycleOutput.RenewCertificate:
                _renewer!.RenewNow();
                break;
            case NodeLifecycleOutput.StartAgent agent:
                _context.Mailbox.Observe(
                    RunAsync(
                        () => _agent.StartAsync(_renewer!, _random, agent.IsOnlyManager, _stopping.Token),
                        static e => new NodeLifecycleInput.AgentFailed(e)
                    )
                );
                break;
            case NodeLifecycleOutput.StopAgent stop:
                _context.Mailbox.Observe(StopPartAsync(() => StopAgentAsync(stop.StopTasks), new NodeLifecycleInput.AgentStopped()));
                break;
            case NodeLifecycleOutput.StartManager:
                _context.Mailbox.Observe(
                    RunAsync(StartManagerAsync, e => new NodeLifecycleInput.ManagerFailed(e, _managers.KnewOtherManagers()))
                );
                break;
            case NodeLifecycleOutput.CancelManagerStart:
                _managerStart?.Cancel();
                break;
            case NodeLifecycleOutput.StopManager:
                _context.Mailbox.Observe(StopPartAsync(StopManagerAsync, new NodeLifecycleInput.ManagerStopped()));
                break;
            case NodeLifecycleOutput.DeleteManagerData:
                _context.Mailbox.Observe(RunAsync(DeleteManagerDataAsync, static e => new NodeLifecycleInput.ManagerDataDeleted(e)));
                break;
            case NodeLifecycleOutput.CancelAll:
                _stopping.Cancel();
                break;
            case NodeLifecycleOutput.DeleteIdentity:
                _entry.DeleteIdentity();
                break;
            case NodeLifecycleOutput.Close close:
                _context.Mailbox.Observe(RunAsync(() => CloseAsync(close.DeletesState), static e => new NodeLifecycleInput.Closed(e)));
                break;
            case NodeLifecycleOutput.ResetOptions:
                _context.Change(static state => state.WithoutProblems());
                _context.ResetOptions();
                break;
            case NodeLifecycleOutput.Demote:
                _context.Mailbox.Observe(DemoteAsync());
                break;
            case NodeLifecycleOutput.RequestNewLog:
                _context.Mailbox.Observe(RequestNewLogAsync());
                break;
            default:
                Report(output);
                break;
        }
    }

    // Every operation produces exactly one input, even if it throws.
    private async Task RunAsync(Func<Task<NodeLifecycleInput>> operation, Func<Exception, NodeLifecycleInput> onError)
    {
        NodeLifecycleInput result;
        try
        {
            result = await operation();
        }
        catch (Exception e)
        {
            result = onError(e);
        }

        Step(result);
    }

    private Task<NodeLifecycleInput> LoadIdentity()
    {
        if (_stopping.IsCancellationRequested)
        {
            _stopping.Dispose();
            _stopping = new CancellationTokenSource();
        }

        return _entry.LoadAsync(_stopping.Token);
    }

    private void StartRenewal()
    {
        SwarmNodeDependencies dependencies = _context.Dependencies;
        _renewer = new CertificateRenewer(
            _context.Enroller,
            _context.Credentials,
            dependencies.Identity,
            dependencies.Issuer,
            _context.Mailbox,
            _random.Fork(),
            () => Router.ForCertificates,
            _context.Logger,
            problem => _context.Change(state => state.WithRenewal(problem))
        )
        {
            // Delete the old root key file kept by the cluster's creator. The new key is in the log.
            RootReplacing = dependencies.Identity.RemoveRootKey,
            FindValid = cancel => _entry.FindValidAsync(Manager?.Writer.Committed, cancel),
            IsManagerInLocalLog = () => _manager.HasLeader && _manager.IsManagerInLocalLog,
            IsTemporary = _entry.HasTemporaryCertificate,
            Renewed = () =>
            {
                _agent.Agent?.ReopenSession();
                Step(new NodeLifecycleInput.CertificateRenewed(_context.Current.Role));
            },
        };
        _renewer.Start(_stopping.Token);
        _addressWatching = _addressWatch.RunAsync(_stopping.Token);
        Router.Open();
    }

    private Task StopAgentAsync(bool endTasks)
    {
        string tasks = endTasks ? "is stopping its tasks" : "is leaving its tasks running where possible";
        HostingLog.NodeStopping(_context.Logger, _context.Current.NodeId, tasks);
        return _agent.StopAsync(endTasks, _machine.WillNotReturn);
    }

    private async Task<NodeLifecycleInput> StartManagerAsync()
    {
        (ClusterBootstrap? bootstrap, bool isNewCluster) = _entry.TakeBootstrap();
        using var start = CancellationTokenSource.CreateLinkedTokenSource(_stopping.Token);
        if (!isNewCluster && _managers.KnewOtherManagers())
        {
            _context.ReportWait("waiting for the other managers");
        }

        _managerStart = start;
        try
        {
            await _port.CloseAsync();
            await _manager.StartAsync(bootstrap, isNewCluster, _stopping.Token, start.Token);
        }
        finally
        {
            _managerStart = null;
        }

        if (isNewCluster && NodeAddresses.LacksAddress(_context.Addresses.Advertise, _context.Addresses.Listen))
        {
            HostingLog.OnlyLocalAddress(_context.Logger, _address.Advertised);
        }

        _agent.AddManagers([_address.Local]);
        return new NodeLifecycleInput.ManagerStarted();
    }

    private async Task StopManagerAsync()
    {
        await _manager.TransferLeadershipAsync();
        await _manager.StopAsync();
    }

    private async Task<NodeLifecycleInput> DeleteManagerDataAsync()
    {
        await KeepLogUnlessRemovedAsync();
        _keys.DeleteManagerData();
        return new NodeLifecycleInput.ManagerDataDeleted();
    }

    private async Task KeepLogUnlessRemovedAsync()
    {
        ManagerStateDirectory directory = _context.Dependencies.ManagerState;
        if (directory.HasKeys && await _manager.FindReasonToKeepLogAsync() is { } reason && directory.ArchiveLog(reason) is { } path)
        {
            HostingLog.LogKept(_context.Logger, _context.Current.NodeId, path, reason);
        }
    }

    private async Task DemoteAsync()
    {
        string nodeId = _context.Current.NodeId;
        try
        {
            if (Manager is null)
            {
                throw new SwarmException(
                    SwarmErrorCode.FailedPrecondition,
                    $"this node's manager component is not running ({_context.State.ManagerProblem}). "
                        + $"First run 'swarmctl node demote {nodeId}' on another manager (in C#: Nodes.UpdateAsync)."
                );
            }

            await Client.Nodes.UpdateAsync(nodeId, static spec => spec.DesiredRole = NodeRole.Worker, _stopping.Token);
        }
        catch (Exception e)
        {
            Step(new NodeLifecycleInput.DemotionFailed(e));
        }
    }

    private async Task RequestNewLogAsync()
    {
        CancellationToken stopping = _stopping.Token;
        try
        {
            await Client.Nodes.UpdateAsync(_context.Current.NodeId, static spec => spec.DesiredRole = NodeRole.Worker, stopping);
        }
        catch (Exception e)
        {
            if (!stopping.IsCancellationRequested)
            {
                Step(new NodeLifecycleInput.NewLogRejected(e));
            }
        }
    }

    private async Task<NodeLifecycleInput> CloseAsync(bool deletesState)
    {
        if (_renewer is { } renewer)
        {
            await renewer.StopAsync();
        }

        _renewer = null;
        await _addressWatching;
        await _port.CloseAsync();
        bool isRemoved = !deletesState && await _handover.TryRemoveNodeAsync(Router.Others);
        if (deletesState && State != SwarmNodeState.Leaving)
        {
            await KeepLogUnlessRemovedAsync();
        }

        await Router.CloseAsync();
        _keys.Close();
        if (deletesState || isRemoved)
        {
            await _entry.DeleteClusterStateAsync();
        }

        Exception? error = _stopError;
        _stopError = null;
        return new NodeLifecycleInput.Closed(error);
    }

    // Keep stopping the other components if one fails, and report the first error.
    private async Task StopPartAsync(Func<Task> stop, NodeLifecycleInput stopped)
    {
        try
        {
            await stop();
        }
        catch (Exception e)
        {
            _stopError ??= e;
        }

        Step(stopped);
    }

    private void Report(NodeLifecycleOutput output)
    {
        string nodeId = _context.Credentials.Current?.NodeId ?? "";
        string clusterId = _context.Credentials.Current?.Organization ?? "";
        switch (output)
        {
            case NodeLifecycleOutput.CallCompleted ended:
                OnCallCompleted(ended.Call, ended.Error);
                break;
            case NodeLifecycleOutput.ManagerRunning works:
                SetManagerProblem("");
                if (works.ShouldLog)
                {
                    HostingLog.RoleChanged(_context.Logger, nodeId, _context.Current.Role);
                    _context.Mailbox.Post(() => OnPromoted?.Invoke());
                }

                break;
            case NodeLifecycleOutput.ManagerEnded ended:
                SetManagerProblem("");
                if (ended.IsWorker)
                {
                    HostingLog.RoleChanged(_context.Logger, nodeId, _context.Current.Role);
                }

                if (Agent is not null)
                {
                    _port.Reopen();
                }

                break;
            case NodeLifecycleOutput.ManagerFailed failed:
                OnManagerFailed(failed, nodeId);
                break;
            case NodeLifecycleOutput.NewLogRejected rejected:
                HostingLog.NewLogRejected(_context.Logger, nodeId, rejected.Error.Message);
                break;
            case NodeLifecycleOutput.Interrupted interrupted:
                SetStateReason(interrupted.Reason);
                HostingLog.Interrupted(_context.Logger, nodeId, interrupted.Reason);
                break;
            case NodeLifecycleOutput.MemberRemoved when _handover.HasBegun:
                break;
            case NodeLifecycleOutput.MemberRemoved:
                HostingLog.ManagerRemoved(_context.Logger, nodeId);
                break;
            case NodeLifecycleOutput.NodeRemoved:
                // Keep the agent reconnecting, because the report may come from a manager without quorum. Tasks stop only when the managers
                // request it.
                HostingLog.Removed(_context.Logger, nodeId, clusterId);
                break;
            default:
                throw new InvalidOperationException($"the output {output} is not supported");
        }
    }

    private void OnCallCompleted(UserCall call, Exception? error)
    {
        if (call == UserCall.Enter && error is not null)
        {
            SetStateReason(State is SwarmNodeState.Locked or SwarmNodeState.Failed ? error.Message : "");
        }
        else if (call == UserCall.Enter && State is SwarmNodeState.Worker or SwarmNodeState.Manager)
        {
            string directory = _context.Dependencies.ManagerState.Path;
            HostingLog.NodeRunning(
                _context.Logger,
                _context.Current.NodeId,
                _context.Current.Organization,
                _context.Current.Role,
                directory
            );
            if (_context.Dependencies.Storage is { IsTemporary: true, IsDeployed: false } && Manager?.Consensus.Members.All.Count == 1)
            {
                HostingLog.NoVolume(_context.Logger, directory, StateStorage.SingleHostRisk);
            }
        }

        if (!_calls.Remove(call, out TaskCompletionSource? waiting) && call == UserCall.Enter)
        {
            OnReentered(error);
        }

        if (error is null)
        {
            waiting?.SetResult();
        }
        else
        {
            waiting?.SetException(error);
        }
    }

    // Handles an automatic restart, which no caller is awaiting.
    private void OnReentered(Exception? error)
    {
        if (error is null && Manager is not null)
        {
            _context.Mailbox.Post(() => OnPromoted?.Invoke());
        }
        else if (error is not (null or OperationCanceledException))
        {
            SetStateReason(error.Message);
            HostingLog.OutsideCluster(_context.Logger, State, error.Message);
        }
    }

    private void OnManagerFailed(NodeLifecycleOutput.ManagerFailed failed, string nodeId)
    {
        string reason = failed.Error.Message;
        SetManagerProblem(reason);
        if (failed.RetryDelay is null && _context.Options.DesiredManagers is not null)
        {
            SetManagerProblem(
                $"{reason.TrimEnd('.')}. The node is requesting demotion. "
                    + "The leader will then promote another node or give this one a new log"
            );
            HostingLog.LogUnusable(_context.Logger, nodeId, _context.State.ManagerProblem);
        }
        else if (failed.RetryDelay is not { } delay)
        {
            SetManagerProblem(
                $"{reason.TrimEnd('.')}. To give this manager a new log, run 'swarmctl node demote {nodeId}' "
                    + $"on another manager, wait until this node is a worker, then run 'swarmctl node promote {nodeId}' "
                    + "(in C#: Nodes.UpdateAsync)"
            );
            HostingLog.LogUnusable(_context.Logger, nodeId, _context.State.ManagerProblem);
        }
        else if (failed.WasRunning)
        {
            HostingLog.ManagerFailed(_context.Logger, nodeId, reason, GoDuration.Describe(delay));
        }
        else if (failed.Error is not SwarmException e || !RpcErrors.IsNodeRemovedError(e.Code, reason))
        {
            HostingLog.RoleChangeFailed(_context.Logger, nodeId, _context.Current.Role, GoDuration.Describe(delay), reason);
        }
    }
}
