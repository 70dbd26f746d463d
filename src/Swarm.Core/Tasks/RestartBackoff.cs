// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Globalization;
using Swarm.Api;
using Swarm.Api.Objects;

namespace Swarm.Core.Internal;

/// <summary>
/// The delay before a task that ended is started again. With a maximum delay in the label <see cref="MaxDelayLabel"/>, the delay doubles
/// with each restart. Thread-safe.
/// </summary>
/// <remarks>
/// <para>
/// Each replacement task has the number of restarts in a row in the label <see cref="RestartsLabel"/>. So all managers compute the same
/// delay, and programs can show a crash loop. A task that ran for <see cref="HealthyTime"/> ends the row.
/// </para>
/// <para>
/// From the second restart on, the delay is random between 75 % and 100 % of the computed value. So tasks that failed together do not start
/// together again and again. The random part follows from the id of the task.
/// </para>
/// </remarks>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class RestartBackoff
{
    /// <summary>
    /// The label of a service with the maximum delay: a number of seconds from 1 to 86400. Without it, the delay does not grow.
    /// </summary>
    internal const string MaxDelayLabel = "swarm.ext.v1.restart-max-delay";

    /// <summary>The label of a task with the number of restarts in a row before it. The first task of a slot does not have it.</summary>
    public const string RestartsLabel = "swarm.ext.v1.restarts";

    /// <summary>The number of restarts in a row from which a task is in a crash loop.</summary>
    internal const int CrashLoopRestarts = 3;

    /// <summary>The time that a task must run to end the row of restarts: 10 minutes.</summary>
    public static readonly TimeSpan HealthyTime = TimeSpan.FromMinutes(10);

    // Most failures show within this time. The row of restarts continues until HealthyTime, so the delay stays long if the task fails later.
    private static readonly TimeSpan RecoveredTime = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan ShortestMaxDelay = TimeSpan.FromSeconds(1);

    /// <inheritdoc cref="SwarmObjectExtensions.IsCrashLoop"/>
    internal static bool IsCrashLoop(ClusterTask task, DateTimeOffset now)
    {
        if (task.DesiredState == TaskState.Ready && ReplicaCrashes.Of(task) is { Phase: SuspectPhase.Quarantined })
        {
            return true;
        }

        if (task.GetRestarts() < CrashLoopRestarts || task.DesiredState > TaskState.Complete || task.ObservedState() == TaskState.Complete)
        {
            return false;
        }

        return task.ObservedState() != TaskState.Running || (now - (task.Status?.Timestamp.ToTime() ?? now)).Duration() < RecoveredTime;
    }

    /// <inheritdoc cref="SwarmObjectExtensions.GetRestartDelay"/>
    internal static TimeSpan GetDelay(ClusterTask task)
    {
        ArgumentNullException.ThrowIfNull(task);
        TimeSpan first = (task.Spec?.Restart?.Delay).OrDefault(SwarmDefaults.RestartDelay);
        first = first < TimeSpan.Zero ? TimeSpan.Zero : first;
        int restarts = task.GetRestarts();
        if (restarts < 2 || first == TimeSpan.Zero || GetMaxDelay(task.ServiceAnnotations) is not { } max || max <= first)
        {
            return first;
        }

        long grown = ExponentialBackoff.GetDelay(first, max, restarts).Ticks;
        double spread = 0.75 + (0.25 * new SeededRandom(Hash(task.Id)).NextDouble());
        return TimeSpan.FromTicks(Math.Max(first.Ticks, (long)(grown * spread)));
    }

    /// <summary>Gets the maximum delay of a service.</summary>
    /// <param name="annotations">The annotations of the service, or null.</param>
    /// <returns>The delay. Null if the delay does not grow, or if the label has an invalid value.</returns>
    internal static TimeSpan? GetMaxDelay(Annotations? annotations) =>
        LabelValues.Find(annotations, MaxDelayLabel) is { } text
            ? LabelValues.ParseSeconds(text, ShortestMaxDelay, SwarmDefaults.MaxRestartBackoff)
            : null;

    /// <summary>Validates the label of a service.</summary>
    /// <param name="annotations">The annotations of the service, or null.</param>
    /// <param name="policy">The restart policy of the service, or null.</param>
    /// <exception cref="SwarmException">InvalidArgument: the label has an invalid value. The message contains the valid values.</exception>
    internal static void Validate(Annotations? annotations, RestartPolicy? policy)
    {
        if (LabelValues.Find(annotations, MaxDelayLabel) is not { } text)
        {
            return;
        }

        TimeSpan? max = GetMaxDelay(annotations);
        LabelValues.Require(
            max is not null,
            $"the label {MaxDelayLabel} is \"{text}\": "
                + $"use a number of seconds from 1 to {Format(SwarmDefaults.MaxRestartBackoff)}, without a unit"
        );
        TimeSpan first = (policy?.Delay).OrDefault(SwarmDefaults.RestartDelay);
        LabelValues.Require(
            first > TimeSpan.Zero && first <= max,
            $"the maximum restart delay is {text} s, but the restart delay is {LabelValues.FormatSeconds(first)} s: "
                + "use a restart delay of more than 0 s, and a maximum that is not shorter"
        );
    }

    /// <summary>Creates the value of the label <see cref="MaxDelayLabel"/>.</summary>
    /// <param name="maxDelay">The maximum delay, from 1 second to <see cref="SwarmDefaults.MaxRestartBackoff"/>.</param>
    /// <returns>The number of seconds.</returns>
    /// <exception cref="ArgumentOutOfRangeException">The delay is out of range.</exception>
    internal static string Format(TimeSpan maxDelay)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(maxDelay, ShortestMaxDelay);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(maxDelay, SwarmDefaults.MaxRestartBackoff);
        return LabelValues.FormatSeconds(maxDelay);
    }

    /// <summary>Creates the value of the label <see cref="RestartsLabel"/>.</summary>
    /// <param name="restarts">The number of restarts in a row.</param>
    /// <returns>The number as text.</returns>
    public static string Format(int restarts) => restarts.ToString(CultureInfo.InvariantCulture);

    // FNV-1a. The hash codes of .NET are different in each process.
    private static ulong Hash(string id)
    {
        ulong hash = 14_695_981_039_346_656_037;
        foreach (char c in id)
        {
            hash = (hash ^ c) * 1_099_511_628_211;
        }

        return hash;
    }
}
