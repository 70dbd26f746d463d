// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using Swarm.Core;
using Swarm.Core.Internal;

namespace Swarm.Manager;

/// <summary>The deterministic state machine that chooses the number of replicas of one service. Not thread-safe.</summary>
/// <remarks>
/// The rules are those of Kubernetes' HorizontalPodAutoscaler with its default behaviour ("Horizontal Pod Autoscaling", "Algorithm details").
/// There is one difference: time without values does not count for the stabilisation window.
/// </remarks>
internal sealed class Autoscaler
{
    /// <summary>The share by which the load can differ from the target without a change.</summary>
    private const double Tolerance = 0.1;

    // In each period, the service can double, or get this number of tasks.
    private const int StepTasks = 4;
    private static readonly TimeSpan StepPeriod = TimeSpan.FromSeconds(15);

    // The needs in the window. Each is lower than the one before, because a lower need before a higher one never decides.
    private readonly List<(DateTimeOffset At, int Replicas)> _needs = [];
    private readonly Queue<(DateTimeOffset At, int Added)> _steps = new();

    /// <summary>Creates the state machine. The past is unknown, so the service keeps its replicas for one window.</summary>
    public Autoscaler(int replicas, DateTimeOffset now) => Keep(replicas, now);

    /// <summary>Records that the service needs a number of replicas now. It keeps them for one window.</summary>
    public void Keep(int replicas, DateTimeOffset now)
    {
        _needs.RemoveAll(need => need.Replicas <= replicas);
        _needs.Add((now, replicas));
    }

    /// <summary>Records a change of the number of replicas, for the limit of the next steps.</summary>
    public void OnScaled(int from, int to, DateTimeOffset now) => _steps.Enqueue((now, to - from));

    /// <summary>Chooses the number of replicas.</summary>
    /// <param name="settings">The settings of the service.</param>
    /// <param name="current">The number of replicas now.</param>
    /// <param name="loads">The load for each target.</param>
    /// <param name="isInUse">False if it is certain that the service has no clients.</param>
    /// <returns>The number, and the reason with the measured values.</returns>
    public (int Replicas, string Reason) Decide(
        ScalingSettings settings,
        int current,
        IReadOnlyList<SourceLoad> loads,
        bool isInUse,
        DateTimeOffset now
    )
    {
        (int need, string reason) = GetNeed(current, loads);

        // An idle task also uses some CPU time and memory. So only clients and metrics decide about the last task.
        bool isIdle = !isInUse && loads.All(load => load.Target.Metric is null || current == 0 || load is { IsKnown: true, Sum: 0 });
        if (current > 0 && settings.Min == 0)
        {
            bool stops = isIdle && need <= 1 && loads.All(static load => load.IsKnown);
            (need, reason) = stops ? (0, "the service has no clients and no work") : (Math.Max(need, 1), reason);
        }

        _needs.RemoveAll(old => old.At < now && now - old.At >= settings.Window);
        Keep(need, now);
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
            why = $". The highest need in the last {GoDuration.Format(settings.Window)} was {replicas}";
        }
        else
        {
            why = $". The range is {settings.Min}..{settings.Max}";
        }

        return (replicas, reason + why);
    }

    // The source that needs the most replicas decides. A source without values needs the current number.
    private static (int Replicas, string Reason) GetNeed(int current, IReadOnlyList<SourceLoad> loads) =>
        loads.Select(load => (Replicas: GetNeed(current, load), Reason: Describe(current, load))).MaxBy(static need => need.Replicas);

    private static int GetNeed(int current, SourceLoad load)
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

        // Tasks without a value must not strengthen the change. They count as idle for a step up, and as busy for a step down.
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

    // Without the small amount, a rounding error could add a task.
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
            return $"{name}: {Format(load.Sum)} for {current} {(current == 1 ? "task" : "tasks")}, the target is {Format(target.Value)} for each task";
        }

        if (load.Measured > 0)
        {
            return $"{name}: {Format(load.Sum / load.Measured)} for each task, the target is {Format(target.Value)}";
        }

        return $"{name}: no value";
    }
}

/// <summary>The load of a service for one of its targets.</summary>
/// <param name="Sum">The sum of the known values, in the unit of the target.</param>
/// <param name="Measured">The number of running tasks with a value. For a total: the number of nodes with a value.</param>
/// <param name="Missing">The number of running tasks without a value. For a total: the number of nodes whose part is missing.</param>
/// <param name="IsTotal">Whether the value belongs to the complete service, and not to single tasks.</param>
internal sealed record SourceLoad(ScalingTarget Target, double Sum, int Measured, int Missing, bool IsTotal)
{
    /// <summary>Gets whether there is a value, and no part of it is missing.</summary>
    public bool IsKnown => Measured > 0 && Missing == 0;

    /// <summary>Gets how many of the missing tasks have only just started. Their values do not count yet.</summary>
    public int Starting { get; init; }
}
