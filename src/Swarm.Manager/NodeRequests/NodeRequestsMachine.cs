// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf.WellKnownTypes;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>
/// The deterministic state machine that sends requests of clients to nodes. It knows which nodes are connected, and limits the time that a
/// client waits for a node. It does not process the input and output of programs. Works only on the leader. Not thread-safe.
/// </summary>
internal sealed partial class NodeRequestsMachine(NodeRequestOptions options, IIdGenerator ids) : ILeaderMachine
{
    private const string StoppedText = "the managers have a new leader, so the program was stopped. Start it again";

    private readonly TimerQueue<string> _execLimits = new();
    private readonly SortedDictionary<string, RequestedNode> _nodes = new(StringComparer.Ordinal);
    private readonly Dictionary<long, RequestedNode> _nodeStreams = [];
    private readonly SortedDictionary<string, ExecCall> _execs = new(StringComparer.Ordinal);
    private IStoreReader? _view;
    private ScaledServices? _scaled;
    private ScaledServices? _scaledForWorkers;

    public IReadOnlyCollection<ObjectKind> Kinds => [ObjectKind.Task, ObjectKind.Node];

    public DateTimeOffset? NextTimer => TimerQueue.Earliest(_execLimits.Next, _usageReports.Next);

    /// <summary>The number of programs that clients run or want to run.</summary>
    public int ExecCount => _execs.Values.Count(static e => !e.IsForImages);

    private static SwarmException NotLeading => LeaderErrors.NotLeader();

    public MachineOutputs Outputs { get; } = new();

    public void StartLeading(IStoreReader view, DateTimeOffset now)
    {
        StopLeading();
        _view = view;
    }

    /// <summary>This manager is no longer the leader. Ends all programs and closes all streams.</summary>
    public void StopLeading()
    {
        foreach (ExecCall exec in _execs.Values)
        {
            // The client can repeat the call on the next leader only if the program was certainly not started.
            Outputs.Add(
                new ExecFailure(
                    exec.Id,
                    exec switch
                    {
                        { IsForImages: true } => new SwarmException(SwarmErrorCode.Aborted, ImagesStoppedText),
                        { State: ExecState.Pending } => NotLeading,
                        _ => new SwarmException(SwarmErrorCode.Aborted, StoppedText),
                    }
                )
            );
        }

        foreach (long stream in _nodeStreams.Keys.Concat(_usageReaders.Keys).Order())
        {
            Outputs.Close(stream, NotLeading);
        }

        _execs.Clear();
        _nodes.Clear();
        _nodeStreams.Clear();
        _usageReaders.Clear();
        _measurements.Clear();
        _execLimits.Clear();
        _usageReports.Clear();
        _view = null;
    }

    public void OnChanges(IStoreReader view, IEnumerable<StoreChange> changes, DateTimeOffset now)
    {
        _view = _view is null ? null : view;
        foreach (StoreChange change in changes)
        {
            if (
                change is { Old: Node before, New: Node after }
                && before.Role != after.Role
                && _nodes.TryGetValue(after.Id, out RequestedNode? node)
            )
            {
                Flush(node);
            }
        }
    }

    /// <summary>A node opened its stream. Closes an older stream of the same node.</summary>
    public void Follow(long stream, string nodeId, DateTimeOffset now, bool hasScaledServices = false)
    {
        if (_view is null)
        {
            Outputs.Close(stream, NotLeading);
            return;
        }

        if (_nodes.Remove(nodeId, out RequestedNode? before))
        {
            _nodeStreams.Remove(before.Stream);
            Outputs.Close(before.Stream, new SwarmException(SwarmErrorCode.Aborted, "this node has opened a newer stream for requests"));
        }

        var node = new RequestedNode(stream, nodeId)
        {
            IsUsageChanged = _usageReaders.Count > 0,
            Scaled = hasScaledServices ? null : new(),
        };
        _nodes.Add(nodeId, node);
        _nodeStreams.Add(stream, node);
        foreach (ExecCall exec in _execs.Values.Where(e => e.NodeId == nodeId && e.State == ExecState.Pending))
        {
            node.PendingExecs.Enqueue(exec.Id);
            _execLimits.Set(exec.Id, now + options.NodeResponseTimeout);
        }

        Flush(node);
    }

    /// <summary>Sends the list of the services that scale to all nodes.</summary>
    /// <param name="list">The list. Null if it is not known. Then the nodes keep their lists.</param>
    public void SetScaledServices(ScaledServices? list)
    {
        _scaled = list;
        _scaledForWorkers = list?.Clone();

        // Only managers read a URL, and it can contain a token.
        foreach (ScaledService service in _scaledForWorkers?.Services ?? [])
        {
            if (service.MetricsEndpoint.Length > 0 && !ScalingSettings.IsEndpointInTasks(service.MetricsEndpoint))
            {
                service.MetricsEndpoint = "";
                service.Metrics.Clear();
            }
        }

        foreach (RequestedNode node in _nodes.Values)
        {
            Flush(node);
        }
    }

    /// <summary>Processes the request of a client to start a program.</summary>
    /// <returns>The id of the call. Call <see cref="EndExec"/> when the call of the client ends.</returns>
    /// <exception cref="SwarmException">The request is rejected.</exception>
    public string StartExec(ExecStart start, DateTimeOffset now)
    {
        IStoreReader view = _view ?? throw NotLeading;
        ClusterTask task = ExecRules.Check(start, view);
        if (ExecCount >= options.MaxExecs)
        {
            throw new SwarmException(
                SwarmErrorCode.ResourceExhausted,
                $"clients already run {ExecCount} programs in tasks, which is the maximum. End one first"
            );
        }

        if (!_nodes.ContainsKey(task.NodeId) && view.Get<Node>(task.NodeId)?.Status?.State != NodeStatus.Types.State.Ready)
        {
            throw new SwarmException(
                SwarmErrorCode.Unavailable,
                $"node {ExecRules.GetNodeName(view, task.NodeId)} of the task is not connected. Try again later"
            );
        }

        return Start(new ExecCall(ids.NewId(), task.NodeId), now);
    }

    private string Start(ExecCall exec, DateTimeOffset now)
    {
        RequestedNode? node = _nodes.GetValueOrDefault(exec.NodeId);
        _execs.Add(exec.Id, exec);
        _execLimits.Set(exec.Id, now + (node is null ? options.NodeConnectTimeout : options.NodeResponseTimeout));
        if (node is not null)
        {
            node.PendingExecs.Enqueue(exec.Id);
            Flush(node);
        }

        return exec.Id;
    }

    /// <summary>A node connects a program with its client.</summary>
    /// <exception cref="SwarmException">The client has ended its call, or the request was for another node.</exception>
    public void ConnectExec(string execId, string nodeId)
    {
        if (!_execs.TryGetValue(execId, out ExecCall? exec) || exec.NodeId != nodeId || exec.State != ExecState.Requested)
        {
            throw new SwarmException(SwarmErrorCode.NotFound, "the client has ended its request in the meantime");
        }

        exec.State = ExecState.Connected;
        _execLimits.Cancel(execId);
    }

    /// <summary>The call of a client ended. Does nothing if the call is unknown.</summary>
    public void EndExec(string execId)
    {
        _execs.Remove(execId);
        _execLimits.Cancel(execId);
    }

    /// <summary>A message was written to a stream. The stream can now send the next message.</summary>
    public void OnDrained(long stream, DateTimeOffset now)
    {
        if (_nodeStreams.TryGetValue(stream, out RequestedNode? node))
        {
            node.Busy = false;
            Flush(node);
        }
        else if (_usageReaders.TryGetValue(stream, out UsageReader? reader))
        {
            reader.Busy = false;
        }
    }

    /// <summary>The stream of a node or a reader ended.</summary>
    public void OnStreamClosed(long stream, DateTimeOffset now)
    {
        if (_nodeStreams.Remove(stream, out RequestedNode? node))
        {
            // The programs that already run have separate streams. Other requests are sent again if the node connects in time.
            _nodes.Remove(node.Id);
        }
        else if (_usageReaders.Remove(stream))
        {
            _usageReports.Cancel(stream);
            if (_usageReaders.Count == 0)
            {
                _measurements.Clear();
                UpdateMeasuring();
            }
        }
    }

    public void OnTimer(DateTimeOffset now)
    {
        while (_execLimits.TryTakeDue(now, out string execId))
        {
            FailExec(_execs[execId]);
        }

        while (_usageReports.TryTakeDue(now, out long stream))
        {
            OnUsageTimer(stream, now);
        }
    }

    private void FailExec(ExecCall exec)
    {
        string name = ExecRules.GetNodeName(_view!, exec.NodeId);
        _execs.Remove(exec.Id);
        bool isUnsupported = exec.State == ExecState.Pending && !_nodes.ContainsKey(exec.NodeId);
        Outputs.Add(
            new ExecFailure(
                exec.Id,
                exec switch
                {
                    { IsForImages: true } => CreateImagesError(isUnsupported),
                    _ when isUnsupported => new SwarmException(
                        SwarmErrorCode.FailedPrecondition,
                        $"node {name} of the task does not support this. It is a Docker Engine in swarm mode, or runs an older version of this "
                            + "software. On this node itself, use 'docker exec'"
                    ),
                    _ => new SwarmException(SwarmErrorCode.Unavailable, $"node {name} of the task does not respond. Try again later"),
                }
            )
        );
    }

    // A node receives one message at a time.
    private void Flush(RequestedNode node)
    {
        ScaledServices? scaled = _view?.Get<Node>(node.Id)?.Role == NodeRole.Manager ? _scaled : _scaledForWorkers;
        while (!node.Busy)
        {
            if (scaled is not null && !scaled.Equals(node.Scaled))
            {
                node.Scaled = scaled;
                Send(node, new NodeRequest { ScaledServices = scaled });
            }
            else if (node.IsUsageChanged)
            {
                node.IsUsageChanged = false;
                var measure = new MeasureUsage { Interval = _usageReaders.Count > 0 ? Duration.FromTimeSpan(options.UsageInterval) : null };
                Send(node, new NodeRequest { MeasureUsage = measure });
            }
            else if (!node.PendingExecs.TryDequeue(out string? execId))
            {
                return;
            }
            else if (_execs.TryGetValue(execId, out ExecCall? exec))
            {
                exec.State = ExecState.Requested;
                Send(node, exec.IsForImages ? new NodeRequest { ImagesId = execId } : new NodeRequest { ExecId = execId });
            }
        }
    }

    private void Send(RequestedNode node, NodeRequest request)
    {
        node.Busy = true;
        Outputs.Send(node.Stream, request);
    }
}

/// <summary>A connected node that receives requests.</summary>
internal sealed class RequestedNode(long stream, string id)
{
    /// <summary>The number of the node's stream.</summary>
    public long Stream => stream;

    public string Id => id;

    /// <summary>True while a message is being written.</summary>
    public bool Busy { get; set; }

    /// <summary>True if the node must start or stop its measurements.</summary>
    public bool IsUsageChanged { get; set; }

    /// <summary>The list of the services that scale, as the node has it. Null if the list of the node is not known.</summary>
    public ScaledServices? Scaled { get; set; }

    /// <summary>The ids of the programs that the node must start.</summary>
    public Queue<string> PendingExecs { get; } = new();
}

/// <summary>The states of a program that a client wants to run in a task.</summary>
internal enum ExecState
{
    /// <summary>The node has not received the request.</summary>
    Pending,

    /// <summary>The request was sent to the node. The node may have started the program.</summary>
    Requested,

    /// <summary>The node has connected the program with the client.</summary>
    Connected,
}

/// <summary>A program that a client wants to run in a task, or a request of a client for the images of a node.</summary>
internal sealed class ExecCall(string id, string nodeId)
{
    public string Id => id;

    /// <summary>The id of the node that executes the request.</summary>
    public string NodeId => nodeId;

    /// <summary>True for a request for images. False for a program.</summary>
    public bool IsForImages { get; init; }

    public ExecState State { get; set; }
}

/// <summary>End the call of the client that wants to start a program, or has started it. Or end a request for images on one node.</summary>
internal sealed record ExecFailure(string ExecId, SwarmException Reason) : MachineOutput;
