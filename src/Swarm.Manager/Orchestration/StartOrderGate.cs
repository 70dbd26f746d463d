// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Manager.Internal;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>Determines whether a service's tasks must wait for its dependencies to become ready.</summary>
internal static class StartOrderGate
{
    /// <summary>Finds the first start dependency that isn't ready.</summary>
    /// <returns>The name of the blocking service, or null if tasks can start.</returns>
    public static string? FindBlocking(Service service, IStoreReader state) => FindBlocking(service, state, isUpdate: false);

    /// <summary>
    /// Determines whether a new update must wait for a dependency to complete, such as a database migration that the new version needs.
    /// Dependencies that only need to be running don't block updates.
    /// </summary>
    public static bool HoldsUpdate(Service service, IStoreReader state) =>
        !UpdateRules.IsActive(service) && FindBlocking(service, state, isUpdate: true) is not null;

    /// <summary>Determines whether a task must keep waiting, based on its service's current settings.</summary>
    public static bool IsHeld(ClusterTask task, Service service, IStoreReader state) =>
        HasWaited(task) && FindBlocking(service, state) is not null;

    /// <summary>Determines whether a task was blocked on a dependency when it was created.</summary>
    public static bool HasWaited(ClusterTask task) => task.Annotations is { } own && own.Labels.ContainsKey(TaskSettings.StartAfterLabel);

    /// <summary>Determines whether a change could make a service ready.</summary>
    public static bool CanMakeReady(in StoreChange change)
    {
        if (change.New is not ClusterTask task)
        {
            return change.New is Service;
        }

        // Telling a task to stop can also complete a service, because completion ignores such tasks.
        var old = change.Old as ClusterTask;
        return (task.ObservedState() is TaskState.Running or TaskState.Complete && old?.ObservedState() != task.ObservedState())
            || (task.DesiredState > TaskState.Complete && old?.DesiredState <= TaskState.Complete);
    }

    private static string? FindBlocking(Service service, IStoreReader state, bool isUpdate)
    {
        Annotations? annotations = service.Spec?.Annotations;
        foreach (string name in annotations.GetStartDependencies())
        {
            bool mustComplete = TaskSettings.MustComplete(annotations, name);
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

        // A service that has scaled to zero counts as ready, since it starts on demand.
        if (!mustComplete && service.Spec?.Replicated?.Replicas == 0 && service.Spec.HasAutoscaledReplicas())
        {
            return true;
        }

        IEnumerable<ClusterTask> tasks = state.TasksByService(service.Id);
        if (!mustComplete && tasks.Any(static t => t.DesiredState <= TaskState.Running && t.ObservedState() == TaskState.Running))
        {
            return true;
        }

        // A run-to-completion service counts as started once a task has completed and won't be restarted.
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
