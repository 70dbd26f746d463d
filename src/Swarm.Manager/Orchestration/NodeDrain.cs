// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>Decides when to stop the tasks on a node that is drained, down, removed or shutting down. Not thread-safe.</summary>
/// <remarks>
/// A drain has two phases. First, <see cref="SlotMove"/> migrates the movable tasks while the rest keep running. Once they have moved or
/// the deadline passes, this controller starts the second phase, in which the orchestrators stop the remaining tasks. It stops standalone
/// tasks itself, since they have no orchestrator. If no node is active, all nodes finish the first phase together so that a database
/// outlives its clients.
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

    /// <summary>Determines whether a task must leave its node now. Pass null if the node has been removed.</summary>
    public static bool MustLeave(ClusterTask task, Node? node) =>
        node is null || node.HasLost(task) || (node.IsDrainedOrLeaving() && !node.KeepsWhileDraining(task) && !SurvivesRestart(task, node));

    /// <summary>Determines whether a task keeps running after its node announces an application shutdown.</summary>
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

        return !_nodes.TryProcessAll(context, TryCompleteDrain) || !_evicting.TryProcessAll(context, TryStopStandalone);
    }

    private static bool Evicts(Node node) =>
        node.Spec?.Availability == NodeSpec.Types.Availability.Drain || OtherCluster.IsClusterStopped(node);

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

    private bool TryCompleteDrain(IControllerContext context, string id)
    {
        _waitingForOthers.Remove(id);
        if (context.Head.Get<Node>(id) is not { } node || !node.IsDraining())
        {
            context.CancelTimer(id);
            return true;
        }

        DateTimeOffset start = context.Time.GetStart(DrainRules.FindStart(node.Spec) ?? DateTimeOffset.UnixEpoch);
        DateTimeOffset deadline = start.After(DrainRules.FindDeadline(node.Spec) ?? TimeSpan.Zero);
        if (deadline > context.Now && node.HasMovingTasks(context.Head))
        {
            context.SetTimer(id, deadline);
            return true;
        }

        // Finishing a drain updates the node, so it's enough to recheck on node changes.
        if (deadline > context.Now && node.WaitsForOtherDrains(context.Head))
        {
            _waitingForOthers.Add(id);
            context.SetTimer(id, deadline);
            return true;
        }

        context.CancelTimer(id);
        return context.TryUpdateOrSkip(node, tx => tx.Update(node.WithSpec(DrainRules.WithDeadline(node.Spec, null, null))));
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
