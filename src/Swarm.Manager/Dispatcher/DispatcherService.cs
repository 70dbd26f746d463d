// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using System.Net;
using Google.Protobuf;
using Google.Protobuf.WellKnownTypes;
using Grpc.Core;
using Microsoft.Extensions.Logging;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Rpc.Internal;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>
/// The gRPC service for nodes: sessions, heartbeats, assignments and status reports. It runs a deterministic state machine in its mailbox.
/// Thread-safe.
/// </summary>
internal sealed class DispatcherService : Dispatcher.DispatcherBase, IAsyncDisposable, IStartable
{
    private readonly DispatcherMachine _machine;
    private readonly LeaderMachineRunner _runner;
    private readonly Mailbox? _pool;
    private readonly DispatcherOptions _options;
    private readonly StoreWriter _writer;
    private readonly string _managerNodeId;
    private readonly string _localAddr;
    private volatile IReadOnlyList<WeightedPeer> _managers = [];
    private IOtherManagers? _group;
    private LeaderLink? _link;
    private int _connectedNodes;
    private long _lostNodes;
    private int _heldNodes;

    /// <summary>Creates the service. Call <see cref="Start"/> to start it.</summary>
    /// <param name="writer">The store writer.</param>
    /// <param name="options">The dispatcher options.</param>
    /// <param name="mailbox">The mailbox that runs the state machine.</param>
    /// <param name="managerNodeId">This manager's node ID.</param>
    /// <param name="advertiseAddress">
    /// This manager's advertised address, as HOST:PORT. HOST is also used as the local agent's address.
    /// </param>
    /// <param name="ids">Generates session IDs.</param>
    /// <param name="seed">The seed for heartbeat jitter.</param>
    /// <param name="logger">An optional logger for errors.</param>
    /// <param name="pool">A mailbox on the thread pool, whose backlog delays node timeouts. Null if calls do not use the pool.</param>
    /// <exception cref="ArgumentException">An option is out of range.</exception>
    public DispatcherService(
        StoreWriter writer,
        DispatcherOptions options,
        Mailbox mailbox,
        string managerNodeId,
        string advertiseAddress,
        IIdGenerator ids,
        ulong seed,
        ILogger? logger = null,
        Mailbox? pool = null
    )
    {
        ArgumentNullException.ThrowIfNull(options);
        options.Validate();
        _options = options;
        _writer = writer;
        _managerNodeId = managerNodeId;
        _localAddr = GetHost(advertiseAddress);
        _machine = new DispatcherMachine(options, managerNodeId, new SeededRandom(seed), ids) { ChecksThreadPool = pool is not null };
        _pool = pool;
        _runner = new LeaderMachineRunner(writer, mailbox, _machine, logger, Execute) { AfterStep = UpdateStatistics };
    }

    public int ConnectedNodes => Volatile.Read(ref _connectedNodes);

    public long LostNodes => Volatile.Read(ref _lostNodes);

    public int HeldNodes => Volatile.Read(ref _heldNodes);

    /// <summary>Enables this manager to serve nodes as a follower. Call this before starting the service.</summary>
    /// <returns>The service that receives reports from other managers.</returns>
    public ServerServiceDefinition UseGroup(IOtherManagers group)
    {
        _group = group;
        _machine.CanServeAsFollower = true;
        _link = new LeaderLink(group, _writer, _runner, _machine);

        return ServedNodes.BindService(new ServedNodesService(_writer, _runner, _machine, _managerNodeId));
    }

    /// <summary>Starts processing store changes.</summary>
    public void Start()
    {
        _runner.Start();
        if (_link is { } link)
        {
            _group!.Leaders!.Changed += (_, _) => _runner.Mailbox.Post(link.Run);
            _runner.Mailbox.Post(link.Run);
        }
    }

    /// <summary>Sets the managers that nodes can connect to.</summary>
    /// <param name="managers">The managers, with their node IDs and addresses.</param>
    /// <param name="isFromLeader">True if this manager built the list as the leader.</param>
    public void SetManagers(IReadOnlyList<WeightedPeer> managers, bool isFromLeader = false)
    {
        _managers = managers;
        _runner.Mailbox.Post(() => _runner.Step(_ => _machine.SetManagers(managers, isFromLeader)));
    }

    public override async Task Session(
        SessionRequest request,
        IServerStreamWriter<SessionMessage> responseStream,
        ServerCallContext context
    )
    {
        ICallerIdentity caller = context.GetCaller();
        string addr = GetAddress(caller);
        NodeDescription? description = request.Description is null
            ? null
            : KnownCertificates.AddSession(request.Description, caller.CertificateDigest);

        // Catch up first, so that a node is never rejected or disconnected based on stale state.
        NodeStatus? known = _writer.Committed.Get<Node>(caller.NodeId)?.Status;
        if (_link is not null && known?.State != NodeStatus.Types.State.Ready && known.GetReason() != StatusReason.NodeReconnecting)
        {
            await _group!.ReadAsync(context.CancellationToken);
        }

        await _runner.ServeAsync(
            responseStream,
            (stream, now) =>
            {
                _machine.OpenSession(stream, caller.NodeId, request.SessionId, description, addr, now, mayBeBehind: _link is not null);
                if (_link is not null)
                {
                    _runner.Mailbox.Observe(CatchUpAsync(stream, context.CancellationToken));
                }
            },
            context.CancellationToken
        );
    }

    public override Task Assignments(
        AssignmentsRequest request,
        IServerStreamWriter<AssignmentsMessage> responseStream,
        ServerCallContext context
    )
    {
        string nodeId = context.GetCaller().NodeId;
        return _runner.ServeAsync(
            responseStream,
            (stream, now) => _machine.OpenAssignments(stream, nodeId, request.SessionId, now),
            context.CancellationToken
        );
    }

    public override Task<HeartbeatResponse> Heartbeat(HeartbeatRequest request, ServerCallContext context)
    {
        string nodeId = context.GetCaller().NodeId;
        return _runner.Mailbox.InvokeAsync(() =>
            _runner.Step(now => new HeartbeatResponse
            {
                Period = Duration.FromTimeSpan(_machine.OnHeartbeat(nodeId, request.SessionId, now)),
            })
        );
    }

    public override Task<UpdateTaskStatusResponse> UpdateTaskStatus(UpdateTaskStatusRequest request, ServerCallContext context)
    {
        string nodeId = context.GetCaller().NodeId;
        return CallCoreAsync<UpdateTaskStatusResponse>(
            (number, now) => _machine.OnStatuses(number, nodeId, request.SessionId, request.Updates, now),
            context.CancellationToken
        );
    }

    /// <summary>Handles a node's shutdown or restart announcement.</summary>
    internal Task<AnnounceResponse> AnnounceAsync(AnnounceRequest request, bool restarts, ServerCallContext context)
    {
        string nodeId = context.GetCaller().NodeId;
        Task<AnnounceResponse> call = CallCoreAsync<AnnounceResponse>(
            (number, now) =>
            {
                if (restarts)
                {
                    _machine.OnNodeRestart(number, nodeId, request.SessionId, now);
                }
                else
                {
                    _machine.OnNodeShutdown(number, nodeId, request.SessionId, now);
                }
            },
            context.CancellationToken
        );
        _runner.Mailbox.Post(() => _link?.WatchQuorum(call));
        return call;
    }

    /// <summary>Validates a node's session on behalf of other services.</summary>
    /// <exception cref="SwarmException">
    /// This manager is not serving nodes, the node is not registered, or the session ID is invalid.
    /// </exception>
    internal Task CheckSessionAsync(string nodeId, string sessionId) =>
        _runner.Mailbox.InvokeAsync(() => _runner.Step(_ => _machine.CheckSession(nodeId, sessionId)));

    public override Task<UpdateVolumeStatusResponse> UpdateVolumeStatus(UpdateVolumeStatusRequest request, ServerCallContext context)
    {
        string nodeId = context.GetCaller().NodeId;
        string[] released = [.. request.Updates.Where(static u => u.Unpublished).Select(static u => u.Id).Distinct()];
        return _runner.Mailbox.RunAsync(async () =>
        {
            _runner.Step(_ => _machine.CheckSession(nodeId, request.SessionId));
            if (released.Length > 0)
            {
                await WriteAsync(new DispatcherCommand.ReleaseVolumes(nodeId, released), context.CancellationToken);
            }

            return new UpdateVolumeStatusResponse();
        });
    }

    public override Task Tasks(TasksRequest request, IServerStreamWriter<TasksMessage> responseStream, ServerCallContext context) =>
        throw new SwarmException(SwarmErrorCode.Unimplemented, "the Tasks stream is not supported. Use Assignments");

    public ValueTask DisposeAsync() => _runner.DisposeAsync();

    // Passes a call to the state machine, which responds once the data has been written.
    private Task<T> CallCoreAsync<T>(Action<long, DateTimeOffset> call, CancellationToken cancellationToken)
        where T : class, new() =>
        _runner.Mailbox.RunAsync(() => _runner.WaitForResponseAsync<T>(_runner.NextNumber(), call, cancellationToken));

    // A manager's agent often connects over loopback, which other nodes cannot reach, so substitute the advertised address.
    private string GetAddress(ICallerIdentity caller)
    {
        if (caller.RemoteAddress.Length == 0)
        {
            return _localAddr;
        }

        string addr = GetHost(caller.RemoteAddress);
        if (!IsLoopback(addr))
        {
            return addr;
        }

        string advertised =
            caller.NodeId == _managerNodeId
                ? _localAddr
                : GetHost(_managers.FirstOrDefault(m => m.Peer?.NodeId == caller.NodeId)?.Peer.Addr ?? "");
        return IPAddress.TryParse(advertised, out _) ? advertised : addr;
    }

    private static bool IsLoopback(string addr) => IPAddress.TryParse(addr, out IPAddress? address) && IPAddress.IsLoopback(address);

    // The address has the form IP:PORT, [IP]:PORT or HOST.
    private static string GetHost(string address)
    {
        int colon = address.LastIndexOf(':');
        bool hasPort = colon > 0 && (address[colon - 1] == ']' || address.IndexOf(':', StringComparison.Ordinal) == colon);
        return (hasPort ? address[..colon] : address).Trim('[', ']');
    }

    private void UpdateStatistics()
    {
        Volatile.Write(ref _connectedNodes, _machine.ConnectedNodes);
        Volatile.Write(ref _lostNodes, _machine.LostNodes);
        Volatile.Write(ref _heldNodes, _machine.HeldNodes);
    }

    // Nothing awaits this task, so every outcome must be reported to the state machine.
    private async Task RequestSecretAsync(DispatcherOutput.RequestSecret request)
    {
        ByteString data = ByteString.Empty;
        string? error = null;
        using var limit = new CancellationTokenSource(DispatcherOptions.SecretTimeout, _runner.Mailbox.Time);
        using var end = CancellationTokenSource.CreateLinkedTokenSource(_runner.Stopping, limit.Token);
        try
        {
            ISecretDriver driver = _options.SecretDriver
                ?? throw new SwarmException(SwarmErrorCode.Unimplemented, "this manager has no secret drivers");
            data = ByteString.CopyFrom((await driver.GetSecretAsync(request.Secret, request.Task, end.Token).WaitAsync(end.Token)).Span);
        }
        catch (OperationCanceledException) when (end.IsCancellationRequested)
        {
            error = string.Create(
                CultureInfo.InvariantCulture,
                $"no response within {DispatcherOptions.SecretTimeout.TotalSeconds:0.###} s"
            );
        }
        catch (Exception e)
        {
            // A driver failure affects only the tasks that need this secret.
            error = e.Message.ReplaceLineEndings(" ");
        }

        _runner.Step(now => _machine.OnSecret(request.Request, data, error, now));
    }

    // A node stops any task missing from its assignments, so this manager must first be as up to date as the node's previous one. The
    // leader is told about the connection beforehand because it waits only one second for the node.
    private async Task CatchUpAsync(long stream, CancellationToken cancellationToken)
    {
        try
        {
            await _group!.ReadAsync(cancellationToken);
            _runner.Step(now => _machine.OnDrained(stream, now));
        }
        catch (SwarmException e)
        {
            _runner.Close(stream, e);
        }
        catch (OperationCanceledException)
        {
            // The call was canceled.
        }
    }

    private Task WriteAsync(DispatcherCommand command, CancellationToken cancellationToken) =>
        command is DispatcherCommand.ForNodes write && _link is not null
            ? _link.WriteAsync(write, cancellationToken)
            : _writer.SubmitAsync(command.Name, command.Apply, cancellationToken);

    private async Task CheckManagerAsync(DispatcherOutput.CheckManager check)
    {
        if (check.NodeIds.Count > 0 && _group is not null && await _group.HasExitedAsync(check.ManagerId))
        {
            _runner.Step(now => _machine.OnManagerExited(check.NodeIds, now));
        }
    }

    private async Task CheckFormerLeaderAsync()
    {
        if (_group is not null && await _group.FindExitedLeaderAsync() is { } nodeId)
        {
            _runner.Step(now => _machine.OnFormerLeaderExited(nodeId, now));
        }
    }

    private void Execute(MachineOutput output)
    {
        switch (output)
        {
            case DispatcherOutput.Post post:
                _runner.Run(
                    post.Command.Name,
                    () => WriteAsync(post.Command, _runner.Stopping),
                    (error, now) => _machine.OnPosted(post.Id, error, now)
                );
                break;
            case DispatcherOutput.Report report:
                _link!.Send(report.Changes);
                break;
            case DispatcherOutput.CloseLink:
                _link!.Close();
                break;
            case DispatcherOutput.ExpectLeader:
                _runner.Step(_machine.ExpectLeader);
                break;
            case DispatcherOutput.CheckThreadPool:
                _pool!.Post(() => _runner.Mailbox.Post(() => _runner.Step(_machine.OnThreadPoolChecked)));
                break;
            case DispatcherOutput.CheckManager check:
                _runner.Mailbox.Observe(CheckManagerAsync(check));
                break;
            case DispatcherOutput.CheckFormerLeader:
                _runner.Mailbox.Observe(CheckFormerLeaderAsync());
                break;
            case DispatcherOutput.RequestSecret request:
                _runner.Mailbox.Observe(RequestSecretAsync(request));
                break;
        }
    }
}

/// <summary>The gRPC service that nodes call to announce a shutdown or restart. This type is thread-safe.</summary>
/// <param name="dispatcher">The dispatcher that owns the node sessions.</param>
internal sealed class NodeShutdownService(DispatcherService dispatcher) : Departure.DepartureBase
{
    public override Task<AnnounceResponse> Announce(AnnounceRequest request, ServerCallContext context) =>
        dispatcher.AnnounceAsync(request, restarts: false, context);

    public override Task<AnnounceResponse> AnnounceRestart(AnnounceRequest request, ServerCallContext context) =>
        dispatcher.AnnounceAsync(request, restarts: true, context);
}
