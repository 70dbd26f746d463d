// SPDX-License-Identifier: Apache-2.0
using Swarm.Core.Internal;

namespace Swarm.Manager.Tests.Scaling;

/// <summary>Tests the scaling arithmetic and compares it with the published algorithm.</summary>
public sealed class AutoscalerTests
{
    private static readonly DateTimeOffset Start = DateTimeOffset.UnixEpoch;
    private static readonly ScalingTarget Cpu = ScalingTarget.Parse("cpu=50%");
    private static readonly ScalingTarget Queue = ScalingTarget.Parse("metric=queue:10");

    [Theory]
    [InlineData("step", 1)]
    [InlineData("wave", 1)]
    [InlineData("peak", 1)]
    [InlineData("noise", 20)]
    [InlineData("bursts", 50)]
    public void Decide_Every15Seconds_EqualsThePublishedAlgorithm(string name, int seeds) => Assert.All(Enumerable.Range(1, seeds), seed =>
        {
            double[] curve = LoadSimulator.Curve(name, (ulong)seed);

            Assert.Equal(LoadSimulator.Play(curve, LoadSimulator.Published(), 15), LoadSimulator.Play(curve, LoadSimulator.Ours(), 15));
        });

    [Fact]
    public void Page_HasTheResultsOfTheSimulator()
    {
        string table = string.Join(
            '\n',
            new[] { "step", "wave", "peak", "noise", "failed metric" }.Select(static name =>
            {
                double[] curve = LoadSimulator.Curve(name);
                var ours = LoadSimulator.Measure(
                    curve,
                    LoadSimulator.Play(curve, LoadSimulator.Ours(), (int)ScalingMachine.Interval.TotalSeconds)
                );
                var theirs = LoadSimulator.Measure(curve, LoadSimulator.Play(curve, LoadSimulator.Published(), 15));
                return FormattableString.Invariant(
                    $"| {name} | {ours.SecondsShort} s / {theirs.SecondsShort} s | {ours.Excess:0.0} / {theirs.Excess:0.0} | {ours.Turns} / {theirs.Turns} |"
                );
            })
        );

        Assert.True(
            File.ReadAllText(Path.Combine(AppContext.BaseDirectory, "performance.md")).Contains(table, StringComparison.Ordinal),
            "\n" + table
        );
    }

    [Theory]
    [InlineData(4, 216, 4, 0, 4)] // Within the tolerance.
    [InlineData(4, 240, 4, 0, 5)]
    [InlineData(4, 200, 2, 0, 4)] // Two tasks are starting and will take half the load.
    [InlineData(4, 20, 2, 2, 4)] // The two tasks without a reading may be busy.
    [InlineData(4, 0, 0, 4, 4)]
    [InlineData(4, 0, 4, 0, 1)]
    [InlineData(4, 1e300, 4, 0, 8)]
    public void Decide_ValuesOfTasks_AreConservative(int current, double sum, int measured, int missing, int expected) =>
        Assert.Equal(expected, Decide(1, current, isInUse: true, new SourceLoad(Cpu, sum, measured, missing, IsTotal: false)));

    [Fact]
    public void Decide_OneSourceHasFailed_ScalesUpButNotDown()
    {
        var failed = new SourceLoad(Queue, 0, 0, 0, IsTotal: true);

        Assert.Equal(4, Decide(1, 4, isInUse: true, failed, new SourceLoad(Cpu, 10, 4, 0, IsTotal: false)));
        Assert.Equal(6, Decide(1, 4, isInUse: true, failed, new SourceLoad(Cpu, 300, 4, 0, IsTotal: false)));
    }

    [Theory]
    [InlineData(false, 0, 1, 0)]
    [InlineData(true, 0, 1, 1)]
    [InlineData(false, 1, 1, 1)]
    [InlineData(false, 0, 0, 1)]
    public void Decide_LastTask_StopsOnlyWithoutClientsAndWork(bool isInUse, double queue, int nodes, int expected) =>
        Assert.Equal(
            expected,
            Decide(0, 1, isInUse, new SourceLoad(Cpu, 3, 1, 0, IsTotal: false), new SourceLoad(Queue, queue, nodes, 0, IsTotal: true))
        );

    [Fact]
    public void Decide_SeveralTimesInOnePeriod_LimitsTheirSum()
    {
        var autoscaler = new Autoscaler(1, Start);
        var settings = new ScalingSettings(1, 30, [Queue], TimeSpan.Zero, "");
        List<int> course = [1];
        for (int second = 0; second <= 45; second += 5)
        {
            course.Add(
                autoscaler.Decide(settings, course[^1], [new SourceLoad(Queue, 1000, 1, 0, true)], true, Start.AddSeconds(second)).Replicas
            );
            autoscaler.OnScaled(course[^2], course[^1], Start.AddSeconds(second));
        }

        Assert.Equal([1, 5, 5, 5, 10, 10, 10, 20, 20, 20, 30], course);
    }

    [Fact]
    public void Decide_HugeValue_HasAShortReason() =>
        Assert.Equal(
            (3, "queue: 1e+308 for 1 task, target is 10 per task. This needs more tasks, but the maximum is 3"),
            new Autoscaler(1, Start).Decide(
                new(1, 3, [Queue], TimeSpan.Zero, ""),
                1,
                [new SourceLoad(Queue, 1e308, 1, 0, true)],
                true,
                Start
            )
        );

    private static int Decide(int min, int current, bool isInUse, params SourceLoad[] loads) =>
        new Autoscaler(current, Start)
            .Decide(
                new(min, 20, [.. loads.Select(static l => l.Target)], TimeSpan.FromMinutes(5), ""),
                current,
                loads,
                isInUse,
                Start.AddMinutes(5)
            )
            .Replicas;
}
