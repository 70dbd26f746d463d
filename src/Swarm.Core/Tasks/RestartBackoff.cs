// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Globalization;
using Swarm.Api;
using Swarm.Api.Objects;

namespace Swarm.Core.Internal;

/// <summary>
/// Computes the delay before a task is restarted. If <see cref="MaxDelayLabel"/> is set, the delay doubles with each restart up to that
/// maximum. Thread-safe.
/// </summary>
/// <remarks>
/// <para>Each replacement task records its consecutive restart count in <see cref="RestartsLabel"/>, so all managers compute the same delay
/// and clients can detect crash loops. The count resets once a task has run for <see cref="HealthyTime"/>.</para>
/// <para>From the second restart on, the delay is jittered to 75–100% of its computed value so that tasks that fail together do not keep
/// restarting together. The jitter is seeded by the task ID.</para>
/// </remarks>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class RestartBackoff
{
    /// <summary>The service label that sets the maximum delay, from 1 to 86400 seconds. Without it, the delay is constant.</summary>
    internal const string MaxDelayLabel = "swarm.ext.v1.restart-max-delay";

    /// <summary>The task label that holds the consecutive restart count. It is absent on a slot's first task.</summary>
    public const string RestartsLabel = "swarm.ext.v1.restarts";

    /// <summary>The number of consecutive restarts that indicates a crash loop.</summary>
    internal const int CrashLoopRestarts = 3;

    /// <summary>How long a task must run to reset the restart count: 10 minutes.</summary>
    public static readonly TimeSpan HealthyTime = TimeSpan.FromMinutes(10);

    // Most failures surface within this time. The restart count is kept until HealthyTime, so a later failure still backs off.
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

    /// <summary>Gets a service's maximum restart delay.</summary>
    /// <param name="annotations">The service's annotations, or null.</param>
    /// <returns>The delay, or null if the label is missing or invalid.</returns>
    internal static TimeSpan? GetMaxDelay(Annotations? annotations) =>
        LabelValues.Find(annotations, MaxDelayLabel) is { } text
            ? LabelValues.ParseSeconds(text, ShortestMaxDelay, SwarmDefaults.MaxRestartBackoff)
            : null;

    /// <summary>Validates a service's maximum restart delay.</summary>
    /// <param name="annotations">The service's annotations, or null.</param>
    /// <param name="policy">The service's restart policy, or null.</param>
    /// <exception cref="SwarmException">InvalidArgument: the label is invalid. The message describes the allowed values.</exception>
    internal static void Validate(Annotations? annotations, RestartPolicy? policy)
    {
        if (LabelValues.Find(annotations, MaxDelayLabel) is not { } text)
        {
            return;
        }

        TimeSpan? max = GetMaxDelay(annotations);
        LabelValues.Require(
            max is not null,
            $"invalid value \"{text}\" for label {MaxDelayLabel}: use a number of seconds from 1 to "
                + $"{Format(SwarmDefaults.MaxRestartBackoff)}, without a unit"
        );
        TimeSpan first = (policy?.Delay).OrDefault(SwarmDefaults.RestartDelay);
        LabelValues.Require(
            first > TimeSpan.Zero && first <= max,
            $"the maximum restart delay is {text} s, but the restart delay is {LabelValues.FormatSeconds(first)} s: "
                + "use a restart delay of more than 0 s, and a maximum that is not shorter"
        );
    }

    /// <summary>Formats a value for <see cref="MaxDelayLabel"/>.</summary>
    /// <param name="maxDelay">The maximum delay, from 1 second to <see cref="SwarmDefaults.MaxRestartBackoff"/>.</param>
    /// <returns>The number of seconds.</returns>
    /// <exception cref="ArgumentOutOfRangeException">The delay is out of range.</exception>
    internal static string Format(TimeSpan maxDelay)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(maxDelay, ShortestMaxDelay);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(maxDelay, SwarmDefaults.MaxRestartBackoff);
        return LabelValues.FormatSeconds(maxDelay);
    }

    /// <summary>Formats a value for <see cref="RestartsLabel"/>.</summary>
    /// <param name="restarts">The number of consecutive restarts.</param>
    /// <returns>The label value.</returns>
    public static string Format(int restarts) => restarts.ToString(CultureInfo.InvariantCulture);

    // Use FNV-1a because .NET string hash codes differ between processes.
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
