// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Manager.Internal;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>
/// Selects an older spec for new tasks while the current spec is not proven. Otherwise each crash and each new replica would spread a spec
/// that waits for its promotion, or that fails. Each method returns a task whose spec to copy, or null for the current spec.
/// </summary>
internal static class OldSpecs
{
    /// <summary>Gets the model for the replacement of a task.</summary>
    public static ClusterTask? ForRestart(ClusterTask task, Service service, IStoreReader head) =>
        HasCanaries(service) && CanCopy(task, service, head) ? task : null;

    /// <summary>Gets the model for the first task of a slot.</summary>
    public static ClusterTask? ForNewSlot(Service service, IStoreReader head)
    {
        if (!HasCanaries(service) && !(UpdateRules.IsPaused(service) && service.Spec.HasChosenReplicas()))
        {
            return null;
        }

        // This also works if no old task is left, for example after a restore.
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

    /// <summary>Gets whether a task has an older spec with which a new task can still run.</summary>
    /// <remarks>It needs the same networks and ports, because the service has addresses only for its current spec.</remarks>
    public static bool CanCopy(ClusterTask task, Service service, IStoreReader head) =>
        TaskFreshness.IsDirty(task, service, head.Get<Node>(task.NodeId))
        && task.Spec.Networks.Equals(service.Spec.Task.Networks)
        && Equals(task.Endpoint?.Spec ?? new(), service.Spec.Endpoint ?? new())
        && DataVersions.AllExist(head, task.Spec);

    /// <summary>Gets the spec for a copy of a task. A change of the placement replaces no task, so the task can have an outdated one.</summary>
    public static TaskSpec GetSpec(ClusterTask model, Service service) =>
        service.PreviousSpec?.Task is { } previous && SpecForm.HasSameWork(model.Spec, previous) ? previous : model.Spec;

    // An update has no status until the orchestrator has checked all slots.
    private static bool HasCanaries(Service service) =>
        Canaries.AreActiveOrFailed(service) || (service.UpdateStatus is null && Canaries.GetCount(service.Spec) > 0);
}
