// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;

namespace Swarm.Core.Internal;

/// <summary>
/// Computes the delay before a task is restarted. If <see cref="MaxDelayLabel"/> is set, the delay doubles with each restart up to that
/// maximum. Thread-safe.
/// </summary>
/// <remarks>
/// <para>Each replacement task records its consecutive restart count in <see cref="TaskReplacement.RestartsLabel"/>, so all managers
/// compute the same delay and clients can detect crash loops.</para>
/// <para>From the second restart on, the delay is jittered to 75–100% of its computed value so that tasks that fail together do not keep
/// restarting together. The jitter is seeded by the task ID.</para>
/// </remarks>
internal static class RestartBackoff
{
    internal static readonly TimeSpan ShortestMaxDelay = TimeSpan.FromSeconds(1);

    /// <summary>The service label that sets the maximum delay, from 1 to 86400 seconds. Without it, the delay is constant.</summary>
    internal static readonly TypedLabel<TimeSpan> MaxDelayLabel = TypedLabel.Seconds(
        "swarm.ext.v1.restart-max-delay",
        ShortestMaxDelay,
        SwarmDefaults.MaxRestartBackoff
    );

    /// <summary>The number of consecutive restarts that indicates a crash loop.</summary>
    internal const int CrashLoopRestarts = 3;

    // Most failures surface within this time. The restart count is kept until HealthyTime, so a later failure still backs off.
    private static readonly TimeSpan RecoveredTime = TimeSpan.FromMinutes(1);

    /// <inheritdoc cref="SwarmObjectExtensions.IsCrashLoop"/>
    internal static bool IsCrashLoop(ClusterTask task, DateTimeOffset now)
    {
        if (task.DesiredState == TaskState.Ready && ReplicaCrashes.Of(task)?.Phase == SuspectPhase.Quarantined)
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
        if (restarts < 2 || first == TimeSpan.Zero || MaxDelayLabel.Get(task.ServiceAnnotations) is not { } max || max <= first)
        {
            return first;
        }

        long grown = ExponentialBackoff.GetDelay(first, max, restarts).Ticks;
        double spread = 0.75 + (0.25 * new SeededRandom(Hash(task.Id)).NextDouble());
        return TimeSpan.FromTicks(Math.Max(first.Ticks, (long)(grown * spread)));
    }

    /// <summary>Validates a service's maximum restart delay.</summary>
    /// <param name="annotations">The service's annotations, or null.</param>
    /// <param name="policy">The service's restart policy, or null.</param>
    /// <exception cref="SwarmException">InvalidArgument: the label is invalid. The message describes the allowed values.</exception>
    internal static void Validate(Annotations? annotations, RestartPolicy? policy)
    {
        if (MaxDelayLabel.Validate(annotations?.Labels) is not { } max)
        {
            return;
        }

        TimeSpan first = (policy?.Delay).OrDefault(SwarmDefaults.RestartDelay);
        SwarmException.Require(
            first > TimeSpan.Zero && first <= max,
            $"the maximum restart delay is {MaxDelayLabel.Format(max)} s, but the restart delay is {MaxDelayLabel.Format(first)} s: "
                + "use a restart delay of more than 0 s, and a maximum that is not shorter"
        );
    }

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
