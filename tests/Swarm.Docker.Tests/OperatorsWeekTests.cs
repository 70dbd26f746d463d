// SPDX-License-Identifier: Apache-2.0
using Swarm.EndToEnd.Testing;

namespace Swarm.Docker.Tests;

/// <summary>
/// Runs the short version of eng/checks/week.sh: a shop on four machines that are drained, restarted and replaced. No request may fail, so
/// this test runs alone.
/// </summary>
[CollectionDefinition(nameof(OperatorsWeekTests), DisableParallelization = true)]
[Collection(nameof(OperatorsWeekTests))]
public sealed class OperatorsWeekTests
{
    [Fact]
    public async Task ShortWeek_EveryServiceSurvives_AndNoPlannedStepLosesARequest()
    {
        Tool.RequireBuilt("Load");

        // Replacing lost tasks takes longer on a slow machine.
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
