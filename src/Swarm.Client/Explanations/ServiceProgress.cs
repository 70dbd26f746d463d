// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using State = Swarm.Api.UpdateStatus.Types.UpdateState;

namespace Swarm.Client;

/// <summary>A snapshot of a service's progress. Immutable.</summary>
/// <param name="ServiceId">The service ID.</param>
/// <param name="Name">The service name.</param>
/// <param name="Desired">
/// The desired task count: the number of replicas or, for a global service, of nodes that have a task. For a batch job, the number of
/// required completions.
/// </param>
/// <param name="Running">The number of running tasks, excluding those being stopped.</param>
/// <param name="Updated">
/// The number of tasks in <paramref name="Running"/> that have the newest spec. For a batch job, the number of tasks that have completed.
/// </param>
/// <param name="Phase">The current phase.</param>
/// <param name="Reason">Why the service has not converged, such as a failed update or a pending or failed task. May be empty.</param>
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
    /// <summary>Gets whether the service is a batch job, in which case the progress refers to its current run.</summary>
    public bool IsBatchJob { get; init; }

    /// <summary>
    /// Gets how long canaries must run without failure before they are promoted automatically, or null if promotion is manual.
    /// </summary>
    public TimeSpan? PromoteAfter { get; init; }

    /// <summary>Gets whether canaries are awaiting promotion while newly added replicas have yet to start.</summary>
    internal bool IsGrowing { get; init; }

    /// <summary>Computes a service's progress from its tasks, without side effects.</summary>
    /// <param name="tasks">All of the service's tasks.</param>
    public static ServiceProgress Of(Service service, IReadOnlyCollection<ClusterTask> tasks)
    {
        ArgumentNullException.ThrowIfNull(service);
        ArgumentNullException.ThrowIfNull(tasks);
        if (service.IsBatchJob())
        {
            return BatchJobRunProgress.Of(service, tasks);
        }

        // The restart policy allows these tasks to complete, so they count as updated.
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

    // Ignore failing old tasks: the canaries may be the fix for them.
    private static bool HasNewSlots(Service service, IReadOnlyCollection<ClusterTask> tasks, ulong desired)
    {
        List<ClusterTask>[] slots = [.. ServiceFailures.SlotsOf(service, tasks)];
        return (ulong)slots.Length < desired
            || Array.Exists(slots, static s =>
                s is [{ } first] && first.ObservedState() < TaskState.Running && first.GetProblem().Length == 0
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
                return (ServicePhase.Converging, "rolling back because the update failed" + ServiceFailures.OfUpdate(service, tasks));
            case State.RollbackCompleted when isAutomatic && all:
                return (ServicePhase.RolledBack, "the update failed" + ServiceFailures.OfUpdate(service, tasks));
            case State.Updating when service.HasActiveCanaries() && service.Spec.Replicated?.Replicas == 0:
                return (ServicePhase.Canary, "the update is on hold, and its canaries will start when the service has replicas again");
            case State.Updating when service.HasWaitingCanaries():
                return (ServicePhase.Canary, OfCanaries(service));
            case State.Updating or State.RollbackStarted:
                return (ServicePhase.Converging, FindHeldReplica(tasks) ?? ServiceFailures.OfSlots(service, tasks));
            default:
                string final = all ? "" : ServiceFailures.FindPermanentFailure(service, tasks);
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
            ? $"the update will continue once the canaries have run for {GoDuration.Describe(time)} without a failure"
            : "the update is waiting for you to promote the canaries";

    private static bool HasCompleted(Service service, List<ClusterTask> slot) =>
        !slot.Exists(static t => t.DesiredState <= TaskState.Running)
        && slot[^1].ObservedState() == TaskState.Complete
        && slot[^1].Spec?.Restart is { Condition: not RestartPolicy.Types.RestartCondition.Any }
        && IsCurrent(service, slot[^1]);

    private static string OfWaitingUpdate(Service service)
    {
        Annotations? annotations = service.Spec.Annotations;
        string[] others = [.. annotations.GetStartDependencies().Where(name => TaskSettings.MustComplete(annotations, name))];
        return others.Length == 0 ? "" : $"the update will start once {string.Join(" and ", others)} has completed";
    }

    internal static bool IsCurrent(Service service, ClusterTask task) =>
        (task.SpecVersion?.Index ?? 0) == (service.SpecVersion?.Index ?? 0) || SpecNormalizer.HasCurrentWork(task, service);

    private static string? FindHeldReplica(IEnumerable<ClusterTask> tasks) =>
        tasks.Select(ReplicaCrashes.Describe).FirstOrDefault(static hold => hold is not null);
}
