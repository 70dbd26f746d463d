// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Swarm.Api.Objects;

namespace Swarm.Runtime.Internal;

/// <summary>
/// A token bucket for the CPU time that a node spends on a task's output, which the task's own limit does not cover. Thread-safe.
/// </summary>
/// <remarks>
/// Callers charge estimates, because the work is spread over several threads and processes. Bursts are free: the bucket holds one second's
/// worth of <paramref name="cpus"/>, plus a quarter of a second of CPU time.
/// </remarks>
/// <param name="cpus">The sustained rate, in CPUs. Must be positive.</param>
/// <param name="time">The clock that refills the bucket.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class OutputBudget(double cpus, TimeProvider time)
{
    // A shorter pause would cost more than it saves.
    private const double MinDelaySeconds = 0.01;
    private const double MaxDelaySeconds = 60;

    private readonly Lock _lock = new();
    private long _refilled = time.GetTimestamp();
    private double _spentSeconds;

    private double BurstSeconds => cpus + 0.25;

    /// <summary>Gets a task's CPU limit in CPUs, or null if it has none.</summary>
    public static double? GetCpuLimit(ClusterTask task) =>
        task.Spec?.Resources?.Limits is { NanoCpus: > 0 } limits ? limits.NanoCpus / 1e9 : null;

    /// <summary>Records work that has been done.</summary>
    /// <param name="microseconds">The estimated CPU time.</param>
    public void Charge(double microseconds)
    {
        lock (_lock)
        {
            Refill();
            _spentSeconds = Math.Min(_spentSeconds + (microseconds / 1e6), BurstSeconds + (MaxDelaySeconds * cpus));
        }
    }

    /// <summary>Gets how long to wait before handling more output: zero, or from 10 ms to one minute.</summary>
    public TimeSpan GetDelay()
    {
        lock (_lock)
        {
            Refill();
            double seconds = (_spentSeconds - BurstSeconds) / cpus;
            return seconds > 0 ? TimeSpan.FromSeconds(Math.Max(seconds, MinDelaySeconds)) : TimeSpan.Zero;
        }
    }

    private void Refill()
    {
        long now = time.GetTimestamp();
        _spentSeconds = Math.Max(0, _spentSeconds - (time.GetElapsedTime(_refilled, now).TotalSeconds * cpus));
        _refilled = now;
    }
}
