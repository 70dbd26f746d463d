// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Store;
using ItemKind = Swarm.Api.Ext.NetworkChange.ItemOneofCase;

namespace Swarm.Manager;

/// <summary>
/// The deterministic state machine that sends each node the state of its networks. It converts stored objects to items and passes changes
/// to <see cref="NetworkStreams"/>. Its state is scoped to one leadership term. Not thread-safe.
/// </summary>
internal sealed class NetworksMachine : ILeaderMachine
{
    private readonly NetworkItemIndex _content = new();
    private readonly NetworkStreams _streams;

    // The tasks that nodes reported as stopping.
    private readonly HashSet<string> _stopping = new(StringComparer.Ordinal);
    private IStoreReader? _view;

    /// <summary>Creates the state machine, which stays idle until this manager becomes the leader.</summary>
    /// <param name="options">The validated options.</param>
    public NetworksMachine(NetworkStreamOptions options) => _streams = new NetworkStreams(options, _content);

    public IReadOnlyCollection<ObjectKind> Kinds => [ObjectKind.Network, ObjectKind.Node, ObjectKind.Service, ObjectKind.Task];

    public DateTimeOffset? NextTimer => _streams.NextTimer;

    /// <summary>The number of nodes subscribed to network updates.</summary>
    public int SubscribedNodes => _streams.Count;

    /// <summary>The total number of changes this manager has sent to nodes, across leadership terms.</summary>
    public long ChangesSent => _streams.ChangesSent;

    public MachineOutputs Outputs => _streams.Outputs;

    public void StartLeading(IStoreReader view, DateTimeOffset now)
    {
        StopLeading();
        _view = view;
        foreach (Node node in view.All<Node>())
        {
            _streams.Expect(node, now);
            Set(new NetworkItemKey(ItemKind.Host, node.Id), NetworkItems.Create(node));
        }

        foreach (Service service in view.All<Service>())
        {
            Set(new NetworkItemKey(ItemKind.Service, service.Id), NetworkItems.Create(service));
        }

        foreach (ClusterTask task in view.All<ClusterTask>().Where(HasNetworks))
        {
            SetTask(task.Id, task, view);
        }
    }

    public void StopLeading()
    {
        _streams.CloseAll(LeaderErrors.NotLeader());
        _content.Clear();
        _stopping.Clear();
        _view = null;
    }

    public void OnChanges(IStoreReader view, IEnumerable<StoreChange> changes, DateTimeOffset now)
    {
        if (_view is null)
        {
            return;
        }

        _view = view;
        foreach (StoreChange change in changes)
        {
            switch (change.Subject)
            {
                case Network:
                    _streams.OnNetworkChanged((Network?)change.Old, (Network?)change.New);
                    break;
                case Node node:
                    OnNodeChanged((Node?)change.Old, (Node?)change.New, node.Id, view);
                    break;
                case Service service:
                    Set(new NetworkItemKey(ItemKind.Service, service.Id), NetworkItems.Create((Service?)change.New));
                    break;
                // Most tasks have no networks, so skip them cheaply.
                case ClusterTask task when HasNetworks(change.Old) || HasNetworks(change.New):
                    SetTask(task.Id, (ClusterTask?)change.New, view);
                    break;
            }
        }

        _streams.Flush(view, now);
    }

    public void OnTimer(DateTimeOffset now)
    {
        if (_view is { } view)
        {
            _streams.OnTimer(view, now);
        }
    }

    /// <summary>Opens a stream for a node, which must have a valid session.</summary>
    /// <param name="stream">The stream ID. Must be positive.</param>
    /// <param name="nodeId">The node ID from the caller's certificate.</param>
    /// <exception cref="SwarmException">This manager is not the leader, or the node does not exist.</exception>
    public void Open(long stream, string nodeId, DateTimeOffset now)
    {
        IStoreReader view = _view ?? throw LeaderErrors.NotLeader();
        _streams.Open(stream, view.Get<Node>(nodeId) ?? throw LeaderErrors.NotRegistered(), view, now);
    }

    /// <summary>Handles a node's acknowledgment. The next message waits for this, not just for the write to complete.</summary>
    public void OnApplied(long stream, ulong message, DateTimeOffset now)
    {
        if (_view is { } view)
        {
            _streams.OnApplied(stream, message, view, now);
        }
    }

    /// <summary>
    /// Sets the tasks that a node is stopping, so that all nodes stop sending them new connections, even if no manager requested the stop.
    /// </summary>
    /// <param name="nodeId">The node ID from the caller's certificate.</param>
    /// <param name="taskIds">The full set of stopping tasks. Tasks on other nodes are ignored.</param>
    public void SetStopping(string nodeId, IEnumerable<string> taskIds, DateTimeOffset now)
    {
        if (_view is not { } view)
        {
            return;
        }

        var stopping = new SortedSet<string>(taskIds.Where(id => view.Get<ClusterTask>(id)?.NodeId == nodeId), StringComparer.Ordinal);
        var changed = new SortedSet<string>(
            view.TasksByNode(nodeId).Select(static t => t.Id).Where(_stopping.Contains),
            StringComparer.Ordinal
        );
        changed.SymmetricExceptWith(stopping);
        foreach (string id in changed)
        {
            if (stopping.Contains(id))
            {
                _stopping.Add(id);
            }
            else
            {
                _stopping.Remove(id);
            }

            SetTask(id, view.Get<ClusterTask>(id), view);
        }

        _streams.Flush(view, now);
    }

    /// <summary>Handles a closed stream.</summary>
    public void OnStreamClosed(long stream, DateTimeOffset now) => _streams.OnStreamClosed(stream, now);

    private void OnNodeChanged(Node? before, Node? after, string nodeId, IStoreReader view)
    {
        Set(new NetworkItemKey(ItemKind.Host, nodeId), NetworkItems.Create(after));

        // Copies share unchanged fields, so comparing references is usually enough.
        if (before?.Status != after?.Status || before?.Spec != after?.Spec || before?.Description != after?.Description)
        {
            foreach (ClusterTask task in view.TasksByNode(nodeId).Where(HasNetworks))
            {
                SetTask(task.Id, task, view);
            }
        }

        if (after is null || (IsDown(after) && before is not null && !IsDown(before)))
        {
            _streams.Close(nodeId, LeaderErrors.MustDisconnect());
        }
        else if (before is not null && before.IsReservedWorker() != after.IsReservedWorker())
        {
            // The node reconnects for a new snapshot, with or without the attachable networks.
            _streams.Close(nodeId, LeaderErrors.MustDisconnect());
        }
        else if (before is not null)
        {
            _streams.OnAttachmentsChanged(before, after);
        }
    }

    private static bool HasNetworks(IStoreObject? o) => o is ClusterTask { Networks.Count: > 0 };

    private static bool IsDown(Node node) => node.Status?.State == NodeStatus.Types.State.Down;

    private void SetTask(string taskId, ClusterTask? task, IStoreReader view)
    {
        Node? node = task is { NodeId.Length: > 0 } ? view.Get<Node>(task.NodeId) : null;
        NetworkItem? item = NetworkItems.Create(task, node, _stopping.Contains(taskId));
        if (item is null)
        {
            _stopping.Remove(taskId);
        }

        Set(new NetworkItemKey(ItemKind.Task, taskId), item);
    }

    private void Set(NetworkItemKey key, NetworkItem? item)
    {
        if (_content.Set(key, item) is { Count: > 0 } networks)
        {
            _streams.OnItemChanged(key, networks);
        }
    }
}
