// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Manager.Internal;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>
/// Selects an older spec for new tasks while the current one is unproven, so that restarts and scale-outs don't spread a failing or
/// unpromoted spec. The selection methods return a task to copy the spec from, or null to use the current spec.
/// </summary>
internal static class OldSpecs
{
    /// <summary>Gets the task to use as the template for a replacement.</summary>
    public static ClusterTask? ForRestart(ClusterTask task, Service service, IStoreReader head) =>
        HasCanaries(service) && CanCopy(task, service, head) ? task : null;

    /// <summary>Gets the task to use as the template for a new slot.</summary>
    public static ClusterTask? ForNewSlot(Service service, IStoreReader head)
    {
        if (!HasCanaries(service) && !(UpdateRules.IsPaused(service) && service.Spec.HasAutoscaledReplicas()))
        {
            return null;
        }

        // This works even if no old tasks remain, such as after a restore.
        if (Canaries.AreActiveOrFailed(service) && service.PreviousSpec is { } previous)
        {
            Service before = service.WithSpec(previous).WithSpecVersion(service.PreviousSpecVersion);
            ClusterTask model = TaskFactory.Create("", before, head.GetByName<Cluster>(SwarmDefaults.ClusterName), 0, "", default, new());
            if (CanCopy(model, service, head))
            {
                return model;
            }
        }

        return head.TasksByService(service.Id)
            .FirstOrDefault(t =>
                t.DesiredState == TaskState.Running && t.ObservedState() == TaskState.Running && CanCopy(t, service, head)
            );
    }

    /// <summary>Determines whether a task has an older spec that a new task could still run with.</summary>
    /// <remarks>The networks and ports must be unchanged, because addresses are allocated only for the service's current spec.</remarks>
    public static bool CanCopy(ClusterTask task, Service service, IStoreReader head) =>
        TaskFreshness.IsDirty(task, service, head.Get<Node>(task.NodeId))
        && task.Spec.Networks.Equals(service.Spec.Task.Networks)
        && Equals(task.Endpoint?.Spec ?? new(), service.Spec.Endpoint ?? new())
        && DataVersions.AllExist(head, task.Spec);

    /// <summary>
    /// Gets the spec for a copy of a task. Prefers the service's previous spec, because tasks survive placement-only changes and may carry
    /// stale placement rules.
    /// </summary>
    public static TaskSpec GetSpec(ClusterTask model, Service service) =>
        service.PreviousSpec?.Task is { } previous && SpecNormalizer.HasSameWork(model.Spec, previous) ? previous : model.Spec;

    // An update has no status until the orchestrator has checked all slots.
    private static bool HasCanaries(Service service) =>
        Canaries.AreActiveOrFailed(service) || (service.UpdateStatus is null && Canaries.GetCount(service.Spec) > 0);
}
