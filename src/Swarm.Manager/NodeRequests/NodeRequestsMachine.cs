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
/// The deterministic state machine that routes client requests to nodes. It tracks connected nodes and enforces timeouts, but does not
/// carry image data. Active only on the leader. Not thread-safe.
/// </summary>
internal sealed partial class NodeRequestsMachine(NodeRequestOptions options, IIdGenerator ids) : ILeaderMachine
{
    private readonly TimerQueue<string> _callLimits = new();
    private readonly SortedDictionary<string, RequestedNode> _nodes = new(StringComparer.Ordinal);
    private readonly Dictionary<long, RequestedNode> _nodeStreams = [];
    private readonly SortedDictionary<string, ImageCall> _calls = new(StringComparer.Ordinal);
    private IStoreReader? _view;
    private ScaledServices? _scaled;
    private ScaledServices? _scaledForWorkers;

    public IReadOnlyCollection<ObjectKind> Kinds => [ObjectKind.Task, ObjectKind.Node];

    public DateTimeOffset? NextTimer => TimerQueue.Earliest(_callLimits.Next, _usageReports.Next);

    private static SwarmException NotLeading => LeaderErrors.NotLeader();

    public MachineOutputs Outputs { get; } = new();

    public void StartLeading(IStoreReader view, DateTimeOffset now)
    {
        StopLeading();
        _view = view;
    }

    /// <summary>Fails all requests and closes all streams when this manager loses leadership.</summary>
    public void StopLeading()
    {
        foreach (ImageCall call in _calls.Values)
        {
            Outputs.Add(new ImageCallFailure(call.Id, new SwarmException(SwarmErrorCode.Aborted, ImagesStoppedMessage)));
        }

        foreach (long stream in _nodeStreams.Keys.Concat(_usageReaders.Keys).Order())
        {
            Outputs.Close(stream, NotLeading);
        }

        _calls.Clear();
        _nodes.Clear();
        _nodeStreams.Clear();
        _usageReaders.Clear();
        _measurements.Clear();
        _callLimits.Clear();
        _usageReports.Clear();
        _view = null;
    }

    public void OnChanges(IStoreReader view, IEnumerable<StoreChange> changes, DateTimeOffset now)
    {
        _view = _view is null ? null : view;
        foreach (StoreChange change in changes)
        {
            if (FindNodeWithOtherScaledServices(change) is { } id && _nodes.TryGetValue(id, out RequestedNode? node))
            {
                Flush(node);
            }
        }
    }

    /// <summary>Registers a node's stream, closing its previous one if there is one.</summary>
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
            Outputs.Close(before.Stream, new SwarmException(SwarmErrorCode.Aborted, "this node has opened a newer request stream"));
        }

        var node = new RequestedNode(stream, nodeId)
        {
            IsUsageChanged = _usageReaders.Count > 0,
            Scaled = hasScaledServices ? null : new(),
        };
        _nodes.Add(nodeId, node);
        _nodeStreams.Add(stream, node);
        foreach (ImageCall call in _calls.Values.Where(e => e.NodeId == nodeId && e.State == ImageCallState.Pending))
        {
            node.PendingCalls.Enqueue(call.Id);
            _callLimits.Set(call.Id, now + options.NodeResponseTimeout);
        }

        Flush(node);
    }

    /// <summary>Sends the list of autoscaled services to all nodes.</summary>
    /// <param name="list">The list, or null if it is unknown, in which case nodes keep their current lists.</param>
    public void SetScaledServices(ScaledServices? list)
    {
        _scaled = list;
        _scaledForWorkers = list?.Clone();

        // Hide metrics URLs from workers. Only managers poll them, and they may contain tokens.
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

    private string Start(ImageCall call, DateTimeOffset now)
    {
        RequestedNode? node = _nodes.GetValueOrDefault(call.NodeId);
        _calls.Add(call.Id, call);
        _callLimits.Set(call.Id, now + (node is null ? options.NodeConnectTimeout : options.NodeResponseTimeout));
        if (node is not null)
        {
            node.PendingCalls.Enqueue(call.Id);
            Flush(node);
        }

        return call.Id;
    }

    /// <summary>Records that a node has dialed in to serve a request.</summary>
    /// <exception cref="SwarmException">The client's call is no longer active, or the request was for another node.</exception>
    public void ConnectCall(string callId, string nodeId)
    {
        if (!_calls.TryGetValue(callId, out ImageCall? call) || call.NodeId != nodeId || call.State != ImageCallState.Requested)
        {
            throw new SwarmException(SwarmErrorCode.NotFound, "the client has already closed its request");
        }

        call.State = ImageCallState.Connected;
        _callLimits.Cancel(callId);
    }

    /// <summary>Removes a completed client call. Unknown calls are ignored.</summary>
    public void EndCall(string callId)
    {
        _calls.Remove(callId);
        _callLimits.Cancel(callId);
    }

    /// <summary>Marks a stream as ready for the next message after a write completes.</summary>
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

    /// <summary>Cleans up after a node or reader stream closes.</summary>
    public void OnStreamClosed(long stream, DateTimeOffset now)
    {
        if (_nodeStreams.Remove(stream, out RequestedNode? node))
        {
            // In-progress requests use separate streams. Unsent ones are requeued if the node reconnects in time.
            _nodes.Remove(node.Id);
        }
        else if (_usageReaders.Remove(stream))
        {
            _usageReports.Cancel(stream);
            if (_usageReaders.Count == 0)
            {
                _measurements.Clear();
                UpdateSampling();
            }
        }
    }

    public void OnTimer(DateTimeOffset now)
    {
        while (_callLimits.TryTakeDue(now, out string callId))
        {
            FailCall(_calls[callId]);
        }

        while (_usageReports.TryTakeDue(now, out long stream))
        {
            OnUsageTimer(stream, now);
        }
    }

    private void FailCall(ImageCall call)
    {
        _calls.Remove(call.Id);
        bool isUnsupported = call.State == ImageCallState.Pending && !_nodes.ContainsKey(call.NodeId);
        bool isReady = _view?.Get<Node>(call.NodeId)?.Status?.State == NodeStatus.Types.State.Ready;
        Outputs.Add(new ImageCallFailure(call.Id, isReady ? CreateImagesError(isUnsupported) : NotConnected()));
    }

    private string? FindNodeWithOtherScaledServices(StoreChange change)
    {
        if (change is { Old: Node before, New: Node after })
        {
            return before.Role != after.Role || before.IsReservedWorker() != after.IsReservedWorker() ? after.Id : null;
        }

        if (_scaled is { Services.Count: > 0 } && change.New is ClusterTask task && task.NodeId != (change.Old as ClusterTask)?.NodeId)
        {
            return _view?.Get<Node>(task.NodeId)?.IsReservedWorker() == true ? task.NodeId : null;
        }

        return null;
    }

    private ScaledServices? SelectScaledServices(string nodeId)
    {
        Node? node = _view?.Get<Node>(nodeId);
        if (node?.IsReservedWorker() != true)
        {
            return node?.Role == NodeRole.Manager ? _scaled : _scaledForWorkers;
        }

        // The leader waits for every node's traffic report, so a reserved worker still needs the other services' IDs.
        ScaledServices? list = _scaledForWorkers?.Clone();
        foreach (ScaledService service in list?.Services ?? [])
        {
            if (!_view!.TasksByServiceAndNode(service.ServiceId, nodeId).Any(static task => ReservedNodes.IsRequestedBy(task.Spec)))
            {
                service.Name = "";
                service.MetricsEndpoint = "";
                service.Metrics.Clear();
            }
        }

        return list;
    }

    // A node receives one message at a time.
    private void Flush(RequestedNode node)
    {
        ScaledServices? scaled = SelectScaledServices(node.Id);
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
            else if (!node.PendingCalls.TryDequeue(out string? callId))
            {
                return;
            }
            else if (_calls.TryGetValue(callId, out ImageCall? call))
            {
                call.State = ImageCallState.Requested;
                Send(node, new NodeRequest { ImagesId = callId });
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
    /// <summary>The node's stream ID.</summary>
    public long Stream => stream;

    public string Id => id;

    /// <summary>True while a message is being written.</summary>
    public bool Busy { get; set; }

    /// <summary>True if the node needs to be told to start or stop sampling usage.</summary>
    public bool IsUsageChanged { get; set; }

    /// <summary>The node's current list of autoscaled services, or null if unknown.</summary>
    public ScaledServices? Scaled { get; set; }

    /// <summary>The IDs of requests not yet sent to the node.</summary>
    public Queue<string> PendingCalls { get; } = new();
}

/// <summary>The states of an image request.</summary>
internal enum ImageCallState
{
    /// <summary>The node has not received the request.</summary>
    Pending,

    /// <summary>The request was sent to the node.</summary>
    Requested,

    /// <summary>The node is serving the request.</summary>
    Connected,
}

/// <summary>A client's image request for one node.</summary>
internal sealed class ImageCall(string id, string nodeId)
{
    public string Id => id;

    /// <summary>The target node's ID.</summary>
    public string NodeId => nodeId;

    public ImageCallState State { get; set; }
}

/// <summary>Fails an image request on one node.</summary>
internal sealed record ImageCallFailure(string CallId, SwarmException Reason) : MachineOutput;
