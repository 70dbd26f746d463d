// SPDX-License-Identifier: Apache-2.0
using System.Globalization;

namespace Swarm.Hosting.Tests.Lifecycle;

/// <summary>Runs each event of a simulated year once. <c>eng/checks/soak.sh year</c> runs a full year instead.</summary>
[Slow]
public sealed class SimulatedYearTests
{
    // The script sets these variables.
    private static readonly string? Seed = Environment.GetEnvironmentVariable("SWARM_YEAR_SEED");
    private static readonly string? Days = Environment.GetEnvironmentVariable("SWARM_YEAR_DAYS");
    private static readonly bool KeepsLogs = Environment.GetEnvironmentVariable("SWARM_YEAR_LOGS") == "1";

    [Fact]
    [Level(TestLevel.Long)]
    public void AllEvents_WorkConverges_AndSizesStayWithinLimits()
    {
        ulong seed = ulong.Parse(Seed ?? "1", CultureInfo.InvariantCulture);
        if (Days is not null)
        {
            using var year = new SimulatedYear(seed, nodes: 30, certificateLife: TimeSpan.FromDays(30), KeepsLogs);
            year.Run(int.Parse(Days, CultureInfo.InvariantCulture), Console.WriteLine);
            return;
        }

        using var days = new SimulatedYear(seed, nodes: 6, certificateLife: TimeSpan.FromDays(1), KeepsLogs);
        days.RunEachStep();

        Assert.All(days.StepNames, name => Assert.Equal(1, days.Effects.GetValueOrDefault(name)));
        Assert.Equal(2, days.Effects["returns with an expired certificate"]);
        Assert.InRange(days.Effects["scheduled runs"], 2, 3);
        Assert.InRange(days.Effects["new network keys"], 4, 6);
    }
}
