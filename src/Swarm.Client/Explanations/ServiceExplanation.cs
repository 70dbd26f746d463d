// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;

namespace Swarm.Client;

/// <summary>A human-readable explanation of a service's progress and the state of each slot. Immutable.</summary>
/// <param name="Progress">The service's progress.</param>
/// <param name="Summary">A progress summary, such as "3 of 5 tasks are running".</param>
/// <param name="Advice">A suggested fix for a service-wide problem, such as a failed update. May be empty.</param>
/// <param name="Slots">An explanation for each slot, ordered by slot or node.</param>
/// <param name="MissingNodes">The nodes where a global service has no task, and why. Empty for other services.</param>
public sealed record ServiceExplanation(
    ServiceProgress Progress,
    string Summary,
    string Advice,
    IReadOnlyList<SlotExplanation> Slots,
    IReadOnlyList<IneligibleNode> MissingNodes
)
{
    private const int MaxReasons = 3;

    /// <summary>
    /// Gets the cause and fix for each published port that is not working on some nodes. Messages have no trailing period.
    /// </summary>
    public IReadOnlyList<string> PortProblems { get; init; } = [];

    /// <summary>Gets any problems reported by the nodes running the service. Messages have no trailing period.</summary>
    public IReadOnlyList<string> NodeProblems { get; init; } = [];

    /// <summary>
    /// Gets descriptions of where the service's local volumes are, without trailing periods. Populated only by
    /// <see cref="ServiceOperations.ExplainAsync"/>.
    /// </summary>
    public IReadOnlyList<string> Data { get; init; } = [];

    /// <summary>Gets descriptions of up to 20 recent batch job runs, newest first, without trailing periods.</summary>
    public IReadOnlyList<string> Runs { get; init; } = [];

    /// <summary>
    /// Gets recent autoscaling decisions and any current problem. Populated only by <see cref="ServiceOperations.ExplainAsync"/>.
    /// </summary>
    public Api.Ext.ScalingStatus Scaling { get; init; } = new();

    /// <summary>Gets a scheduled batch job's occurrence history. Populated only by <see cref="ServiceOperations.ExplainAsync"/>.</summary>
    public Api.Ext.ScheduleStatus Schedule { get; init; } = new();

    /// <summary>Explains a service based on the cluster state, without side effects.</summary>
    /// <param name="tasks">All tasks in the cluster. Passing only the service's tasks would overestimate free node resources.</param>
    /// <param name="nodes">All nodes in the cluster.</param>
    /// <param name="services">
    /// All services in the cluster, used to explain waits on dependencies, or null to omit those explanations.
    /// </param>
    public static ServiceExplanation Of(
        Service service,
        IReadOnlyCollection<ClusterTask> tasks,
        IReadOnlyCollection<Node> nodes,
        DateTimeOffset now,
        IReadOnlyCollection<Service>? services = null
    )
    {
        ArgumentNullException.ThrowIfNull(service);
        ArgumentNullException.ThrowIfNull(tasks);
        ArgumentNullException.ThrowIfNull(nodes);
        ClusterTask[] own = [.. tasks.Where(t => t.ServiceId == service.Id && (!service.IsBatchJob() || t.GetRun() == service.GetRun()))];
        var explainer = new SlotExplainer(service, new NodeExplainer(nodes, tasks, now), new StartExplainer(services, tasks), now);
        ServiceProgress progress = ServiceProgress.Of(service, own);
        SlotExplanation[] slots = [.. ServiceFailures.SlotsOf(service, own).Where(SlotExplainer.IsCurrent).Select(explainer.Explain)];
        IReadOnlyList<IneligibleNode> missing = explainer.ExplainMissing(own);
        return new ServiceExplanation(
            progress,
            Summarize(service, progress),
            slots.Length == 0 && missing.Count > 0 ? explainer.GetAdvice(missing) : GetAdvice(service, progress, own, slots),
            progress.Phase == ServicePhase.Paused ? WithoutUpdateAdvice(service, own, slots) : slots,
            missing
        )
        {
            PortProblems = PortReports.Find(service, nodes),
            NodeProblems = FindNodeProblems(own, nodes),
            Runs = service.IsBatchJob() ? BatchJobRunProgress.DescribeRuns(service, tasks) : [],
        };
    }

    /// <summary>Explains a task's slot based on the cluster state, without side effects.</summary>
    /// <param name="task">The slot's current task or a previous one.</param>
    /// <param name="service">The task's service, or null if it has none or the service was removed.</param>
    /// <param name="tasks">All tasks in the cluster. See <see cref="Of"/>.</param>
    /// <param name="nodes">All nodes in the cluster.</param>
    /// <param name="services">All services in the cluster, or null. See <see cref="Of"/>.</param>
    internal static SlotExplanation OfTask(
        ClusterTask task,
        Service? service,
        IReadOnlyCollection<ClusterTask> tasks,
        IReadOnlyCollection<Node> nodes,
        DateTimeOffset now,
        IReadOnlyCollection<Service>? services = null
    )
    {
        // Each batch job run is explained separately.
        IEnumerable<ClusterTask> slot = tasks.Where(t =>
            service is not null
            && t.ServiceId == task.ServiceId
            && t.Slot == task.Slot
            && t.GetRun() == task.GetRun()
            && (t.HasSlotNumber(service) || t.NodeId == task.NodeId)
        );
        List<ClusterTask> known = ServiceFailures.SlotsOf(service, slot).FirstOrDefault() ?? [];
        return new SlotExplainer(service, new NodeExplainer(nodes, tasks, now), new StartExplainer(services, tasks), now).Explain(
            known.Exists(t => t.Id == task.Id) ? known : [task]
        );
    }

    /// <summary>Adds a batch job's schedule status and next run time.</summary>
    internal ServiceExplanation WithSchedule(Service batchJob, Api.Ext.ScheduleStatus schedule)
    {
        string plan;
        if (BatchJobSchedule.IsPaused(batchJob.Spec.Annotations))
        {
            plan =
                $"The schedule is paused. Resume it with \"swarmctl service update {batchJob.Spec.Annotations.Name} --cron-resume\" "
                + "(in C#: BatchJobSchedule.SetPaused)";
        }
        else if (schedule.Next is { } next)
        {
            plan = $"The next run starts at {BatchJobSchedule.Format(next)}";
        }
        else
        {
            plan = "No run is scheduled";
        }

        return this with
        {
            Summary = $"{Summary}. {plan}",
            Schedule = schedule,
        };
    }

    /// <summary>Gets a one-line reason why the service is not converging, or an empty string if there is none.</summary>
    internal string FindReason()
    {
        if (
            Slots.FirstOrDefault(static s => s.Condition is SlotCondition.Waiting or SlotCondition.Starting or SlotCondition.CrashLoop) is
            { } slot
        )
        {
            return $"{slot.Name} {slot.Summary}";
        }

        if (Slots.Count == 0 && MissingNodes.Count > 0)
        {
            return "no node can run it; "
                + string.Join(
                    "; ",
                    MissingNodes
                        .GroupBy(static n => n.Text)
                        .Take(MaxReasons)
                        .Select(static g => $"{g.First().Node}{(g.Count() > 1 ? $" and {g.Count() - 1} more" : "")}: {g.Key}")
                );
        }

        return NodeProblems.Count > 0 ? NodeProblems[0] : "";
    }

    /// <summary>Gets the first suggested fix, or an empty string if there is none.</summary>
    internal string FindAdvice() => Slots.Select(static s => s.Advice).Prepend(Advice).FirstOrDefault(static a => a.Length > 0) ?? "";

    private static string[] FindNodeProblems(IEnumerable<ClusterTask> tasks, IEnumerable<Node> nodes)
    {
        HashSet<string> used =
        [
            .. tasks.Where(static t => t.DesiredState <= TaskState.Running && !t.ObservedState().IsTerminal()).Select(static t => t.NodeId),
        ];
        return
        [
            .. from node in nodes
            where used.Contains(node.Id) && node.Status?.State == NodeStatus.Types.State.Ready
            let problem = node.GetProblem()
            where problem.Length > 0
            orderby NameText.Of(node)
            group NameText.Of(node) by problem into names
            select $"on {NameText.List([.. names])}, {names.Key.TrimEnd('.')}",
        ];
    }

    // Do not suggest a rollback after an automatic one: no previous spec is left, so it would fail.
    private static string GetAdvice(
        Service service,
        ServiceProgress progress,
        IReadOnlyCollection<ClusterTask> tasks,
        SlotExplanation[] slots
    )
    {
        string name = progress.Name;
        string how = service.Spec.Annotations.Labels.ContainsKey(ObjectNaming.StackLabel)
            ? "in its stack file"
            : $"with \"swarmctl service update {name}\" (in C#: Services.UpdateAsync)";
        string output =
            progress.Phase is ServicePhase.RolledBack or ServicePhase.Paused
            && ServiceFailures.FindCause(service, tasks) is { } failed
            && Client.Advice.ForFailure(failed) is { Length: > 0 } advice
                ? advice + ". "
                : "";

        // One such external cause is an image that was loaded only after the update.
        string retry =
            $". If the cause was outside the service, retry with \"swarmctl service update {name} --force\" "
            + "(in C#: increment Task.ForceUpdate)";
        return output
            + progress.Phase switch
            {
                ServicePhase.Canary when progress.PromoteAfter is not null => $"{AdviseCheck(service, tasks, slots)}. If something is "
                    + $"wrong, roll back with \"swarmctl service rollback {name}\" (in C#: Services.RollBackAsync)",
                ServicePhase.Canary => $"{AdviseCheck(service, tasks, slots)}. Then continue with \"swarmctl service promote {name}\" "
                    + "(in C#: Services.PromoteAsync), or "
                    + $"roll back with \"swarmctl service rollback {name}\" (in C#: Services.RollBackAsync)",
                ServicePhase.RolledBack => $"Show the failed change with \"swarmctl service diff {name}\" "
                    + $"(in C#: Services.GetHistoryAsync), and fix it {how}",
                ServicePhase.Paused when service.PreviousSpec is not null => $"Fix the service {how}, or restore its previous spec with "
                    + $"\"swarmctl service rollback {name}\" (in C#: Services.RollBackAsync){retry}",
                ServicePhase.Paused => $"Fix the service {how}{retry}",
                _ => "",
            };
    }

    // The service-level advice already points to the task that failed the update.
    private static SlotExplanation[] WithoutUpdateAdvice(Service service, ClusterTask[] tasks, SlotExplanation[] slots)
    {
        if (ServiceFailures.FindCause(service, tasks) is null)
        {
            return slots;
        }

        HashSet<string> repeated =
        [
            .. from task in tasks
            where task.ObservedState() is TaskState.Failed or TaskState.Rejected && ServiceProgress.IsCurrent(service, task)
            select Client.Advice.ForFailure(task),
        ];
        return Array.ConvertAll(slots, s => repeated.Contains(s.Advice) ? s with { Advice = "" } : s);
    }

    private static string AdviseCheck(Service service, IEnumerable<ClusterTask> tasks, SlotExplanation[] slots)
    {
        HashSet<string> updated = [.. tasks.Where(t => t.MustRun() && ServiceProgress.IsCurrent(service, t)).Select(static t => t.Id)];
        SlotExplanation[] canaries = Array.FindAll(slots, s => updated.Contains(s.TaskId));
        if (canaries is not [{ } first, ..])
        {
            return "Check the canaries";
        }

        return $"Check the {(canaries.Length == 1 ? "canary" : "canaries")} {NameText.List([.. canaries.Select(static s => s.Name)])}. "
            + $"View the output of {first.Name} with \"swarmctl task logs {first.TaskId}\" (in C#: Logs.ReadAsync)";
    }

    private static string Summarize(Service service, ServiceProgress progress)
    {
        if (service.IsBatchJob())
        {
            return SummarizeBatchJob(service, progress);
        }

        string update = progress.Phase switch
        {
            ServicePhase.Paused => $", and the update is paused: {progress.Reason}",
            ServicePhase.RolledBack => $". The service was rolled back: {progress.Reason}",
            ServicePhase.Canary => $", {progress.Updated} of them with the new spec: {progress.Reason}",
            _ when service.UpdateStatus?.State == UpdateStatus.Types.UpdateState.Updating =>
                $", and {progress.Updated} of them have the new spec: an update is in progress",
            _ => "",
        };
        return $"{progress.Running} of {Tasks(progress.Desired)}{update}";
    }

    private static string SummarizeBatchJob(Service batchJob, ServiceProgress progress)
    {
        string count = progress.Desired == 1 ? "1 task has" : $"{progress.Desired} tasks have";
        string run;
        if (BatchJobRuns.HasStarted(batchJob))
        {
            run = $"{progress.Updated} of {count} completed in run {batchJob.GetRun()}, and {Tasks(progress.Running)}";
        }
        else if (BatchJobRuns.HasCompletedBeforeBackup(batchJob))
        {
            run = "the batch job had completed before the backup was taken";
        }
        else
        {
            run = "the batch job has not started its first run";
        }

        return BatchJobRuns.HasStarted(batchJob) || BatchJobSchedule.Has(batchJob.Spec)
            ? run
            : $"{run}. Start it with \"swarmctl service update {batchJob.Spec?.Annotations?.Name} --force\" "
                + "(in C#: increment Task.ForceUpdate)";
    }

    private static string Tasks(ulong count) => count == 1 ? "1 task is running" : $"{count} tasks are running";
}
