// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Store;

namespace Swarm.Manager.Internal;

/// <summary>Determines whether a service or batch job run has finished. Thread-safe.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class ServiceCompletion
{
    /// <summary>
    /// Determines whether all of a service's tasks have stopped and none will start unless a user changes the service or cluster.
    /// </summary>
    /// <remarks>
    /// This happens when the restart policy rules out replacements (for example, with the <c>none</c> condition) or the service has 0
    /// replicas. A batch job finishes with its run, unless it runs on a schedule or on request, in which case it never finishes. The check
    /// is race-free because the orchestrator stops a task and creates its replacement in one transaction.
    /// </remarks>
    /// <returns>True if no task is running or will run.</returns>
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
            return !BatchJobSchedule.Has(service.Spec) && HasRunFinished(service, state);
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

    /// <summary>Determines whether a batch job's current run has finished, meaning it has no tasks left to run.</summary>
    /// <remarks>
    /// Tasks that have been told to stop are ignored, since a replaced task on a lost node may never report a final state.
    /// </remarks>
    /// <returns>True if the run has finished, even with failed tasks, or if no run has started.</returns>
    public static bool HasRunFinished(Service batchJob, IStoreReader state) => BatchJobProgress.Of(batchJob, state).HasFinished;

    /// <summary>Determines whether a task has terminated or was stopped before reaching an agent.</summary>
    /// <returns>True if the task has stopped and no restart decision is pending.</returns>
    internal static bool HasStopped(ClusterTask task)
    {
        ArgumentNullException.ThrowIfNull(task);

        // A completed batch job task keeps its desired state of COMPLETE.
        return task.DesiredState > TaskState.Complete
            ? task.ObservedState() is < TaskState.Assigned or >= TaskState.Complete
            : task.DesiredState == TaskState.Complete && task.ObservedState() == TaskState.Complete;
    }

    // An update replaces outdated tasks even if they have already exited.
    private static bool IsFinished(Service service, SlotTasks slot, IStoreReader state) =>
        slot.Newest is { } newest
        && !RestartSupervisor.ShouldRestart(newest, slot)
        && !TaskFreshness.IsDirty(newest, service, newest.NodeId.Length > 0 ? state.Get<Node>(newest.NodeId) : null);
}
