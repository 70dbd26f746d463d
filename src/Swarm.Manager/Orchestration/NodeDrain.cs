// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>Decides when the tasks of a node must stop: the node is drained, down or removed, or its host is shutting down. Not thread-safe.</summary>
/// <remarks>
/// A drain has two phases. In the first, <see cref="DrainedSlot"/> moves the tasks that can move, and no other running task stops. This
/// controller ends the phase when they have moved, or at the deadline. Then the orchestrators stop all tasks that are left.
/// Standalone tasks have no orchestrator, so this controller stops them.
/// If no node is active, the phase ends on no node before the others, so that a database outlives its clients.
/// </remarks>
internal sealed class NodeDrain : IController
{
    private readonly SortedSet<string> _draining = new(StringComparer.Ordinal);
    private readonly SortedSet<string> _waitingForOthers = new(StringComparer.Ordinal);
    private readonly WorkQueue<string> _nodes = new();
    private readonly WorkQueue<string> _evicting = new();

    public string Name => "drain";

    public static bool MustLeave(ClusterTask task, IStoreReader head) =>
        task.NodeId.Length > 0 && MustLeave(task, head.Get<Node>(task.NodeId));

    /// <summary>Gets whether a task must leave its node now. Null means a removed node.</summary>
    public static bool MustLeave(ClusterTask task, Node? node) =>
        node is null || node.HasLost(task) || (node.IsDrainedOrLeaving() && !node.KeepsWhileDraining(task) && !SurvivesRestart(task, node));

    /// <summary>Gets whether a task keeps running after its node has announced that its application is stopping.</summary>
    public static bool SurvivesRestart(ClusterTask task, Node node) =>
        TaskSettings.OutlivesNode(task) && node.Status.GetReason() == StatusReason.NodeStopping && !Evicts(node);

    public void Initialize(IControllerInitContext context) => context.ForEach<Node>(node => Track(node.Id, node));

    public void OnChanged(in StoreChange change, IStoreReader head)
    {
        switch (change.Subject)
        {
            case Node node:
                Track(node.Id, change.New as Node);
                foreach (string id in _waitingForOthers)
                {
                    _nodes.Add(id);
                }

                break;
            case ClusterTask task when _draining.Contains(task.NodeId):
                _nodes.Add(task.NodeId);
                break;
            case Service when _draining.Count > 0:
                foreach (string id in _draining)
                {
                    _nodes.Add(id);
                }

                break;
        }
    }

    public bool Reconcile(IControllerContext context)
    {
        foreach (string id in context.DueTimers)
        {
            _nodes.Add(id);
        }

        return !_nodes.TryProcessAll(context, TryEnd) || !_evicting.TryProcessAll(context, TryStopStandalone);
    }

    private static bool Evicts(Node node) => node.Spec?.Availability == NodeSpec.Types.Availability.Drain || OtherCluster.Stops(node);

    private static bool TryStopStandalone(IControllerContext context, string nodeId)
    {
        if (context.Head.Get<Node>(nodeId) is not { } node || !Evicts(node))
        {
            return true;
        }

        foreach (ClusterTask task in context.Head.TasksByServiceAndNode("", nodeId))
        {
            bool mustStop = TaskSettings.IsStandalone(task) && task.MustRun() && !node.KeepsWhileDraining(task);
            if (mustStop && !context.TryUpdateOrSkip(task, tx => tx.Update(task.WithDesiredState(TaskState.Shutdown))))
            {
                return false;
            }
        }

        return true;
    }

    private bool TryEnd(IControllerContext context, string id)
    {
        _waitingForOthers.Remove(id);
        if (context.Head.Get<Node>(id) is not { } node || !node.IsDraining())
        {
            context.CancelTimer(id);
            return true;
        }

        DateTimeOffset start = context.Time.GetStart(DrainDeadline.FindStart(node.Spec) ?? DateTimeOffset.UnixEpoch);
        DateTimeOffset deadline = start.After(DrainDeadline.Find(node.Spec) ?? TimeSpan.Zero);
        if (deadline > context.Now && node.HasMovingTasks(context.Head))
        {
            context.SetTimer(id, deadline);
            return true;
        }

        // The end of another drain changes its node, so changes of nodes are enough to check this again.
        if (deadline > context.Now && node.WaitsForOtherDrains(context.Head))
        {
            _waitingForOthers.Add(id);
            context.SetTimer(id, deadline);
            return true;
        }

        context.CancelTimer(id);
        return context.TryUpdateOrSkip(node, tx => tx.Update(node.WithSpec(DrainDeadline.With(node.Spec, null, null))));
    }

    private void Track(string id, Node? node)
    {
        if (node is not null && Evicts(node))
        {
            _evicting.Add(id);
        }

        if (node?.IsDraining() == true)
        {
            _draining.Add(id);
            _nodes.Add(id);
        }
        else if (_draining.Remove(id))
        {
            _nodes.Add(id);
        }
    }
}
