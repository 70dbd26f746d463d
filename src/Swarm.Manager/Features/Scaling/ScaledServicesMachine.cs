// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>
/// The deterministic state machine that sends each node its view of the autoscaled services. Active only on the leader. Not thread-safe.
/// </summary>
internal sealed class ScaledServicesMachine : ILeaderMachine
{
    private readonly SortedDictionary<string, Follower> _nodes = new(StringComparer.Ordinal);
    private readonly Dictionary<long, Follower> _nodeStreams = [];
    private IStoreReader? _view;
    private ScaledServices? _scaled;
    private ScaledServices? _scaledForWorkers;

    public IReadOnlyCollection<ObjectKind> Kinds => [ObjectKind.Task, ObjectKind.Node];

    public DateTimeOffset? NextTimer => null;

    public MachineOutputs Outputs { get; } = new();

    public void StartLeading(IStoreReader view, DateTimeOffset now)
    {
        StopLeading();
        _view = view;
    }

    public void StopLeading()
    {
        foreach (long stream in _nodeStreams.Keys.Order())
        {
            Outputs.Close(stream, LeaderErrors.NotLeader());
        }

        _nodes.Clear();
        _nodeStreams.Clear();
        _view = null;
    }

    public void OnChanges(IStoreReader view, IEnumerable<StoreChange> changes, DateTimeOffset now)
    {
        _view = _view is null ? null : view;
        foreach (StoreChange change in changes)
        {
            if (FindNodeWithOtherScaledServices(change) is { } id && _nodes.TryGetValue(id, out Follower? node))
            {
                Flush(node);
            }
        }
    }

    /// <summary>Registers a node's stream, closing its previous one if there is one.</summary>
    public void Follow(long stream, string nodeId, bool hasScaledServices = false)
    {
        if (_view is null)
        {
            Outputs.Close(stream, LeaderErrors.NotLeader());
            return;
        }

        if (_nodes.Remove(nodeId, out Follower? before))
        {
            _nodeStreams.Remove(before.Stream);
            Outputs.Close(before.Stream, new SwarmException(SwarmErrorCode.Aborted, "this node has opened a newer stream"));
        }

        var node = new Follower(stream, nodeId) { Scaled = hasScaledServices ? null : new() };
        _nodes.Add(nodeId, node);
        _nodeStreams.Add(stream, node);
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

        foreach (Follower node in _nodes.Values)
        {
            Flush(node);
        }
    }

    public void OnDrained(long stream, DateTimeOffset now)
    {
        if (_nodeStreams.TryGetValue(stream, out Follower? node))
        {
            node.Busy = false;
            Flush(node);
        }
    }

    public void OnStreamClosed(long stream, DateTimeOffset now)
    {
        if (_nodeStreams.Remove(stream, out Follower? node))
        {
            _nodes.Remove(node.Id);
        }
    }

    public void OnTimer(DateTimeOffset now) { }

    private string? FindNodeWithOtherScaledServices(StoreChange change)
    {
        if (change.Old is Node before && change.New is Node after)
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
    private void Flush(Follower node)
    {
        ScaledServices? scaled = SelectScaledServices(node.Id);
        if (!node.Busy && scaled is not null && !scaled.Equals(node.Scaled))
        {
            node.Scaled = scaled;
            node.Busy = true;
            Outputs.Send(node.Stream, scaled);
        }
    }

    private sealed class Follower(long stream, string id)
    {
        public long Stream => stream;

        public string Id => id;

        /// <summary>True while a message is being written.</summary>
        public bool Busy { get; set; }

        /// <summary>The node's current list of autoscaled services, or null if unknown.</summary>
        public ScaledServices? Scaled { get; set; }
    }
}
