// SPDX-License-Identifier: Apache-2.0
using Swarm.EndToEnd.Testing;

namespace Swarm.Docker.Tests;

/// <summary>
/// Runs the short form of eng/checks/week.sh: a shop on four machines that are drained, restarted, and replaced. It checks that no request fails, so
/// it runs alone.
/// </summary>
[CollectionDefinition(nameof(OperatorsWeekTests), DisableParallelization = true)]
[Collection(nameof(OperatorsWeekTests))]
public sealed class OperatorsWeekTests
{
    [Fact]
    public async Task ShortWeek_EveryServiceSurvives_AndNoPlannedStepLosesARequest()
    {
        Tool.RequireBuilt("Load");

        // On a slow machine, the replacement of lost tasks takes longer.
        var environment = new Dictionary<string, string> { ["SWARM_WEEK_RATE"] = "10", ["SWARM_WEEK_GRACE"] = "60" };

        ToolResult week = await Tool.RunLongProgramAsync(
            Path.Combine(Tool.Root, "eng", "checks", "week.sh"),
            environment,
            "--short",
            "--no-compile"
        );

        Assert.True(week.ExitCode == 0, week.Output + week.Error);
        Assert.Contains("All steps succeeded", week.Output, StringComparison.Ordinal);
    }
}
