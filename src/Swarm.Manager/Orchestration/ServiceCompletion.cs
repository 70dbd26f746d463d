// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Store;

namespace Swarm.Manager.Internal;

/// <summary>Decides whether a service or the run of a batch job has finished its work. Thread-safe.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class ServiceCompletion
{
    /// <summary>
    /// Gets whether all tasks of a service have ended, and no new task will start before a user changes the service or the cluster.
    /// </summary>
    /// <remarks>
    /// The restart policy can cause this, for example the condition <c>none</c>. A service with 0 replicas has also finished when its last
    /// task has stopped. A batch job has finished when its run has ended. A batch job with a schedule or with requests never finishes. The
    /// result is exact, because the orchestrator ends a task and creates its replacement in one transaction.
    /// </remarks>
    /// <returns>True if no task of the service runs or will run.</returns>
    internal static bool HasFinished(Service service, IStoreReader state)
    {
        ArgumentNullException.ThrowIfNull(service);
        ArgumentNullException.ThrowIfNull(state);
        var tasks = new List<ClusterTask>();
        foreach (ClusterTask task in state.TasksByService(service.Id))
        {
            if (!HasStopped(task))
            {
                return false;
            }

            tasks.Add(task);
        }

        if (service.IsBatchJob())
        {
            return !BatchJobSchedule.Has(service.Spec) && HasRunEnded(service, state);
        }

        var finished = tasks
            .GroupBy(SlotKey.Of)
            .Where(slot => IsFinished(service, new SlotTasks(slot), state))
            .Select(static slot => slot.Key)
            .ToHashSet();
        return service.Spec?.ModeCase switch
        {
            ServiceSpec.ModeOneofCase.Replicated => (ulong)finished.Count >= service.Spec.Replicated.Replicas,
            ServiceSpec.ModeOneofCase.Global => !state
                .All<Node>()
                .Any(node =>
                    NodeAvailabilityRules.AcceptsTasks(node)
                    && NodeFit.Matches(service.Spec.Task, node)
                    && !finished.Contains(new SlotKey(0, node.Id))
                ),
            _ => false,
        };
    }

    /// <summary>Gets whether the current run of a batch job has ended: no task of the run will run any more.</summary>
    /// <remarks>Tasks that must stop do not count. For example, a task on a lost node can be replaced and never report its end.</remarks>
    /// <returns>True also if tasks have failed and are not restarted, or if the batch job has not started a run.</returns>
    public static bool HasRunEnded(Service batchJob, IStoreReader state) => BatchJobProgress.Of(batchJob, state).HasEnded;

    /// <summary>Gets whether a task has ended, or will never run because no agent has it.</summary>
    /// <returns>True if the task has stopped and no decision about a replacement is pending.</returns>
    internal static bool HasStopped(ClusterTask task)
    {
        ArgumentNullException.ThrowIfNull(task);

        // The task of a batch job keeps the desired state COMPLETE after it has completed.
        return task.DesiredState > TaskState.Complete
            ? task.ObservedState() is < TaskState.Assigned or >= TaskState.Complete
            : task.DesiredState == TaskState.Complete && task.ObservedState() == TaskState.Complete;
    }

    // An update replaces a task with an old spec, even if the task has ended.
    private static bool IsFinished(Service service, SlotTasks slot, IStoreReader state) =>
        slot.Newest is { } newest
        && !RestartSupervisor.ShouldRestart(newest, slot)
        && !TaskFreshness.IsDirty(newest, service, newest.NodeId.Length > 0 ? state.Get<Node>(newest.NodeId) : null);
}
