// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using Swarm.Api;
using Swarm.Core.Internal;
using Condition = Swarm.Api.RestartPolicy.Types.RestartCondition;

namespace Swarm.Core;

/// <content>Restarts and updates.</content>
public sealed partial class ServiceBuilder
{
    /// <summary>Restarts tasks whenever they exit, whether or not they failed. This is the default.</summary>
    /// <param name="delay">The restart delay, or null to keep the current value. The default is 5 seconds.</param>
    /// <param name="maxAttempts">The maximum number of restarts (0 for unlimited), or null to keep the current value.</param>
    /// <param name="window">The period over which restarts are counted (zero for unbounded), or null to keep the current value.</param>
    /// <returns>This builder.</returns>
    /// <exception cref="ArgumentOutOfRangeException"><c>maxAttempts</c> is negative.</exception>
    public ServiceBuilder RestartAlways(TimeSpan? delay = null, int? maxAttempts = null, TimeSpan? window = null) =>
        Restart(Condition.Any, delay, ToNumber(maxAttempts, nameof(maxAttempts)), window);

    /// <summary>Restarts tasks only when they fail.</summary>
    /// <param name="delay">The restart delay, or null to keep the current value. The default is 5 seconds.</param>
    /// <param name="maxAttempts">The maximum number of restarts (0 for unlimited), or null to keep the current value.</param>
    /// <param name="window">The period over which restarts are counted (zero for unbounded), or null to keep the current value.</param>
    /// <returns>This builder.</returns>
    /// <exception cref="ArgumentOutOfRangeException"><c>maxAttempts</c> is negative.</exception>
    public ServiceBuilder RestartOnFailure(TimeSpan? delay = null, int? maxAttempts = null, TimeSpan? window = null) =>
        Restart(Condition.OnFailure, delay, ToNumber(maxAttempts, nameof(maxAttempts)), window);

    /// <summary>Does not replace a task that exits or fails.</summary>
    /// <remarks>
    /// <para>
    /// A batch job also keeps its run through updates, scaling and rollbacks. To run it again, increment <c>Task.ForceUpdate</c>. Other
    /// services still replace their tasks when updated. To start a program at most once, call <c>SwarmClient.RunAsync</c> with an ID.
    /// Scaling such a batch job up runs only the additional tasks. Its containers and processes keep running while their node's application
    /// restarts, and the job waits two minutes for the node.
    /// </para>
    /// <para>
    /// Without this, <c>docker service update</c> and <c>docker stack deploy</c> rerun a batch job even if it is unchanged. Docker's own
    /// managers ignore the label <c>swarm.ext.v1.job-keep-run</c> that keeps the run.
    /// </para>
    /// </remarks>
    /// <returns>This builder.</returns>
    public ServiceBuilder NeverRestart() =>
        Restart(Condition.None).SetOrRemoveLabel(BatchJobRuns.KeepRunLabel, BatchJobRuns.IsBatchJob(_spec) ? "true" : null);

    /// <summary>Updates the restart policy. Null arguments keep the current values.</summary>
    /// <param name="condition">When to restart tasks. A new policy defaults to always restarting.</param>
    /// <param name="delay">The restart delay.</param>
    /// <param name="maxAttempts">The maximum number of restarts, or 0 for unlimited.</param>
    /// <param name="window">The period over which restarts are counted.</param>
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
    /// Enables exponential backoff, doubling the delay after each restart up to a maximum. The delay resets once a task has run for 10
    /// minutes.
    /// </summary>
    /// <param name="maxDelay">From 1 second to 1 day, and no shorter than the restart delay. Null turns backoff off.</param>
    /// <returns>This builder.</returns>
    /// <exception cref="ArgumentOutOfRangeException">The delay is out of range.</exception>
    public ServiceBuilder RestartWithBackoff(TimeSpan? maxDelay)
    {
        if (maxDelay is not { } max)
        {
            return SetOrRemoveLabel(RestartBackoff.MaxDelayLabel.Name, null);
        }

        ArgumentOutOfRangeException.ThrowIfLessThan(max, RestartBackoff.ShortestMaxDelay, nameof(maxDelay));
        ArgumentOutOfRangeException.ThrowIfGreaterThan(max, SwarmDefaults.MaxRestartBackoff, nameof(maxDelay));
        return SetLabel(RestartBackoff.MaxDelayLabel, max);
    }

    /// <summary>
    /// Delays task startup until other services are ready. A service is ready when it has a running, healthy task, and a batch job when it
    /// has completed. Images are prepared in the meantime.
    /// </summary>
    /// <param name="services">The names of the services, which need not exist yet. An empty list clears the dependencies.</param>
    /// <returns>This builder.</returns>
    public ServiceBuilder StartAfter(params string[] services) =>
        SetOrRemoveLabel(TaskSettings.StartAfterLabel, services is [] ? null : string.Join(',', services));

    /// <summary>Configures rolling updates.</summary>
    /// <param name="parallelism">The number of tasks to replace at a time (0 for all), or null to keep the current value.</param>
    /// <param name="delay">The delay between batches, or null to keep the current value. The default is zero.</param>
    /// <param name="startFirst">Whether to start each new task before stopping the old one, or null to keep the current value.</param>
    /// <param name="rollBackOnFailure">
    /// True to roll back if new tasks fail, false to pause the update, or null to keep the current value.
    /// </param>
    /// <returns>This builder.</returns>
    /// <exception cref="ArgumentOutOfRangeException"><c>parallelism</c> is negative.</exception>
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

    /// <summary>Modifies the update configuration directly. By default, tasks are replaced one at a time.</summary>
    /// <param name="change">A callback that modifies the configuration in place.</param>
    /// <returns>This builder.</returns>
    public ServiceBuilder ConfigureUpdate(Action<UpdateConfig> change)
    {
        ArgumentNullException.ThrowIfNull(change);
        change(_spec.Update ??= NewUpdateConfig());
        return this;
    }

    /// <summary>Modifies the rollback configuration directly. By default, tasks are replaced one at a time.</summary>
    /// <param name="change">A callback that modifies the configuration in place.</param>
    /// <returns>This builder.</returns>
    public ServiceBuilder ConfigureRollback(Action<UpdateConfig> change)
    {
        ArgumentNullException.ThrowIfNull(change);
        change(_spec.Rollback ??= NewUpdateConfig());
        return this;
    }

    /// <summary>
    /// Delays a task's stop signal so that clients and gateways have time to route new requests elsewhere. Use this for services reached
    /// through <c>Swarm.ServiceDiscovery</c> or <c>Swarm.Gateway</c>.
    /// </summary>
    /// <param name="delay">The delay, from zero (the default) to 5 minutes.</param>
    /// <returns>This builder.</returns>
    /// <exception cref="ArgumentOutOfRangeException">The delay is out of range.</exception>
    public ServiceBuilder StopDelay(TimeSpan delay)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(delay, TimeSpan.Zero);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(delay, SwarmDefaults.MaxStopDelay);
        return SetLabel(TaskSettings.StopDelayLabel, delay);
    }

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
        return SetLabel(TaskSettings.TimeoutLabel, timeout);
    }

    /// <summary>Runs a batch job on a cron schedule instead of when it is created or updated.</summary>
    /// <param name="expression">
    /// A cron expression (minute, hour, day of month, month, day of week), such as <c>30 3 * * *</c> for 3:30 every day, or a macro such as
    /// <c>@hourly</c>.
    /// </param>
    /// <param name="timeZone">The time zone, such as <c>Europe/Vienna</c>, or null for UTC.</param>
    /// <param name="overlap">What to do if the previous run is still in progress. By default, the new run is skipped.</param>
    /// <param name="deadline">
    /// How late a run may start, for example after a manager outage, from 1 second to 7 days. The default is 5 minutes.
    /// </param>
    /// <returns>This builder.</returns>
    /// <exception cref="InvalidOperationException">The service is not a batch job.</exception>
    /// <exception cref="SwarmException">An argument is invalid. The message lists the allowed values.</exception>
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

    /// <summary>Sets how many batch job runs are retained, along with their tasks and logs.</summary>
    /// <param name="runs">
    /// The number of runs, from 1 to 1,000, including the current one. Defaults to the cluster's task history limit.
    /// </param>
    /// <returns>This builder.</returns>
    /// <exception cref="ArgumentOutOfRangeException">The number is out of range.</exception>
    /// <exception cref="InvalidOperationException">The service is not a batch job.</exception>
    public ServiceBuilder KeepRuns(int runs)
    {
        RequireBatchJob();
        ArgumentOutOfRangeException.ThrowIfLessThan(runs, 1);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(runs, BatchJobRuns.MaxHistory);
        return SetLabel(BatchJobRuns.HistoryLabel, runs);
    }

    /// <summary>
    /// Updates the service automatically when a secret that it uses gets a new version. By default, a service stays on its current version.
    /// </summary>
    /// <param name="name">The name of the secret's first version, for example <c>password</c>.</param>
    /// <param name="follow">True (the default) to follow new versions; false to pin the current one.</param>
    /// <returns>This builder.</returns>
    /// <exception cref="ArgumentException">The name is empty.</exception>
    public ServiceBuilder FollowSecret(string name, bool follow = true) => Follow(ResourceType.Secret, name, follow);

    /// <summary>
    /// Updates the service automatically when a config that it uses gets a new version. By default, a service stays on its current version.
    /// </summary>
    /// <param name="name">The name of the config's first version, for example <c>nginx.conf</c>.</param>
    /// <param name="follow">True (the default) to follow new versions; false to pin the current one.</param>
    /// <returns>This builder.</returns>
    /// <exception cref="ArgumentException">The name is empty.</exception>
    public ServiceBuilder FollowConfig(string name, bool follow = true) => Follow(ResourceType.Config, name, follow);

    /// <summary>
    /// Sets whether running tasks may be moved when an operator rebalances the cluster. Work registered with <c>AddReplicated</c> is also
    /// rebalanced automatically. A move starts the new task before stopping the old one.
    /// </summary>
    /// <param name="allowed">
    /// True to allow moves; false to prevent them, for example when two tasks in a slot must not overlap; or null (the default) to move
    /// only tasks that use no node-local files.
    /// </param>
    /// <returns>This builder.</returns>
    public ServiceBuilder Rebalance(bool? allowed)
    {
        (_spec.Annotations ??= new Annotations()).Labels.Remove(RebalanceLabels.Service);
        return allowed is { } value ? Label(RebalanceLabels.Service, value ? RebalanceLabels.Always : RebalanceLabels.Never) : this;
    }

    /// <summary>Enables canary updates, which replace a subset of the tasks and then wait for promotion.</summary>
    /// <param name="count">The number of canary tasks, up to the replica count. The default, 0, disables canaries.</param>
    /// <param name="promoteAfter">
    /// How long the canaries must run without failing to be promoted automatically, up to 30 days. The default, null, requires manual
    /// promotion.
    /// </param>
    /// <returns>This builder.</returns>
    /// <exception cref="ArgumentOutOfRangeException">The count is negative.</exception>
    public ServiceBuilder Canary(int count, TimeSpan? promoteAfter = null)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(count);
        return SetOrRemoveLabel(Canaries.PromoteAfterLabel.Name, null).ConfigureCanary((ulong)count, promoteAfter);
    }

    /// <summary>
    /// Changes individual settings of <see cref="Canary"/>. Null keeps the current value, and a <paramref name="promoteAfter"/> of zero
    /// makes promotion manual.
    /// </summary>
    public ServiceBuilder ConfigureCanary(ulong? count = null, TimeSpan? promoteAfter = null)
    {
        if (count is { } number)
        {
            Label(Canaries.Label.Name, number.ToString(CultureInfo.InvariantCulture));
        }

        return promoteAfter is { } time ? SetLabel(Canaries.PromoteAfterLabel, time) : this;
    }

    /// <summary>Sets whether a task that uses a writable, named local volume is pinned to the node holding that volume.</summary>
    /// <param name="stays">
    /// True to wait for that node; false to start elsewhere with an empty volume if necessary, as Docker does. By default, tasks are pinned
    /// if the service has one replica or the volume name contains a template.
    /// </param>
    /// <returns>This builder.</returns>
    public ServiceBuilder StayWithData(bool stays) => SetLabel(LocalVolumes.StayLabel, stays);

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

    private ServiceBuilder SetLabel<T>(TypedLabel<T> label, T value)
        where T : struct => Label(label.Name, label.Format(value));
}
