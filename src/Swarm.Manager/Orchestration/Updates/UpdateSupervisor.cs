// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Manager.Internal;
using Swarm.Scheduler;
using Swarm.Store;
using State = Swarm.Api.UpdateStatus.Types.UpdateState;

namespace Swarm.Manager;

/// <summary>Drives a service's rolling update and handles failures of the new tasks.</summary>
/// <remarks>
/// Progress is derived from the tasks and the update status. The only in-memory state is the time each task was first seen running.
/// </remarks>
/// <param name="options">The orchestration options, which supply the timeouts.</param>
/// <param name="fit">Checks whether new tasks could be scheduled.</param>
/// <param name="readSlot">Reads the tasks in a service's slot.</param>
internal sealed class UpdateSupervisor(
    OrchestrationOptions options,
    ReplacementFit fit,
    Func<IStoreReader, string, SlotKey, SlotTasks> readSlot
)
{
    // How often an update that tolerates failures retries an unschedulable slot.
    private static readonly TimeSpan NoNodeRetryInterval = TimeSpan.FromMinutes(1);

    // The retry interval for in-process services, whose new application version rolls out node by node.
    private static readonly TimeSpan NoApplicationRetryInterval = TimeSpan.FromSeconds(5);

    // How often a blocked slot checks whether other tasks have left room for it.
    private static readonly TimeSpan BlockedRetryInterval = TimeSpan.FromSeconds(5);

    /// <summary>Records a slot's update progress after it has been reconciled.</summary>
    /// <param name="slot">The tasks in the slot.</param>
    /// <param name="main">The main task, or null if there is none or it must not be updated.</param>
    /// <param name="head">The current state.</param>
    /// <param name="time">The current time.</param>
    /// <returns>When to recheck the slot, or null to wait for the next change.</returns>
    public DateTimeOffset? CheckSlot(
        ServiceEntry entry,
        SlotKey key,
        SlotTasks slot,
        ClusterTask? main,
        IStoreReader head,
        ControllerTime time
    )
    {
        UpdateProgress progress = entry.Update;
        bool isDirty = main is not null && TaskFreshness.IsDirty(main, entry.Service, NodeOf(main, head));
        progress.SetDirty(key, isDirty);
        progress.InFlight.Remove(key);
        progress.Canaries.Remove(key);
        progress.Blocked.Remove(key);
        if (main is not null && !isDirty && FindBlockingTask(slot, main) is not null)
        {
            progress.Blocked.Add(key);
        }

        if (main is not null && !isDirty && entry.Service.HasActiveCanaries())
        {
            bool works = main.ObservedState() == TaskState.Running || CompletedAsExpected(main);
            progress.Canaries[key] = works ? time.GetStart(main.StatusAt()) : null;
        }

        return UpdateRules.IsActive(entry.Service) ? CheckNewTasks(entry, key, slot, time) : null;
    }

    /// <summary>Plans the next step of an update. All of the service's queued slots must have been checked first.</summary>
    public Step Next(ServiceEntry entry, IStoreReader head, DateTimeOffset now)
    {
        Step step = Advance(entry, head, now);
        if (step.Write is not null || entry.Update.Blocked.Count == 0 || UpdateRules.IsPaused(entry.Service))
        {
            return step;
        }

        DateTimeOffset retry = now.After(BlockedRetryInterval);
        return new Step(MakeRoom(entry, head, now), step.Due < retry ? step.Due : retry);
    }

    // A drain or a stop-first update marks the task that it is replacing, and has its own rules for stopping it.
    private static ClusterTask? FindBlockingTask(SlotTasks slot, ClusterTask main)
    {
        if (slot.Runnable.Length != 2 || main.DesiredState != TaskState.Running || main.ObservedState() != TaskState.Pending)
        {
            return null;
        }

        ClusterTask old = slot.Runnable[0].Id == main.Id ? slot.Runnable[1] : slot.Runnable[0];
        return old.ObservedState() == TaskState.Running && !old.IsBeingReplaced() && !PullBeforeStop.IsPreparing(main) ? old : null;
    }

    // Falls back to stop-first for a slot whose new task fits only in the old task's place, for example because of a host port.
    private Action<IStoreTransaction>? MakeRoom(ServiceEntry entry, IStoreReader head, DateTimeOffset now)
    {
        Service service = entry.Service;
        UpdateProgress progress = entry.Update;

        // Start-first asks for availability, so only one replica is down at a time. A global service follows its parallelism.
        bool isGlobal = progress.Blocked.Min.NodeId.Length > 0;
        if (!isGlobal && !progress.InFlight.IsSubsetOf(progress.Blocked))
        {
            return null;
        }

        foreach (SlotKey key in progress.Blocked)
        {
            SlotTasks slot = readSlot(head, service.Id, key);
            if (Array.Find(slot.Runnable, static t => t.ObservedState() == TaskState.Pending) is not { } pending)
            {
                continue;
            }

            if (fit.FitsSoon(pending, head, now))
            {
                if (isGlobal)
                {
                    continue;
                }

                return null;
            }

            if (FindBlockingTask(slot, pending) is { } old && fit.Check(service, key, slot, head, now) is null)
            {
                progress.LastEarlyStop = now;
                return SlotPlanner.Write(old, TaskState.Shutdown);
            }
        }

        return null;
    }

    private Step Advance(ServiceEntry entry, IStoreReader head, DateTimeOffset now)
    {
        Service service = entry.Service;
        UpdateProgress progress = entry.Update;
        if (!UpdateRules.IsActive(service))
        {
            return progress.Dirty.Count > 0 && !UpdateRules.IsPaused(service)
                ? Write(
                    service,
                    State.Updating,
                    Canaries.GetCount(service.Spec) > 0 ? StatusText.Create(StatusReason.CanariesStarting) : "update in progress"
                )
                : default;
        }

        UpdateRules rules = UpdateRules.Of(service);
        if (GetFailure(progress, rules) is { } failure)
        {
            return Fail(service, rules, failure);
        }

        if (service.HasActiveCanaries() && (progress.Canaries.Count >= rules.CanaryCount || progress.Dirty.Count == 0))
        {
            return WatchCanaries(service, progress, rules, now);
        }

        if (progress.Dirty.Count > 0)
        {
            return (ulong)progress.InFlight.Count < rules.Parallelism ? ReplaceNext(entry, rules, head, now) : default;
        }

        return progress.InFlight.Count > 0 ? default : Complete(service, progress, rules, now);
    }

    // Kept separate so that callers allocate the closures only when there is a write.
    private static Step Write(Service service, State state, string message) => new(tx => SetStatus(tx, service.Id, state, message));

    private Step Fail(Service service, UpdateRules rules, UpdateFailure failure) =>
        new(tx => HandleFailure(tx, service.Id, rules, failure));

    // Called once all canaries exist. The monitoring and promotion timers reset if a canary restarts or moves.
    private static Step WatchCanaries(Service service, UpdateProgress progress, UpdateRules rules, DateTimeOffset now)
    {
        DateTimeOffset? since = progress.Canaries.ContainsValue(null) ? null : progress.Canaries.Values.Max();
        DateTimeOffset? monitored = since?.After(rules.Monitor);
        DateTimeOffset? promotion = service.Spec.GetCanaryPromotionDelay() is { } time ? since?.After(time) : null;
        bool areReady = monitored <= now;
        if (rules.CanaryCount == 0 || (areReady && promotion <= now))
        {
            return Write(service, State.Updating, StatusText.Create(StatusReason.CanariesPromoted));
        }

        if (areReady != service.HasWaitingCanaries())
        {
            return Write(
                service,
                State.Updating,
                StatusText.Create(areReady ? StatusReason.CanariesAwaitingPromotion : StatusReason.CanariesStarting)
            );
        }

        return new Step(Write: null, areReady ? promotion : monitored);
    }

    private static Step Complete(Service service, UpdateProgress progress, UpdateRules rules, DateTimeOffset now)
    {
        DateTimeOffset? due =
            rules.OnFailure == UpdateConfig.Types.FailureAction.Continue ? null : progress.LastStart?.After(rules.Monitor);
        if (due > now)
        {
            return new Step(Write: null, due);
        }

        if (!UpdateRules.IsRollback(service))
        {
            return Write(service, State.Completed, "update completed");
        }

        // An automatic rollback leaves no previous spec. Keep its message, which explains why it happened.
        string message = service.PreviousSpec is null ? service.UpdateStatus.Message : "rollback completed";
        return Write(service, State.RollbackCompleted, message);
    }

    // Updates the first slot whose new task can be scheduled. Skipped slots keep their running tasks.
    private Step ReplaceNext(ServiceEntry entry, UpdateRules rules, IStoreReader head, DateTimeOffset now)
    {
        Service service = entry.Service;
        UpdateProgress progress = entry.Update;
        if (progress.AllWaitUntil > now)
        {
            return new Step(Write: null, progress.AllWaitUntil);
        }

        DateTimeOffset? due = null;
        (ClusterTask[] Leaving, ClusterTask[] Stuck)? others = null;
        foreach (SlotKey key in progress.Dirty)
        {
            if (progress.WithoutNode.TryGetValue(key, out DateTimeOffset again) && again > now)
            {
                due = due < again ? due : again;
                continue;
            }

            SlotTasks slot = readSlot(head, service.Id, key);
            bool runs = slot.Runnable.Any(static t => t.ObservedState() == TaskState.Running);
            PlacementFailure? failure = runs ? fit.Check(service, key, slot, head, now) : null;
            if (failure is null || (rules.StartFirst && MayFitLater(service, key, failure, head, now)))
            {
                progress.WithoutNode.Remove(key);
                progress.StopDeadline = null;
                return new Step(Replace(service, progress, key, slot, rules, head));
            }

            bool waitsForApplication = WaitsForApplication(service, failure) || ReplacementFit.IsPluginError(failure);
            if (!waitsForApplication && !progress.Failed.ContainsKey(key))
            {
                string? problem = null;
                others ??= fit.FindLeaving(service, readSlot, head, now);
                (ClusterTask[] leaving, ClusterTask[] stuck) = others.Value;
                if (leaving.Length > 0 && fit.FitsWithout(leaving, service, key, slot, head, now))
                {
                    progress.StopDeadline ??= now.After(options.UpdateStartTimeout);
                    if (now < progress.StopDeadline)
                    {
                        due = now.After(BlockedRetryInterval);
                        break;
                    }

                    problem = $"the tasks that hold these resources did not stop within {options.UpdateStartTimeout}";
                }
                else if (stuck.Length > 0 && fit.FitsWithout([.. leaving, .. stuck], service, key, slot, head, now))
                {
                    problem =
                        "another service holds these resources, and its own update cannot proceed. To swap ports or resources, first "
                        + "move one service out of the way, or scale it to 0";
                }
                else if (progress.Failed.Count == 0)
                {
                    problem = fit.FindSetupProblem(service, key, head, now); // Only the first failure is reported.
                }

                progress.Failed.TryAdd(key, new UpdateFailure(problem is null ? failure.Text : $"{failure.Text}: {problem}"));
                if (GetFailure(progress, rules) is { } reason)
                {
                    return Fail(service, rules, reason) with { Due = due };
                }
            }

            progress.WithoutNode[key] = now.After(waitsForApplication ? NoApplicationRetryInterval : NoNodeRetryInterval);
            due ??= progress.WithoutNode[key];
        }

        progress.AllWaitUntil = due;
        return new Step(Write: null, due);
    }

    // With start-first, the old task keeps running, so its replacement can wait for a node that is unavailable now.
    private bool MayFitLater(Service service, SlotKey key, PlacementFailure failure, IStoreReader head, DateTimeOffset now) =>
        failure.Counts.Any(static c => c.Reason is PlacementReason.NodeNotReady or PlacementReason.NodeNotDescribed)
        && fit.FindSetupProblem(service, key, head, now) is null;

    // The update may begin before any node, even this manager's, has reported the new application version.
    private static bool WaitsForApplication(Service service, PlacementFailure failure) =>
        service.Spec?.Task?.Placement is { } placement
        && placement.Constraints.Any(static c => c.StartsWith(ApplicationLabels.ConstraintPrefix, StringComparison.Ordinal))
        && failure.Counts.Any(static c =>
            c.Reason is PlacementReason.ConstraintNotMet or PlacementReason.NodeNotReady or PlacementReason.NodeNotDescribed
        );

    private static Action<IStoreTransaction> Replace(
        Service service,
        UpdateProgress progress,
        SlotKey key,
        SlotTasks slot,
        UpdateRules rules,
        IStoreReader head
    )
    {
        bool runs = slot.Runnable.Any(static t => t.ObservedState() == TaskState.Running);
        ClusterTask? moving = SlotMove.Find(service, slot, head) is { Reason: MoveReason.Drain } drain ? drain.Old : null;
        bool keepOld = rules.StartFirst && runs && moving is null;
        ClusterTask? runsDuringPull = rules.StartFirst ? null : PullBeforeStop.FindOldTask(service, slot);
        ClusterTask? replaced = moving ?? runsDuringPull;
        TaskState desired = keepOld
            ? TaskState.Running
            : RestartSupervisor.GetInitialState(slot, service.Spec?.Task?.Restart, updated: true, head);

        // Safe to set before the write: if it is rejected, the slot stays dirty and is updated later.
        progress.SetUpdated(key);
        return tx =>
        {
            if (!keepOld)
            {
                foreach (ClusterTask old in slot.Runnable)
                {
                    if (old.Id != replaced?.Id)
                    {
                        tx.SetDesiredState(old.Id, TaskState.Shutdown);
                    }
                    else if (tx.Get<ClusterTask>(old.Id) is { } current)
                    {
                        tx.Update(current.WithReplacement(true));
                    }
                }
            }

            // A running task's replacement must not wait for dependencies, or the update would cause downtime.
            tx.CreateTask(service.Id, key, desired, canWait: !runs);
        };
    }

    private DateTimeOffset? CheckNewTasks(ServiceEntry entry, SlotKey key, SlotTasks slot, ControllerTime time)
    {
        UpdateProgress progress = entry.Update;
        DateTimeOffset began = entry.Service.UpdateStatus.StartedAt.ToTime() ?? DateTimeOffset.UnixEpoch;
        List<ClusterTask> fresh = FindNewTasks(slot, entry.Service.SpecVersion, began, time);

        // A newly added slot isn't part of the update. After a leader change, an updated slot is recognized by its old tasks.
        bool isAdded = !progress.IsUpdated(key) && fresh.Count == slot.All.Length;
        if (fresh.Count == 0 || (isAdded && !entry.Service.MonitorsAllNewTasks()))
        {
            return null;
        }

        progress.SetUpdated(key);
        UpdateRules rules = UpdateRules.Of(entry.Service);
        DateTimeOffset? started = null;
        foreach (ClusterTask task in fresh)
        {
            if (FailedEarly(progress, task, rules))
            {
                // Copy the error into the message, because autoscaling can remove the task at any time.
                bool keepsError = entry.Service.Spec.HasAutoscaledReplicas() && task.Status.Err.Length > 0;
                string error = keepsError ? ": " + UntrustedText.Sanitize(task.Status.Err) : "";
                progress.Failed.TryAdd(key, new UpdateFailure($"{SwarmKitTexts.TaskFailure}{task.Id}{error}", task.Id));
            }

            if (task.ObservedState() == TaskState.Running || RestartSupervisor.TerminatedUnprompted(task))
            {
                started ??= progress.StartTimes.GetValueOrDefault(task.Id) ?? task.StatusAt();
            }
        }

        if (started is null)
        {
            if (fresh.Find(static t => t.DesiredState <= TaskState.Running) is not { } starting)
            {
                return null; // The task was evicted before it ran, and there is no replacement to wait for.
            }

            // Blocked slots start one after another, so the time that they wait for each other does not count.
            DateTimeOffset created = time.GetStart(starting.CreatedAt());
            DateTimeOffset since = progress.LastEarlyStop > created ? progress.LastEarlyStop.Value : created;
            DateTimeOffset limit = since.After(options.UpdateStartTimeout);
            if (limit > time.Now)
            {
                progress.InFlight.Add(key);
                return limit;
            }

            progress.Failed.TryAdd(
                key,
                new UpdateFailure($"task {starting.Id}, which did not start within {options.UpdateStartTimeout}", starting.Id)
            );
            return null;
        }

        DateTimeOffset start = time.GetStart(started.Value);
        progress.LastStart = progress.LastStart > start ? progress.LastStart : start;
        DateTimeOffset free = start.After(rules.Delay);
        if (free <= time.Now)
        {
            return null;
        }

        progress.InFlight.Add(key);
        return free;
    }

    private static List<ClusterTask> FindNewTasks(SlotTasks slot, ObjectVersion? version, DateTimeOffset began, ControllerTime time)
    {
        var tasks = new List<ClusterTask>(capacity: 1);
        foreach (ClusterTask task in slot.All)
        {
            if (Equals(task.SpecVersion, version) && time.GetStart(task.CreatedAt()) >= time.GetStart(began))
            {
                tasks.Add(task);
            }
        }

        return tasks;
    }

    private static bool FailedEarly(UpdateProgress progress, ClusterTask task, UpdateRules rules)
    {
        if (task.ObservedState() <= TaskState.Running)
        {
            bool running = task.ObservedState() == TaskState.Running;
            if (!progress.StartTimes.TryGetValue(task.Id, out DateTimeOffset? known) || (running && known is null))
            {
                progress.StartTimes[task.Id] = running ? task.StatusAt() : null;
            }

            return false;
        }

        // A machine that comes back from a power failure reports all of its tasks as failed.
        if (!RestartSupervisor.TerminatedUnprompted(task) || CompletedAsExpected(task) || NodeReturn.WasLost(task))
        {
            return false;
        }

        // Canaries are monitored until they are promoted.
        if (rules.CanaryCount > 0)
        {
            return true;
        }

        // A task with no recorded start exited before this manager became leader, so fall back to its creation time.
        return progress.StartTimes.TryGetValue(task.Id, out DateTimeOffset? since)
            ? since is null || task.StatusAt() - since <= rules.Monitor
            : task.StatusAt() - task.CreatedAt() <= rules.Monitor;
    }

    /// <summary>Determines whether a task completed successfully and its restart policy won't rerun it.</summary>
    public static bool CompletedAsExpected(ClusterTask task) =>
        task.ObservedState() == TaskState.Complete
        && task.Spec?.Restart is { } restart
        && restart.Condition != RestartPolicy.Types.RestartCondition.Any;

    private static UpdateFailure? GetFailure(UpdateProgress progress, UpdateRules rules)
    {
        if (progress.Failed.Count == 0 || rules.OnFailure == UpdateConfig.Types.FailureAction.Continue)
        {
            return null;
        }

        int slots = rules.CanaryCount > 0 ? Math.Min(rules.CanaryCount, progress.SlotCount) : progress.SlotCount;
        return progress.Failed.Count > rules.MaxFailureRatio * slots ? progress.Failed.First().Value : null;
    }

    private void HandleFailure(IStoreTransaction tx, string serviceId, UpdateRules rules, UpdateFailure failure)
    {
        Service service = tx.Get<Service>(serviceId)!;
        if (UpdateRules.IsRollback(service))
        {
            SetStatus(tx, serviceId, State.RollbackPaused, failure.CreateMessage("rollback paused"));
        }
        else if (
            rules.OnFailure == UpdateConfig.Types.FailureAction.Rollback
            && service.PreviousSpec is not null
            && !OnlyReplacesTasks(tx, service)
        )
        {
            var rollback = new SpecRequest(SpecCause.AutomaticRollback, service, service.PreviousSpec)
            {
                Version = service.PreviousSpecVersion,
                Message = failure.CreateMessage("update rolled back"),
            };
            if (!options.Admission.TryWrite(tx, rollback, out string? reason))
            {
                SetStatus(tx, serviceId, State.Paused, failure.CreateMessage("update paused", $". It cannot be rolled back: {reason}"));
            }
        }
        else
        {
            SetStatus(tx, serviceId, State.Paused, failure.CreateMessage("update paused"));
        }
    }

    // Such an update keeps the spec, so a rollback would undo an earlier update that had succeeded.
    private static bool OnlyReplacesTasks(IStoreReader state, Service service) =>
        state.TasksByService(service.Id).Any(task => task.IsMarkedOutdated() && SpecNormalizer.HasCurrentWork(task, service));

    private static void SetStatus(IStoreTransaction tx, string serviceId, State state, string message)
    {
        Service service = tx.Get<Service>(serviceId)!;
        bool begins = state == State.Updating && !UpdateRules.IsActive(service);
        bool ends = state is State.Completed or State.RollbackCompleted;
        tx.Update(
            service.WithUpdateStatus(
                new UpdateStatus
                {
                    State = state,
                    StartedAt = begins ? tx.Now : service.UpdateStatus?.StartedAt,
                    CompletedAt = ends ? tx.Now : null,
                    Message = message,
                }
            )
        );
    }

    private static Node? NodeOf(ClusterTask task, IStoreReader head) => task.NodeId.Length > 0 ? head.Get<Node>(task.NodeId) : null;

    /// <summary>The next step of an update. The default value means there is nothing to do until something changes.</summary>
    /// <param name="Write">The transaction to run, or null if there is nothing to write yet.</param>
    /// <param name="Due">When to reevaluate even if nothing has changed, or null if no timer is needed.</param>
    public readonly record struct Step(Action<IStoreTransaction>? Write, DateTimeOffset? Due = null);
}
