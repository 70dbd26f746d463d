// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Manager.Internal;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>Decides whether the tasks of a service must wait until other services are ready.</summary>
internal static class StartOrderGate
{
    /// <summary>Gets the first service that is not ready, but must be ready before the tasks of a service start.</summary>
    /// <returns>The name of the other service. Null if the tasks can start.</returns>
    public static string? FindBlocking(Service service, IStoreReader state) => FindBlocking(service, state, isUpdate: false);

    /// <summary>
    /// Whether a new update must wait, because another service has not completed. Example: the migration of a database, which the new program
    /// needs. An update does not wait for a service that only must run.
    /// </summary>
    public static bool HoldsUpdate(Service service, IStoreReader state) =>
        !UpdateRules.IsActive(service) && FindBlocking(service, state, isUpdate: true) is not null;

    /// <summary>Whether a task must still wait. The current settings of its service apply.</summary>
    public static bool IsHeld(ClusterTask task, Service service, IStoreReader state) =>
        HasWaited(task) && FindBlocking(service, state) is not null;

    /// <summary>Whether a task had to wait for another service when it was created.</summary>
    public static bool HasWaited(ClusterTask task) => task.Annotations is { } own && own.Labels.ContainsKey(StartOrder.Label);

    /// <summary>Whether a change can make a service ready.</summary>
    public static bool CanMakeReady(in StoreChange change)
    {
        if (change.New is not ClusterTask task)
        {
            return change.New is Service;
        }

        // A service that must complete does not wait for tasks that must no longer run.
        var old = change.Old as ClusterTask;
        return (task.ObservedState() is TaskState.Running or TaskState.Complete && old?.ObservedState() != task.ObservedState())
            || (task.DesiredState > TaskState.Complete && old?.DesiredState <= TaskState.Complete);
    }

    private static string? FindBlocking(Service service, IStoreReader state, bool isUpdate)
    {
        Annotations? annotations = service.Spec?.Annotations;
        foreach (string name in annotations.GetStartDependencies())
        {
            bool mustComplete = StartOrder.MustComplete(annotations, name);
            if ((mustComplete || !isUpdate) && (state.GetByName<Service>(name) is not { } other || !IsReady(other, mustComplete, state)))
            {
                return name;
            }
        }

        return null;
    }

    private static bool IsReady(Service service, bool mustComplete, IStoreReader state)
    {
        if (service.IsBatchJob())
        {
            return BatchJobProgress.Of(service, state).HasSucceeded;
        }

        // A service that has scaled to zero starts for its first client.
        if (!mustComplete && service.Spec?.Replicated is { Replicas: 0 } && service.Spec.HasChosenReplicas())
        {
            return true;
        }

        IEnumerable<ClusterTask> tasks = state.TasksByService(service.Id);
        if (!mustComplete && tasks.Any(static t => t.DesiredState <= TaskState.Running && t.ObservedState() == TaskState.Running))
        {
            return true;
        }

        // The work of some services ends. Such a service has started if a task has completed, and is not restarted.
        HashSet<SlotKey> completed =
        [
            .. tasks
                .Where(t =>
                    t.ObservedState() == TaskState.Complete
                    && (mustComplete || UpdateSupervisor.CompletedAsExpected(t))
                    && !TaskFreshness.IsDirty(t, service, state.Get<Node>(t.NodeId))
                )
                .Select(t => SlotKey.Of(t, service)),
        ];
        return mustComplete
            ? (ulong)completed.Count >= Math.Max(service.Spec?.Replicated?.Replicas ?? 1, 1)
                && tasks.All(t => t.DesiredState > TaskState.Running || completed.Contains(SlotKey.Of(t, service)))
            : completed.Count > 0;
    }
}
