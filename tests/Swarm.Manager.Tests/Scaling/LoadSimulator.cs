// SPDX-License-Identifier: Apache-2.0
using Swarm.Core;
using Swarm.Core.Internal;

namespace Swarm.Manager.Tests.Scaling;

/// <summary>
/// Chooses a replica count from each task's CPU percentage. NaN means the task is starting; null means it is running but has no reading.
/// </summary>
internal delegate int ScalingRule(int second, IReadOnlyList<double?> tasks);

/// <summary>
/// Replays a 40-minute load curve against a service with 2..20 replicas and a target of cpu=70%. A task takes 10 s to start.
/// </summary>
internal static class LoadSimulator
{
    public const int Min = 2;
    public const int Max = 20;
    public const double Target = 70;

    private const int Seconds = 2400;
    private const int StartSeconds = 10;

    /// <summary>
    /// Gets the load at 5 s intervals, as the number of tasks needed to meet the target. Negative while the metric is failing.
    /// </summary>
    public static double[] Curve(string name, ulong seed = 1)
    {
        var random = new SeededRandom(seed);
        return
        [
            .. Enumerable
                .Range(0, Seconds / 5)
                .Select(static i => i * 5)
                .Select(t =>
                    name switch
                    {
                        "step" => t is >= 305 and < 1205 ? 15.5 : 1.5,
                        "wave" => 9 - (7 * Math.Cos(t * Math.Tau / 1200)),
                        "peak" => t is >= 305 and < 365 ? 15.5 : 2.5,
                        "noise" => 8 * (0.75 + (0.5 * random.NextDouble())),
                        "failed metric" => t switch
                        {
                            < 605 => 9.5,
                            < 1205 => -9.5,
                            < 1265 => 2.5,
                            _ => 9.5,
                        },
                        _ => 25 * Math.Pow(random.NextDouble(), 8) * (1.05 + Math.Sin(t / 200.0)),
                    }
                ),
        ];
    }

    /// <summary>Creates Swarm's scaling rule.</summary>
    public static ScalingRule Ours()
    {
        var target = new ScalingTarget(ScalingTarget.Cpu, Target, IsPercent: true);
        var settings = new ScalingSettings(Min, Max, [target], TimeSpan.FromMinutes(5), "");
        var autoscaler = new Autoscaler(Min, DateTimeOffset.UnixEpoch);
        return (second, tasks) =>
        {
            DateTimeOffset now = DateTimeOffset.UnixEpoch.AddSeconds(second);
            double[] values = [.. tasks.OfType<double>().Where(double.IsFinite)];
            var load = new SourceLoad(target, values.Sum(), values.Length, tasks.Count(static t => t is null), IsTotal: false);
            int replicas = autoscaler.Decide(settings, tasks.Count, [load], isInUse: true, now).Replicas;
            autoscaler.OnScaled(tasks.Count, replicas, now);
            return replicas;
        };
    }

    /// <summary>
    /// Creates the rule described in the Kubernetes documentation, which decides every 15 s. It shares no code with ours.
    /// </summary>
    public static ScalingRule Published()
    {
        List<(int Second, int Replicas)> recommendations = [(0, Min)];
        return (second, pods) =>
        {
            List<double> metrics = [.. pods.Where(static p => p is >= 0).Select(static p => p.GetValueOrDefault())];
            if (metrics.Count == 0)
            {
                return pods.Count;
            }

            double first = metrics.Average() / Target;
            metrics.AddRange(pods.Where(static p => p is null).Select(_ => first < 1 ? 100.0 : 0));
            metrics.AddRange(pods.Where(p => first > 1 && p is double.NaN).Select(static _ => 0.0));
            double ratio = metrics.Average() / Target;
            bool isSkipped = Math.Abs(ratio - 1) <= 0.1 || Math.Sign(ratio - 1) != Math.Sign(first - 1);
            int desired = isSkipped ? pods.Count : (int)Math.Ceiling(Math.Round(metrics.Count * ratio, 6));
            recommendations.Add((second, desired));
            int highest = recommendations.Where(r => r.Second > second - 300).Max(static r => r.Replicas);
            int stabilized =
                desired > pods.Count ? Math.Min(desired, Math.Max(pods.Count + 4, pods.Count * 2)) : Math.Min(pods.Count, highest);
            return Math.Clamp(stabilized, Min, Max);
        };
    }

    /// <summary>Replays a load curve.</summary>
    /// <returns>The replica count and running task count at 5 s intervals.</returns>
    public static List<(int Replicas, int Running)> Play(double[] curve, ScalingRule rule, int period)
    {
        List<int> readyAt = [.. Enumerable.Repeat(-1, Min)];
        List<(int, int)> course = [];
        for (int t = 0; t < Seconds; t += 5)
        {
            int running = readyAt.Count(ready => ready <= t);
            double load = curve[t / 5];
            if (t % period == 0)
            {
                // A task's first reading takes two samples. A task cannot use more than three times its reservation.
                int replicas = rule(
                    t,
                    [
                        .. readyAt.Select(ready =>
                        {
                            if (ready > t)
                            {
                                return double.NaN;
                            }

                            if (ready == t || load < 0)
                            {
                                return (double?)null;
                            }

                            return Math.Min(300, load * Target / running);
                        }),
                    ]
                );
                readyAt = [.. readyAt.Concat(Enumerable.Repeat(t + StartSeconds, Max)).Take(replicas)];
            }

            course.Add((readyAt.Count, readyAt.Count(ready => ready <= t)));
        }

        return course;
    }

    /// <summary>Gets the time spent underprovisioned, the average number of excess replicas, and the number of direction changes.</summary>
    public static (int SecondsShort, double Excess, int Turns) Measure(double[] curve, List<(int Replicas, int Running)> course)
    {
        int[] directions = [.. course.Zip(course.Skip(1), static (a, b) => Math.Sign(b.Replicas - a.Replicas)).Where(static d => d != 0)];
        return (
            5 * course.Where((c, i) => Math.Abs(curve[i]) > 1.1 * c.Running).Count(),
            course.Select((c, i) => Math.Max(0, c.Replicas - Math.Max(Min, Math.Ceiling(Math.Abs(curve[i]))))).Average(),
            directions.Zip(directions.Skip(1)).Count(static d => d.First != d.Second)
        );
    }
}
