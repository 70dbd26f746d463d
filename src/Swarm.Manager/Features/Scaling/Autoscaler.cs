// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using Swarm.Core;
using Swarm.Core.Internal;

namespace Swarm.Manager;

/// <summary>A deterministic state machine that chooses a service's replica count. Not thread-safe.</summary>
/// <remarks>
/// Follows the default behavior of the Kubernetes HorizontalPodAutoscaler ("Horizontal Pod Autoscaling", "Algorithm details"), except that
/// time without metrics doesn't count toward the stabilization window.
/// </remarks>
internal sealed class Autoscaler
{
    /// <summary>The fraction by which load can deviate from the target without triggering scaling.</summary>
    private const double Tolerance = 0.1;

    // In each period, a service can double or grow by this many tasks, whichever is more.
    private const int StepTasks = 4;
    private static readonly TimeSpan StepPeriod = TimeSpan.FromSeconds(15);

    // Replica recommendations in the stabilization window. Strictly decreasing, because one that precedes a higher one can never be the
    // maximum.
    private readonly List<(DateTimeOffset At, int Replicas)> _needs = [];
    private readonly Queue<(DateTimeOffset At, int Added)> _steps = new();

    /// <summary>Creates the autoscaler. With no history to go on, it doesn't scale down during the first window.</summary>
    public Autoscaler(int replicas, DateTimeOffset now) => RecordRecommendation(replicas, now);

    /// <summary>Records a replica recommendation, which prevents scaling below it for one window.</summary>
    public void RecordRecommendation(int replicas, DateTimeOffset now)
    {
        _needs.RemoveAll(need => need.Replicas <= replicas);
        _needs.Add((now, replicas));
    }

    /// <summary>Records a replica count change for scale-up rate limiting.</summary>
    public void OnScaled(int from, int to, DateTimeOffset now) => _steps.Enqueue((now, to - from));

    /// <summary>Chooses the replica count.</summary>
    /// <param name="settings">The service's scaling settings.</param>
    /// <param name="current">The current replica count.</param>
    /// <param name="loads">The load for each target.</param>
    /// <param name="isInUse">False only if the service is known to have no clients.</param>
    /// <returns>The replica count, and an explanation that includes the measured values.</returns>
    public (int Replicas, string Reason) Decide(
        ScalingSettings settings,
        int current,
        IReadOnlyList<SourceLoad> loads,
        bool isInUse,
        DateTimeOffset now
    )
    {
        (int need, string reason) = GetDesiredReplicas(current, loads);

        // Even an idle task uses some CPU and memory, so only clients and custom metrics determine whether to stop the last one.
        bool isIdle = !isInUse && loads.All(load => load.Target.Metric is null || current == 0 || load is { IsKnown: true, Sum: 0 });
        if (current > 0 && settings.Min == 0)
        {
            bool stops = isIdle && need <= 1 && loads.All(static load => load.IsKnown);
            (need, reason) = stops ? (0, "the service has no clients and no work") : (Math.Max(need, 1), reason);
        }

        _needs.RemoveAll(old => old.At < now && now - old.At >= settings.Window);
        RecordRecommendation(need, now);
        while (_steps.TryPeek(out (DateTimeOffset At, int Added) step) && now - step.At >= StepPeriod)
        {
            _steps.Dequeue();
        }

        int before = current - _steps.Sum(static step => step.Added);
        int limit = Math.Max(current, Math.Max(2 * before, before + StepTasks));
        int stable = need >= current ? need : Math.Min(current, _needs[0].Replicas);
        int replicas = Math.Clamp(Math.Min(stable, limit), settings.Min, settings.Max);
        string needed = need == int.MaxValue ? "more" : need.ToString(CultureInfo.InvariantCulture);
        string why;
        if (replicas == need)
        {
            why = "";
        }
        else if (need > replicas)
        {
            why = $". This needs {needed} tasks, but " + (replicas == settings.Max ? $"the maximum is {replicas}" : "the step is limited");
        }
        else if (replicas == stable)
        {
            why = $". Peak demand in the last {GoDuration.Describe(settings.Window)} was {replicas}";
        }
        else
        {
            why = $". The range is {settings.Min}..{settings.Max}";
        }

        return (replicas, reason + why);
    }

    // The highest recommendation wins. A source with no data recommends the current count.
    private static (int Replicas, string Reason) GetDesiredReplicas(int current, IReadOnlyList<SourceLoad> loads) =>
        loads
            .Select(load => (Replicas: GetDesiredReplicas(current, load), Reason: Describe(current, load)))
            .MaxBy(static need => need.Replicas);

    private static int GetDesiredReplicas(int current, SourceLoad load)
    {
        double target = load.Target.Value;
        if (load.IsTotal)
        {
            int total = current > 0 && IsTolerated(load.Sum / target / current) ? current : RoundUp(load.Sum / target);
            return load.IsKnown ? total : Math.Max(total, current);
        }

        if (load.Measured == 0)
        {
            return current;
        }

        // Be conservative about tasks with no data: assume they are idle when scaling up and busy when scaling down.
        bool isUp = load.Sum / load.Measured > target;
        double busy = load.Target.IsPercent ? Math.Max(100, target) : target;
        double sum = load.Sum + (isUp ? 0 : load.Missing * busy);
        int tasks = load.Measured + load.Missing + (isUp ? Math.Max(0, current - load.Measured - load.Missing) : 0);
        double ratio = sum / tasks / target;
        if (IsTolerated(ratio) || ratio > 1 != isUp)
        {
            return current;
        }

        if (isUp)
        {
            return Math.Max(current, RoundUp(sum / target));
        }

        return Math.Min(current, RoundUp(sum / target));
    }

    private static bool IsTolerated(double ratio) => ratio is >= 1 - Tolerance and <= 1 + Tolerance;

    // The epsilon keeps floating-point error from adding a task.
    private static int RoundUp(double tasks) => tasks > 0 ? (int)Math.Clamp(Math.Ceiling(tasks - 1e-9), 1, int.MaxValue) : 0;

    private static string Describe(int current, SourceLoad load)
    {
        ScalingTarget target = load.Target;
        string name = target.Metric ?? target.Source;
        string Format(double value) =>
            target switch
            {
                _ when value >= 1e15 => value.ToString("0.###e+0", CultureInfo.InvariantCulture) + (target.IsPercent ? "%" : ""),
                { IsPercent: true } => string.Create(CultureInfo.InvariantCulture, $"{value:0.#}%"),
                { Source: ScalingTarget.Memory } => string.Create(CultureInfo.InvariantCulture, $"{value / (1 << 20):0.#} MiB"),
                _ => value.ToString("0.###", CultureInfo.InvariantCulture),
            };
        if (load.IsTotal && (load.IsKnown || load.Sum > 0))
        {
            return $"{name}: {Format(load.Sum)} for {current} {(current == 1 ? "task" : "tasks")}, target is {Format(target.Value)} per task";
        }

        if (load.Measured > 0)
        {
            return $"{name}: {Format(load.Sum / load.Measured)} per task, target is {Format(target.Value)}";
        }

        return $"{name}: no value";
    }
}

/// <summary>A service's measured load for one scaling target.</summary>
/// <param name="Sum">The sum of the reported values, in the target's unit.</param>
/// <param name="Measured">The number of running tasks (or nodes, for a total) that have reported a value.</param>
/// <param name="Missing">The number of running tasks (or nodes, for a total) whose value is missing.</param>
/// <param name="IsTotal">Whether the value is a service-wide total rather than a per-task measurement.</param>
internal sealed record SourceLoad(ScalingTarget Target, double Sum, int Measured, int Missing, bool IsTotal)
{
    /// <summary>Gets whether at least one value was reported and none are missing.</summary>
    public bool IsKnown => Measured > 0 && Missing == 0;

    /// <summary>Gets the number of tasks counted as missing because they are still warming up.</summary>
    public int Starting { get; init; }
}
