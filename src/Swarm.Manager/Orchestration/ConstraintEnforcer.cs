// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Scheduler;
using Swarm.Scheduler.Internal;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>Rejects tasks whose node is no longer suitable, so that the orchestrators replace them.</summary>
/// <remarks>
/// A node can change after a task is assigned, for example if it is relabeled or restarts with less memory. Tasks are checked against the
/// current service spec, except that one awaiting an update or a new application version only has to satisfy its original spec. If
/// reservations exceed the node's resources, the newest tasks are rejected. These rejections do not count as restart attempts, and no task
/// is rejected over a value that its node has not reported. A task that its node cannot start, for example because the disk is full, is
/// moved to another node once. Not thread-safe.
/// </remarks>
internal sealed class ConstraintEnforcer : IController
{
    /// <summary>The label applied to a task that was rejected because its node could not start it.</summary>
    public const string MovedLabel = "swarm.ext.v1.could-not-start";

    private const string ConstraintsNotMet = "assigned node no longer meets constraints";
    private const string ResourcesMissing = "assigned node no longer has the resources that its tasks reserve";
    private const string CannotStart = "assigned node cannot start the task right now";

    private readonly WorkQueue<string> _nodes = new();

    public string Name => "constraint-enforcer";

    public void Initialize(IControllerInitContext context) => context.ForEach<Node>(node => _nodes.Add(node.Id));

    public void OnChanged(in StoreChange change, IStoreReader head)
    {
        if (change.New is Node node && change.Old is Node old && NodeAvailabilityRules.CanAffectTasks(old, node))
        {
            _nodes.Add(node.Id);
        }
        else if (change.New is ClusterTask task && IsWaiting(task))
        {
            _nodes.Add(task.NodeId);
        }
    }

    public bool Reconcile(IControllerContext context)
    {
        while (_nodes.TryPeek(out string? id))
        {
            // Skip nodes whose tasks are already being evicted.
            if (context.Head.Get<Node>(id) is { } node && !node.MustBeEmpty())
            {
                foreach ((ClusterTask task, string reason) in Violations(node, context.Head).ToList())
                {
                    if (!context.TryUpdateOrSkip(task, tx => Evict(tx, task, reason)))
                    {
                        return true;
                    }
                }
            }

            _nodes.TryTake(out _);
        }

        return false;
    }

    // Only its node knows whether a standalone task has started, so the node must report how it ended.
    private static void Evict(IStoreTransaction tx, ClusterTask task, string reason)
    {
        if (TaskSettings.IsStandalone(task))
        {
            tx.Update(task.WithDesiredState(TaskState.Shutdown));
        }
        else
        {
            tx.Reject(task, reason);
        }
    }

    // Trusted and untrusted code must not share a node, whether it was just reserved or just released.
    private static bool BreaksReservation(ClusterTask task, Node node) =>
        ReservedNodes.Of(node).Length == 0 ? ReservedNodes.IsRequestedBy(task.Spec) : ReservedNodes.Excludes(node, task.Spec);

    private static IEnumerable<(ClusterTask Task, string Reason)> Violations(Node node, IStoreReader head)
    {
        var nodes = new NodeSet();
        nodes.AddOrUpdateNode(TreatUnknownResourcesAsUnlimited(node));
        nodes.TryGetNode(node.Id, out NodeInfo? info);
        var resources = new ResourceFilter();
        foreach (ClusterTask task in head.TasksByNode(node.Id).Where(UsesNode).Order(Comparer<ClusterTask>.Create(SlotTasks.ByAge)))
        {
            Service? service = head.Get<Service>(task.ServiceId);
            if (TaskSettings.IsStandalone(task) && BreaksReservation(task, node))
            {
                yield return (task, ConstraintsNotMet);
            }
            else if (TaskSettings.IsStandalone(task))
            {
                // Nothing would replace it, and it may have started even if its node has not reported that yet.
                nodes.AddOrUpdateTask(task, DateTimeOffset.UnixEpoch);
            }
            else if (!NodeFit.Allows(service?.Spec?.Task ?? task.Spec, node) && !WaitsForUpdate(task, service, node))
            {
                yield return (task, ConstraintsNotMet);
            }
            else if (node.Description.IsComplete() && resources.Filter(new PlacementContext(task), info!) is not null)
            {
                yield return (task, ResourcesMissing);
            }
            else if (IsWaiting(task) && CanMove(task, node, service, head))
            {
                Annotations annotations = task.Annotations ?? new Annotations();
                yield return (task.WithAnnotations(annotations.WithLabels([.. annotations.Labels, new(MovedLabel, "")])), CannotStart);
            }
            else
            {
                nodes.AddOrUpdateTask(task, DateTimeOffset.UnixEpoch);
            }
        }
    }

    // An error on a task that has not started or failed means that its agent is waiting for something.
    private static bool IsWaiting(ClusterTask task) =>
        task.Slot != 0 && UsesNode(task) && task.ObservedState() < TaskState.Starting && task.Status.Err.Length > 0;

    // Move a slot only once. The scheduler avoids nodes that report problems, so if the replacement is stuck too, every suitable node is
    // unhealthy or full. Task history is the only record of an earlier move.
    private static bool CanMove(ClusterTask task, Node from, Service? service, IStoreReader head)
    {
        bool hasProblem = from.Description?.Engine?.Labels.ContainsKey(NodeProblems.Label) == true;
        bool mayRestart = task.Spec?.Restart?.Condition != RestartPolicy.Types.RestartCondition.None;
        if (!hasProblem || !mayRestart)
        {
            return false;
        }

        Cluster? cluster = head.GetByName<Cluster>(SwarmDefaults.ClusterName);
        bool keepsHistory = cluster?.Spec?.Orchestration is not { TaskHistoryRetentionLimit: <= 1 };
        if (!keepsHistory)
        {
            return false;
        }

        bool hasMoved = head.TasksBySlot(task.ServiceId, task.Slot)
            .Any(t => t.Annotations?.Labels.ContainsKey(MovedLabel) == true && Equals(t.SpecVersion, task.SpecVersion));
        if (hasMoved)
        {
            return false;
        }

        return head.All<Node>()
            .Any(node =>
                NodeAvailabilityRules.AcceptsTasks(node)
                && node.Description.GetProblem().Length == 0
                && NodeFit.Matches(service?.Spec?.Task ?? task.Spec, node)
            );
    }

    // Zero CPU or memory means that the node could not read the value, so treat it as unlimited.
    private static Node TreatUnknownResourcesAsUnlimited(Node node)
    {
        if (node.Description?.Resources is not { } resources || (resources.NanoCpus > 0 && resources.MemoryBytes > 0))
        {
            return node;
        }

        return node.WithDescription(
            node.Description.WithResources(
                resources
                    .WithNanoCpus(resources.NanoCpus > 0 ? resources.NanoCpus : long.MaxValue)
                    .WithMemoryBytes(resources.MemoryBytes > 0 ? resources.MemoryBytes : long.MaxValue)
            )
        );
    }

    // A rolling update replaces tasks gradually and pauses if the new ones fail, so old tasks must keep running until they are replaced.
    private static bool WaitsForUpdate(ClusterTask task, Service? service, Node node) =>
        service is not null
        && !Equals(task.SpecVersion, service.SpecVersion)
        && (
            UpdateRules.IsActive(service) || UpdateRules.IsPaused(service)
                ? NodeFit.Allows(task.Spec, node)
                : NodeFit.WaitsForApplication(task, service.Spec?.Task, node)
        );

    private static bool UsesNode(ClusterTask task) =>
        task.DesiredState <= TaskState.Complete && task.ObservedState() is >= TaskState.Assigned and <= TaskState.Running;
}
