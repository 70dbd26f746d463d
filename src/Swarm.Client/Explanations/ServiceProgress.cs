// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using State = Swarm.Api.UpdateStatus.Types.UpdateState;

namespace Swarm.Client;

/// <summary>The progress of a service at one moment. Immutable.</summary>
/// <param name="ServiceId">The id of the service.</param>
/// <param name="Name">The name of the service.</param>
/// <param name="Desired">
/// The number of tasks that must run: the replicas, or one for each node on which a global service has a task. For a batch job, the number
/// of tasks that must complete.
/// </param>
/// <param name="Running">The number of tasks that are running and must keep running.</param>
/// <param name="Updated">
/// The number of tasks in <paramref name="Running"/> that have the newest spec. For a batch job, the number of tasks that have completed.
/// </param>
/// <param name="Phase">The phase of the service.</param>
/// <param name="Reason">
/// The reason why the service has not converged: why the update failed, what the first pending task waits for, or how a task failed. Can be
/// empty.
/// </param>
public sealed record ServiceProgress(
    string ServiceId,
    string Name,
    ulong Desired,
    ulong Running,
    ulong Updated,
    ServicePhase Phase,
    string Reason
)
{
    /// <summary>Gets whether the service is a batch job. Then the progress is that of its current run.</summary>
    public bool IsBatchJob { get; init; }

    /// <summary>Gets the time without failures after which the leader promotes canaries. Null if only a user promotes them.</summary>
    public TimeSpan? PromoteAfter { get; init; }

    /// <summary>Gets whether canaries wait, and the service has more replicas than before, which have not started yet.</summary>
    internal bool IsGrowing { get; init; }

    /// <summary>Computes the progress of a service from its tasks. Pure.</summary>
    /// <param name="tasks">All tasks of the service.</param>
    public static ServiceProgress Of(Service service, IReadOnlyCollection<ClusterTask> tasks)
    {
        ArgumentNullException.ThrowIfNull(service);
        ArgumentNullException.ThrowIfNull(tasks);
        if (service.IsBatchJob())
        {
            return BatchJobRunProgress.Of(service, tasks);
        }

        // The restart policy allows the work of these tasks to end, so they count as updated.
        ulong completed = (ulong)ServiceFailures.SlotsOf(service, tasks).Count(slot => HasCompleted(service, slot));
        ulong replicas = 0;
        ulong running = 0;
        ulong updated = 0;
        ulong current = 0;
        foreach (ClusterTask task in tasks.Where(static t => t.DesiredState <= TaskState.Running))
        {
            bool isRunning = task.ObservedState() == TaskState.Running;
            bool isCurrent = IsCurrent(service, task);
            replicas++;
            running += isRunning ? 1UL : 0;
            current += isCurrent ? 1UL : 0;
            updated += isRunning && isCurrent ? 1UL : 0;
        }

        bool global = service.Spec.ModeCase == ServiceSpec.ModeOneofCase.Global;
        ulong desired = global ? replicas + completed : service.Spec.Replicated?.Replicas ?? 0;
        bool isMissing = global && desired == 0;
        bool all = updated + completed == desired && replicas + completed == desired && current + completed == desired && !isMissing;
        (ServicePhase phase, string reason) = GetPhase(service, tasks, all, isMissing);
        if (phase == ServicePhase.Converged && completed > 0)
        {
            reason = string.Create(CultureInfo.InvariantCulture, $"{completed} completed");
        }
        else if (phase == ServicePhase.Converging && reason.Length == 0 && current == 0 && replicas > 0)
        {
            reason = OfWaitingUpdate(service);
        }

        return new ServiceProgress(service.Id, service.Spec.Annotations?.Name ?? "", desired, running, updated, phase, reason)
        {
            PromoteAfter = desired > 0 ? service.Spec.GetCanaryPromotionDelay() : null,
            IsGrowing = phase == ServicePhase.Canary && running < desired && HasNewSlots(service, tasks, desired),
        };
    }

    // Old tasks that fail do not count: the canaries can be their repair.
    private static bool HasNewSlots(Service service, IReadOnlyCollection<ClusterTask> tasks, ulong desired)
    {
        List<ClusterTask>[] slots = [.. ServiceFailures.SlotsOf(service, tasks)];
        return (ulong)slots.Length < desired
            || Array.Exists(slots, static s =>
                s is [{ } first] && first.ObservedState() < TaskState.Running && TaskReasons.Of(first).Length == 0
            );
    }

    private static (ServicePhase Phase, string Reason) GetPhase(
        Service service,
        IReadOnlyCollection<ClusterTask> tasks,
        bool all,
        bool isMissing
    )
    {
        bool isAutomatic = service.HasAutomaticRollback();
        State update = service.UpdateStatus?.State ?? State.Unknown;
        switch (update)
        {
            case State.Paused:
                return (ServicePhase.Paused, "the update failed" + ServiceFailures.OfUpdate(service, tasks));
            case State.RollbackPaused:
                return (ServicePhase.Paused, "the rollback failed" + ServiceFailures.OfUpdate(service, tasks));
            case State.RollbackStarted when isAutomatic:
                return (ServicePhase.Converging, "rolling back, because the update failed" + ServiceFailures.OfUpdate(service, tasks));
            case State.RollbackCompleted when isAutomatic && all:
                return (ServicePhase.RolledBack, "the update failed" + ServiceFailures.OfUpdate(service, tasks));
            case State.Updating when service.HasActiveCanaries() && service.Spec.Replicated?.Replicas == 0:
                return (ServicePhase.Canary, "the update waits, and its canaries start when the service has replicas again");
            case State.Updating when service.HasWaitingCanaries():
                return (ServicePhase.Canary, OfCanaries(service));
            case State.Updating or State.RollbackStarted:
                return (ServicePhase.Converging, FindHeldReplica(tasks) ?? ServiceFailures.OfSlots(service, tasks));
            default:
                string final = all ? "" : ServiceFailures.Final(service, tasks);
                if (all)
                {
                    return (ServicePhase.Converged, "");
                }

                if (final.Length > 0)
                {
                    return (ServicePhase.Stopped, final);
                }

                return (
                    ServicePhase.Converging,
                    isMissing ? ServiceFailures.NoTasks : FindHeldReplica(tasks) ?? ServiceFailures.OfSlots(service, tasks)
                );
        }
    }

    private static string OfCanaries(Service service) =>
        service.Spec.GetCanaryPromotionDelay() is { } time
            ? $"the update continues when the canaries have run for {GoDuration.Format(time)} without a failure"
            : "the update waits until you promote the canaries";

    private static bool HasCompleted(Service service, List<ClusterTask> slot) =>
        !slot.Exists(static t => t.DesiredState <= TaskState.Running)
        && slot[^1].ObservedState() == TaskState.Complete
        && slot[^1].Spec?.Restart is { Condition: not RestartPolicy.Types.RestartCondition.Any }
        && IsCurrent(service, slot[^1]);

    private static string OfWaitingUpdate(Service service)
    {
        Annotations? annotations = service.Spec.Annotations;
        string[] others = [.. annotations.GetStartDependencies().Where(name => StartOrder.MustComplete(annotations, name))];
        return others.Length == 0 ? "" : $"the update starts when {string.Join(" and ", others)} has completed";
    }

    internal static bool IsCurrent(Service service, ClusterTask task) =>
        (task.SpecVersion?.Index ?? 0) == (service.SpecVersion?.Index ?? 0) || SpecForm.HasCurrentWork(task, service);

    private static string? FindHeldReplica(IEnumerable<ClusterTask> tasks) =>
        tasks.Select(ReplicaCrashes.Describe).FirstOrDefault(static hold => hold is not null);
}
