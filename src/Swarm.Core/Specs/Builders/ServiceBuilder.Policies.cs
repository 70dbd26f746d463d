// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using Swarm.Api;
using Swarm.Core.Internal;
using Condition = Swarm.Api.RestartPolicy.Types.RestartCondition;

namespace Swarm.Core;

/// <content>Restarts and updates.</content>
public sealed partial class ServiceBuilder
{
    /// <summary>Restarts each task that ends, with or without an error. This is the default.</summary>
    /// <param name="delay">The delay before a restart. Null keeps the current value, which is 5 s by default.</param>
    /// <param name="maxAttempts">The maximum number of restarts. 0 means no limit. Null keeps the current value.</param>
    /// <param name="window">The time in which restarts are counted. 0 means all time. Null keeps the current value.</param>
    /// <returns>This builder.</returns>
    /// <exception cref="ArgumentOutOfRangeException">The number is negative.</exception>
    public ServiceBuilder RestartAlways(TimeSpan? delay = null, int? maxAttempts = null, TimeSpan? window = null) =>
        Restart(Condition.Any, delay, ToNumber(maxAttempts, nameof(maxAttempts)), window);

    /// <summary>Restarts tasks that end with an error.</summary>
    /// <param name="delay">The delay before a restart. Null keeps the current value, which is 5 s by default.</param>
    /// <param name="maxAttempts">The maximum number of restarts. 0 means no limit. Null keeps the current value.</param>
    /// <param name="window">The time in which restarts are counted. 0 means all time. Null keeps the current value.</param>
    /// <returns>This builder.</returns>
    /// <exception cref="ArgumentOutOfRangeException">The number is negative.</exception>
    public ServiceBuilder RestartOnFailure(TimeSpan? delay = null, int? maxAttempts = null, TimeSpan? window = null) =>
        Restart(Condition.OnFailure, delay, ToNumber(maxAttempts, nameof(maxAttempts)), window);

    /// <summary>Does not replace a task that exits or fails.</summary>
    /// <remarks>
    /// A batch job also keeps its run through updates, scaling and rollbacks. To run it again, increment <c>Task.ForceUpdate</c>.
    /// Other services still replace their tasks when updated. To start a program at most once, call <c>SwarmClient.RunAsync</c> with an ID.
    /// </remarks>
    /// <returns>This builder.</returns>
    public ServiceBuilder NeverRestart() =>
        Restart(Condition.None).SetOrRemoveLabel(BatchJobRuns.KeepRunLabel, BatchJobRuns.IsBatchJob(_spec) ? "true" : null);

    /// <summary>Changes the restart policy. Values that are null do not change.</summary>
    /// <param name="condition">When tasks are restarted. A new policy restarts them always.</param>
    /// <param name="delay">The time before a restart.</param>
    /// <param name="maxAttempts">The maximum number of restarts. 0 for no limit.</param>
    /// <param name="window">The time in which restarts are counted.</param>
    /// <returns>This builder.</returns>
    public ServiceBuilder Restart(Condition? condition, TimeSpan? delay = null, ulong? maxAttempts = null, TimeSpan? window = null)
    {
        RestartPolicy policy = TaskSpec.Restart ??= new RestartPolicy { Condition = Condition.Any };
        policy.Condition = condition ?? policy.Condition;
        policy.Delay = GoDuration.ToMessage(delay) ?? policy.Delay;
        policy.MaxAttempts = maxAttempts ?? policy.MaxAttempts;
        policy.Window = GoDuration.ToMessage(window) ?? policy.Window;
        return this;
    }

    /// <summary>
    /// Doubles the restart delay with each restart, up to a maximum. After a task has run for 10 minutes, the delay starts from the
    /// beginning.
    /// </summary>
    /// <param name="maxDelay">From 1 second to 1 day, and no shorter than the restart delay. Null turns backoff off.</param>
    /// <returns>This builder.</returns>
    /// <exception cref="ArgumentOutOfRangeException">The delay is out of range.</exception>
    public ServiceBuilder RestartWithBackoff(TimeSpan? maxDelay) =>
        SetOrRemoveLabel(RestartBackoff.MaxDelayLabel, maxDelay is { } max ? RestartBackoff.Format(max) : null);

    /// <summary>
    /// Starts the tasks only after other services are ready: one of their tasks is running and healthy. A batch job is ready when it has
    /// completed. While the tasks wait, their images are already prepared.
    /// </summary>
    /// <param name="services">The names of the services. They can be created later. An empty list removes the dependencies.</param>
    /// <returns>This builder.</returns>
    public ServiceBuilder StartAfter(params string[] services) =>
        SetOrRemoveLabel(StartOrder.Label, services is [] ? null : StartOrder.Format(services));

    /// <summary>Sets how an update replaces the tasks.</summary>
    /// <param name="parallelism">The number of tasks to replace at the same time. 0 means all. Null keeps the current value.</param>
    /// <param name="delay">The delay between two steps. Null keeps the current value, which is 0 by default.</param>
    /// <param name="startFirst">True to start the new task before the old task stops. Null keeps the current value.</param>
    /// <param name="rollBackOnFailure">
    /// True to restore the previous spec if new tasks fail. False to pause the update. Null keeps the current value.
    /// </param>
    /// <returns>This builder.</returns>
    /// <exception cref="ArgumentOutOfRangeException">The number is negative.</exception>
    public ServiceBuilder Update(int? parallelism = null, TimeSpan? delay = null, bool? startFirst = null, bool? rollBackOnFailure = null)
    {
        UpdateConfig update = _spec.Update ??= NewUpdateConfig();
        update.Parallelism = ToNumber(parallelism, nameof(parallelism)) ?? update.Parallelism;
        update.Delay = GoDuration.ToMessage(delay) ?? update.Delay;
        update.Order = startFirst switch
        {
            true => UpdateConfig.Types.UpdateOrder.StartFirst,
            false => UpdateConfig.Types.UpdateOrder.StopFirst,
            null => update.Order,
        };
        update.FailureAction = rollBackOnFailure switch
        {
            true => UpdateConfig.Types.FailureAction.Rollback,
            false => UpdateConfig.Types.FailureAction.Pause,
            null => update.FailureAction,
        };
        return this;
    }

    /// <summary>Changes any setting of updates. New settings replace one task at a time.</summary>
    /// <param name="change">Changes the message in place.</param>
    /// <returns>This builder.</returns>
    public ServiceBuilder ChangeUpdate(Action<UpdateConfig> change)
    {
        ArgumentNullException.ThrowIfNull(change);
        change(_spec.Update ??= NewUpdateConfig());
        return this;
    }

    /// <summary>Changes any setting of rollbacks. New settings replace one task at a time.</summary>
    /// <param name="change">Changes the message in place.</param>
    /// <returns>This builder.</returns>
    public ServiceBuilder ChangeRollback(Action<UpdateConfig> change)
    {
        ArgumentNullException.ThrowIfNull(change);
        change(_spec.Rollback ??= NewUpdateConfig());
        return this;
    }

    /// <summary>
    /// Sets how long a task continues after the decision to stop it. In this time, clients and gateways send new requests to other tasks.
    /// After it, the task gets its stop signal. Use it for services that other programs find with <c>Swarm.ServiceDiscovery</c> or
    /// <c>Swarm.Gateway</c>.
    /// </summary>
    /// <param name="delay">The time, from zero to 5 minutes. Default: zero.</param>
    /// <returns>This builder.</returns>
    /// <exception cref="ArgumentOutOfRangeException">The time is out of range.</exception>
    public ServiceBuilder StopDelay(TimeSpan delay) => Label(Core.Internal.StopDelay.Label, Core.Internal.StopDelay.Format(delay));

    /// <summary>
    /// Limits how long each task of a batch job can run. A task that exceeds the limit gets its stop signal and grace period, and fails.
    /// Its node enforces this even if no manager is reachable.
    /// </summary>
    /// <param name="timeout">A positive duration of up to 30 days, excluding scheduling and image pulls. Default: no limit.</param>
    /// <returns>This builder.</returns>
    /// <exception cref="ArgumentOutOfRangeException">The timeout is out of range.</exception>
    public ServiceBuilder Timeout(TimeSpan timeout)
    {
        ArgumentOutOfRangeException.ThrowIfLessThanOrEqual(timeout, TimeSpan.Zero);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(timeout, TaskSettings.MaxTimeout);
        return Label(TaskSettings.TimeoutLabel, GoDuration.Format(timeout));
    }

    /// <summary>Starts a batch job at planned times, and not when it is created or changed.</summary>
    /// <param name="expression">
    /// The cron expression: minute, hour, day of the month, month and day of the week. Example: <c>30 3 * * *</c> for each day at 3:30.
    /// Macros such as <c>@hourly</c> are also valid.
    /// </param>
    /// <param name="timeZone">The time zone, for example <c>Europe/Vienna</c>. Null means UTC.</param>
    /// <param name="overlap">What happens if the previous run has not ended. Default: the planned run is skipped.</param>
    /// <param name="deadline">
    /// How much too late a run can start, for example after a failure of all managers: from 1 second to 7 days. Null means 5 minutes.
    /// </param>
    /// <returns>This builder.</returns>
    /// <exception cref="InvalidOperationException">The service is not a batch job.</exception>
    /// <exception cref="SwarmException">A value is invalid. The message contains the valid values.</exception>
    public ServiceBuilder Schedule(
        string expression,
        string? timeZone = null,
        CronOverlap overlap = CronOverlap.Skip,
        TimeSpan? deadline = null
    )
    {
        RequireBatchJob();
        BatchJobSchedule.Write(_spec.Annotations ??= new Annotations(), expression, timeZone, overlap, deadline);
        return this;
    }

    /// <summary>Sets the number of runs of a batch job whose tasks and logs are kept.</summary>
    /// <param name="runs">The number, including the current run: from 1 to 1,000. Default: the task history limit of the cluster.</param>
    /// <returns>This builder.</returns>
    /// <exception cref="ArgumentOutOfRangeException">The number is out of range.</exception>
    /// <exception cref="InvalidOperationException">The service is not a batch job.</exception>
    public ServiceBuilder KeepRuns(int runs)
    {
        RequireBatchJob();
        return Label(BatchJobRuns.HistoryLabel, BatchJobRuns.FormatHistory(runs));
    }

    /// <summary>
    /// Updates the service when there is a new version of a secret that it uses. Otherwise the service keeps the version that it has.
    /// </summary>
    /// <param name="name">The name of the first version, for example <c>password</c>.</param>
    /// <param name="follow">False to keep the current version. Default: true.</param>
    /// <returns>This builder.</returns>
    /// <exception cref="ArgumentException">The name is empty.</exception>
    public ServiceBuilder FollowSecret(string name, bool follow = true) => Follow(ResourceType.Secret, name, follow);

    /// <summary>
    /// Updates the service when there is a new version of a config that it uses. Otherwise the service keeps the version that it has.
    /// </summary>
    /// <param name="name">The name of the first version, for example <c>nginx.conf</c>.</param>
    /// <param name="follow">False to keep the current version. Default: true.</param>
    /// <returns>This builder.</returns>
    /// <exception cref="ArgumentException">The name is empty.</exception>
    public ServiceBuilder FollowConfig(string name, bool follow = true) => Follow(ResourceType.Config, name, follow);

    /// <summary>
    /// Sets whether running tasks may move to another node when an operator requests equal nodes. The work of <c>AddReplicated</c> also moves
    /// without a request. A move starts the new task before the old task stops.
    /// </summary>
    /// <param name="allowed">
    /// True: always. False: never, for example if two tasks of a slot must not run at the same time. Null, which is the default: only if
    /// the tasks use no files of their nodes.
    /// </param>
    /// <returns>This builder.</returns>
    public ServiceBuilder Rebalance(bool? allowed)
    {
        (_spec.Annotations ??= new Annotations()).Labels.Remove(RebalanceLabels.Service);
        return allowed is { } value ? Label(RebalanceLabels.Service, value ? RebalanceLabels.Always : RebalanceLabels.Never) : this;
    }

    /// <summary>Lets each update replace only some tasks, the canaries, and then wait for their promotion.</summary>
    /// <param name="count">The number of canaries, at most the number of replicas. 0, which is the default, means none.</param>
    /// <param name="promoteAfter">
    /// The update continues when the canaries have run for this time without a failure. At most 30 days. Default: null, so a user promotes them.
    /// </param>
    /// <returns>This builder.</returns>
    /// <exception cref="ArgumentOutOfRangeException">The number is negative.</exception>
    public ServiceBuilder Canary(int count, TimeSpan? promoteAfter = null)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(count);
        return SetOrRemoveLabel(Canaries.PromoteAfterLabel, null).ChangeCanary((ulong)count, promoteAfter);
    }

    /// <summary>
    /// Changes individual settings of <see cref="Canary"/>. Null keeps the current value, and a <paramref name="promoteAfter"/> of zero
    /// makes promotion manual.
    /// </summary>
    public ServiceBuilder ChangeCanary(ulong? count = null, TimeSpan? promoteAfter = null)
    {
        if (count is { } number)
        {
            Label(Canaries.Label, number.ToString(CultureInfo.InvariantCulture));
        }

        return promoteAfter is { } time ? Label(Canaries.PromoteAfterLabel, GoDuration.Format(time)) : this;
    }

    /// <summary>Sets whether a task with a writable, named, local volume runs only on the node that has this volume.</summary>
    /// <param name="stays">
    /// True: it waits for this node. False: it starts elsewhere with an empty volume if necessary, as in Docker. Without this call, it waits
    /// if the service has one replica, or if the name of the volume has a template.
    /// </param>
    /// <returns>This builder.</returns>
    public ServiceBuilder StayWithData(bool stays) => Label(LocalVolumes.StayLabel, stays ? "true" : "false");

    private static ulong? ToNumber(int? value, string name)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(value ?? 0, name);
        return (ulong?)value;
    }

    private static UpdateConfig NewUpdateConfig() => new() { Parallelism = 1 };

    private void RequireBatchJob()
    {
        if (!BatchJobRuns.IsBatchJob(_spec))
        {
            throw new InvalidOperationException(
                "Only a batch job has runs. Create it with ServiceBuilder.ReplicatedBatchJob or ServiceBuilder.GlobalBatchJob."
            );
        }
    }

    private ServiceBuilder Follow(ResourceType type, string name, bool follow)
    {
        ArgumentException.ThrowIfNullOrEmpty(name);
        (_spec.Annotations ??= new Annotations()).Labels.Remove(DataVersion.GetFollowLabel(type, name));
        return follow ? Label(DataVersion.GetFollowLabel(type, name), LatestVersions.Value) : this;
    }

    private ServiceBuilder SetOrRemoveLabel(string name, string? value)
    {
        _spec.Annotations?.Labels.Remove(name);
        return value is null ? this : Label(name, value);
    }
}
