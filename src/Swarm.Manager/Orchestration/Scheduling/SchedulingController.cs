// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Scheduler;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>Assigns PENDING tasks to nodes. If no node is suitable, the reason is recorded in <c>status.err</c>. Not thread-safe.</summary>
/// <remarks>
/// Only READY, ACTIVE nodes receive tasks. An unschedulable task is retried only after a relevant change, and a task stopped before
/// assignment goes straight to SHUTDOWN. A task's node, claims and volumes are written in a single transaction.
/// </remarks>
internal sealed class SchedulingController : IController
{
    private readonly PlacementQueue _queue;
    private readonly OutgoingTasks _outgoing;
    private readonly WorkQueue<string> _unwanted = new();
    private readonly PluginComparison _plugins = new();
    private readonly PluginRetries? _retries;

    /// <summary>Creates a scheduling controller.</summary>
    /// <param name="options">
    /// The orchestration options, or null to use the defaults. Only the placement and plugin settings are used.
    /// </param>
    /// <exception cref="ArgumentException">An option is out of range.</exception>
    public SchedulingController(OrchestrationOptions? options = null)
    {
        _queue = new PlacementQueue((options ?? new OrchestrationOptions()).Placement);
        _outgoing = new OutgoingTasks(_queue.Nodes);
        _retries = options?.PluginRetries;
    }

    public string Name => "scheduler";

    /// <summary>
    /// Gets the placement queue, which exposes node resources and the pending task count. Access it only during the store writer's turn.
    /// </summary>
    public PlacementQueue Queue => _queue;

    public void Initialize(IControllerInitContext context)
    {
        _retries?.Reset();
        context.ForEach<Node>(NodeChanged);
        context.ForEach<Volume>(_queue.VolumeChanged);
        context.ForEach<ClusterTask>(task => Enqueue(task, context.Now));
        _outgoing.Load(context.Head);
    }

    public void OnChanged(in StoreChange change, IStoreReader head)
    {
        switch (change.Subject)
        {
            case Node node when change.Action == ChangeAction.Remove:
                _queue.NodeRemoved(node.Id);
                _plugins.NodeRemoved(node.Id);
                break;
            case Node node:
                NodeChanged(node);
                break;
            case Volume volume when change.Action == ChangeAction.Remove:
                _queue.VolumeRemoved(volume.Id);
                break;
            case Volume volume:
                _queue.VolumeChanged(volume);
                break;
            case ClusterTask task when change.Action == ChangeAction.Remove:
                _queue.TaskRemoved(task.Id);
                break;
            case ClusterTask task:
                Enqueue(task, task.Meta?.UpdatedAt.ToTime() ?? DateTimeOffset.UnixEpoch);
                break;
        }

        _outgoing.OnChanged(change, head);
        _queue.ObjectChanged(change.Old, change.New);
    }

    public bool Reconcile(IControllerContext context)
    {
        if (_plugins.TakeDifference() is { } difference)
        {
            context.ReportError(new SwarmException(SwarmErrorCode.FailedPrecondition, difference));
        }

        while (_unwanted.TryPeek(out string? id))
        {
            if (
                context.Head.Get<ClusterTask>(id) is { } task
                && IsUnwanted(task)
                && !context.TryUpdateOrSkip(task, tx => ShutDown(tx, task))
            )
            {
                return true;
            }

            _unwanted.TryTake(out _);
        }

        _retries?.Reconcile(context, _queue);
        _queue.Objects = new ObjectReader(context.Head);
        bool hasWork = _queue.Run(context.Now, decision => Commit(context, decision), context.TrySkip);
        if (_queue.NextRefresh is { } due)
        {
            context.SetTimer("reasons", due);
        }

        return hasWork;
    }

    private static PlacementResult Commit(IControllerContext context, PlacementDecision decision)
    {
        if (context.Head.Get<ClusterTask>(decision.Task.Id) is not { } task || task.ObservedState() != TaskState.Pending)
        {
            return PlacementResult.Dropped;
        }

        try
        {
            if (!context.TryUpdate(tx => Place(tx, task, decision)))
            {
                return PlacementResult.Stop;
            }

            if (decision.Failure is null)
            {
                context.CountEvent("placement");
            }

            return PlacementResult.Applied;
        }
        catch (SwarmException e)
        {
            // The task is too large for a log entry. Don't let it block the others.
            context.ReportError(e);
            return PlacementResult.Dropped;
        }
    }

    private static void Place(IStoreTransaction tx, ClusterTask task, PlacementDecision decision)
    {
        ClusterTask placed = decision.Apply(task, tx.Now);
        tx.Update(decision.Failure is null && task.Spec?.Container?.Mounts.Count > 0 ? ExpectData(tx, placed) : placed);
        foreach (string volumeId in decision.Volumes.Select(static v => v.Id).Distinct())
        {
            RequestVolume(tx, volumeId, decision.NodeId);
        }
    }

    private static ClusterTask ExpectData(IStoreTransaction tx, ClusterTask task)
    {
        if (tx.Get<Node>(task.NodeId) is not { } node)
        {
            return task;
        }

        Service? service = tx.Get<Service>(task.ServiceId);
        DataLocation[] expected = service is null
            ? StandaloneVolumes.Place(tx, task, node)
            : ExpectedData.Find(tx, service.Spec, task, node);
        task = expected.Length == 0 ? task : DataLocationRecords.WithExpectedVolumes(task, expected);
        return service is not null && ExpectedData.IsPinned(service.Spec, task, node)
            ? PinnedTasks.With(task, isPinned: true, awaitsLocation: ExpectedData.IsUnrecorded(tx, service, task, node))
            : task;
    }

    // Requests that a volume be published on a node, unless it already has a publish status there.
    private static void RequestVolume(IStoreTransaction tx, string volumeId, string nodeId)
    {
        if (tx.Get<Volume>(volumeId) is { } volume && volume.FindStatus(nodeId) is null)
        {
            tx.Update(
                volume.WithStatus(
                    nodeId,
                    new VolumePublishStatus { NodeId = nodeId, State = VolumePublishStatus.Types.State.PendingPublish }
                )
            );
        }
    }

    private static void ShutDown(IStoreTransaction tx, ClusterTask task) =>
        tx.Update(
            PendingReason
                .With(task, "")
                .WithStatus(
                    new ClusterTaskStatus
                    {
                        State = TaskState.Shutdown,
                        Message = "shut down before it was assigned to a node",
                        Timestamp = tx.Now,
                    }
                )
        );

    // Tasks with the desired state REMOVE are about to be deleted, so they need no update.
    private static bool IsUnwanted(ClusterTask task) =>
        task.DesiredState is > TaskState.Complete and < TaskState.Remove && task.ObservedState() < TaskState.Assigned;

    private void NodeChanged(Node node)
    {
        _queue.NodeChanged(node);
        _plugins.NodeChanged(node);
    }

    private void Enqueue(ClusterTask task, DateTimeOffset now)
    {
        _queue.TaskChanged(task, now);
        if (IsUnwanted(task))
        {
            _unwanted.Add(task.Id);
        }
    }
}
