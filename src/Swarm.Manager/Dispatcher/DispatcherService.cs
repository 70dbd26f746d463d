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
using Swarm.Manager.Internal;
using Swarm.Rpc.Internal;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>
/// The gRPC service for nodes: sessions, heartbeats, assignments and status reports. It runs a deterministic state machine in its mailbox.
/// Thread-safe.
/// </summary>
internal sealed class DispatcherService : Dispatcher.DispatcherBase, IAsyncDisposable, IStartable
{
    private readonly DispatcherCore _core;
    private readonly Reactor _reactor;
    private readonly DispatcherOptions _options;
    private readonly StoreWriter _writer;
    private readonly string _managerNodeId;
    private readonly string _localAddr;
    private volatile IReadOnlyList<WeightedPeer> _managers = [];
    private IManagerGroup? _group;
    private LeaderLink? _link;
    private int _connectedNodes;
    private long _lostNodes;

    /// <summary>Creates the service. Call <see cref="Start"/> to start it.</summary>
    /// <param name="writer">The writer of the store.</param>
    /// <param name="options">Settings of the service. The constructor checks them.</param>
    /// <param name="mailbox">Runs the work of the service.</param>
    /// <param name="managerNodeId">The node id of this manager.</param>
    /// <param name="advertiseAddress">The address at which other nodes reach this manager, as HOST:PORT. HOST becomes the address of the
    /// agent on this machine.</param>
    /// <param name="ids">Creates session ids.</param>
    /// <param name="seed">Seed for the variation of heartbeat periods.</param>
    /// <param name="logger">Receives errors. Default: no logs.</param>
    /// <exception cref="ArgumentException">A setting is out of range.</exception>
    public DispatcherService(
        StoreWriter writer,
        DispatcherOptions options,
        Mailbox mailbox,
        string managerNodeId,
        string advertiseAddress,
        IIdGenerator ids,
        ulong seed,
        ILogger? logger = null
    )
    {
        ArgumentNullException.ThrowIfNull(options);
        options.Validate();
        _options = options;
        _writer = writer;
        _managerNodeId = managerNodeId;
        _localAddr = GetHost(advertiseAddress);
        _core = new DispatcherCore(options, managerNodeId, new SeededRandom(seed), ids);
        _reactor = new Reactor(writer, mailbox, _core, logger, Execute) { AfterStep = UpdateStatistics };
    }

    /// <summary>Gets the number of connected and lost nodes.</summary>
    public DispatcherStatistics Statistics => new(Volatile.Read(ref _connectedNodes), Volatile.Read(ref _lostNodes));

    /// <summary>Lets this manager serve nodes while another manager of the group is the leader. Call it before the start.</summary>
    /// <returns>The service for the reports of the other managers.</returns>
    public ServerServiceDefinition UseGroup(IManagerGroup group)
    {
        _group = group;
        if (group.Leaders is { } leaders)
        {
            _core.CanFollow = true;
            _link = new LeaderLink(group, leaders, _writer, _reactor, _core);
        }

        return ServedNodes.BindService(new ServedNodesService(_writer, _reactor, _core, _managerNodeId));
    }

    /// <summary>Starts to process changes of the store.</summary>
    public void Start()
    {
        _reactor.Start();
        if (_link is { } link)
        {
            _group!.Leaders!.Changed += (_, _) => _reactor.Mailbox.Post(link.Run);
            _reactor.Mailbox.Post(link.Run);
        }
    }

    /// <summary>Sets the managers that nodes can connect to.</summary>
    /// <param name="managers">The managers, with their node ids and addresses.</param>
    /// <param name="isFromLeader">True if this manager has made the list as the leader.</param>
    public void SetManagers(IReadOnlyList<WeightedPeer> managers, bool isFromLeader = false)
    {
        _managers = managers;
        _reactor.Mailbox.Post(() => _reactor.Step(_ => _core.SetManagers(managers, isFromLeader)));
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

        // Only the latest state can reject a node, or end its session.
        if (
            _link is not null
            && _writer.Committed.Get<Node>(caller.NodeId)
                is not { Status.State: NodeStatus.Types.State.Ready }
                    and not { Status.Message: NodeSession.ClosedMessage }
        )
        {
            await _group!.ReadAsync(context.CancellationToken);
        }

        await _reactor.ServeAsync(
            responseStream,
            (stream, now) =>
            {
                _core.OpenSession(stream, caller.NodeId, request.SessionId, description, addr, now, mayBeBehind: _link is not null);
                if (_link is not null)
                {
                    CatchUp(stream, context.CancellationToken);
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
        return _reactor.ServeAsync(
            responseStream,
            (stream, now) => _core.OpenAssignments(stream, nodeId, request.SessionId, now),
            context.CancellationToken
        );
    }

    public override Task<HeartbeatResponse> Heartbeat(HeartbeatRequest request, ServerCallContext context)
    {
        string nodeId = context.GetCaller().NodeId;
        return _reactor.Mailbox.InvokeAsync(() =>
            _reactor.Step(now => new HeartbeatResponse
            {
                Period = Duration.FromTimeSpan(_core.OnHeartbeat(nodeId, request.SessionId, now)),
            })
        );
    }

    public override Task<UpdateTaskStatusResponse> UpdateTaskStatus(UpdateTaskStatusRequest request, ServerCallContext context)
    {
        string nodeId = context.GetCaller().NodeId;
        return CallCoreAsync<UpdateTaskStatusResponse>(
            (number, now) => _core.OnStatuses(number, nodeId, request.SessionId, request.Updates, now),
            context.CancellationToken
        );
    }

    /// <summary>Processes the announcement that a node will shut down or restart.</summary>
    internal Task<AnnounceResponse> AnnounceAsync(AnnounceRequest request, bool restarts, ServerCallContext context)
    {
        string nodeId = context.GetCaller().NodeId;
        Task<AnnounceResponse> call = CallCoreAsync<AnnounceResponse>(
            (number, now) =>
            {
                if (restarts)
                {
                    _core.OnNodeRestart(number, nodeId, request.SessionId, now);
                }
                else
                {
                    _core.OnNodeShutdown(number, nodeId, request.SessionId, now);
                }
            },
            context.CancellationToken
        );
        _reactor.Mailbox.Post(() => _link?.WatchQuorum(call));
        return call;
    }

    /// <summary>Checks the session of a node, for services that depend on it.</summary>
    /// <exception cref="SwarmException">
    /// This manager serves no nodes, the node is not registered, or the session id is wrong.
    /// </exception>
    internal Task CheckSessionAsync(string nodeId, string sessionId) =>
        _reactor.Mailbox.InvokeAsync(() => _reactor.Step(_ => _core.CheckSession(nodeId, sessionId)));

    public override Task<UpdateVolumeStatusResponse> UpdateVolumeStatus(UpdateVolumeStatusRequest request, ServerCallContext context)
    {
        string nodeId = context.GetCaller().NodeId;
        string[] released = [.. request.Updates.Where(static u => u.Unpublished).Select(static u => u.Id).Distinct()];
        return _reactor.Mailbox.RunAsync(async () =>
        {
            _reactor.Step(_ => _core.CheckSession(nodeId, request.SessionId));
            if (released.Length > 0)
            {
                await WriteAsync(new DispatcherCommand.ReleaseVolumes(nodeId, released), context.CancellationToken);
            }

            return new UpdateVolumeStatusResponse();
        });
    }

    public override Task Tasks(TasksRequest request, IServerStreamWriter<TasksMessage> responseStream, ServerCallContext context) =>
        throw new SwarmException(SwarmErrorCode.Unimplemented, "the Tasks stream is not supported. Use Assignments");

    public ValueTask DisposeAsync() => _reactor.DisposeAsync();

    // Passes a call to the state machine, which responds after the requested data was written.
    private Task<T> CallCoreAsync<T>(Action<long, DateTimeOffset> call, CancellationToken cancellationToken)
        where T : class, new() =>
        _reactor.Mailbox.RunAsync(() => _reactor.WaitForResponseAsync<T>(_reactor.NextNumber(), call, cancellationToken));

    // The agent of a manager connects to the manager on its own machine, often with a loopback address. Others cannot reach the node there.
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
        Volatile.Write(ref _connectedNodes, _core.ConnectedNodes);
        Volatile.Write(ref _lostNodes, _core.LostNodes);
    }

    // The method returns void, because no caller waits for it. It continues in the mailbox and reports every result.
    private async void RequestSecret(DispatcherOutput.RequestSecret request)
    {
        ByteString data = ByteString.Empty;
        string? error = null;
        using var limit = new CancellationTokenSource(DispatcherOptions.SecretTimeout, _reactor.Mailbox.Time);
        using var end = CancellationTokenSource.CreateLinkedTokenSource(_reactor.Stopping, limit.Token);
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
            // The code of the driver failed. Only tasks that need this secret are affected.
            error = e.Message.ReplaceLineEndings(" ");
        }

        _reactor.Step(now => _core.OnSecret(request.Request, data, error, now));
    }

    // A node stops all tasks that are missing from its assignments. So this manager must first know all that the node's last manager knew.
    // The leader is notified of the connection earlier, because it waits only one second for a node.
    private async void CatchUp(long stream, CancellationToken cancellationToken)
    {
        try
        {
            await _group!.ReadAsync(cancellationToken);
            _reactor.Step(now => _core.OnDrained(stream, now));
        }
        catch (SwarmException e)
        {
            _reactor.Close(stream, e);
        }
        catch (OperationCanceledException)
        {
            // The call has ended.
        }
    }

    private Task WriteAsync(DispatcherCommand command, CancellationToken cancellationToken) =>
        command is DispatcherCommand.ForNodes write && _link is not null
            ? _link.WriteAsync(write, cancellationToken)
            : _writer.SubmitAsync(command.Name, command.Apply, cancellationToken);

    private async void CheckManager(DispatcherOutput.CheckManager check)
    {
        if (check.NodeIds.Count > 0 && _group is not null && await _group.HasEndedAsync(check.ManagerId))
        {
            _reactor.Step(now => _core.OnManagerEnded(check.NodeIds, now));
        }
    }

    private async void CheckFormerLeader()
    {
        if (_group is not null && await _group.FindEndedLeaderAsync() is { } nodeId)
        {
            _reactor.Step(now => _core.OnFormerLeaderEnded(nodeId, now));
        }
    }

    private void Execute(ReactorOutput output)
    {
        switch (output)
        {
            case DispatcherOutput.Post post:
                _reactor.Run(
                    post.Command.Name,
                    () => WriteAsync(post.Command, _reactor.Stopping),
                    (error, now) => _core.OnPosted(post.Id, error, now)
                );
                break;
            case DispatcherOutput.Report report:
                _link!.Send(report.Changes);
                break;
            case DispatcherOutput.CloseLink:
                _link!.Close();
                break;
            case DispatcherOutput.ExpectLeader:
                _reactor.Step(_core.ExpectLeader);
                break;
            case DispatcherOutput.CheckManager check:
                CheckManager(check);
                break;
            case DispatcherOutput.CheckFormerLeader:
                CheckFormerLeader();
                break;
            case DispatcherOutput.RequestSecret request:
                RequestSecret(request);
                break;
        }
    }
}

/// <summary>The gRPC service with which nodes announce their shutdown or restart to the dispatcher. Thread-safe.</summary>
/// <param name="dispatcher">The dispatcher, which knows the sessions of the nodes.</param>
internal sealed class NodeShutdownService(DispatcherService dispatcher) : Departure.DepartureBase
{
    public override Task<AnnounceResponse> Announce(AnnounceRequest request, ServerCallContext context) =>
        dispatcher.AnnounceAsync(request, restarts: false, context);

    public override Task<AnnounceResponse> AnnounceRestart(AnnounceRequest request, ServerCallContext context) =>
        dispatcher.AnnounceAsync(request, restarts: true, context);
}
