// SPDX-License-Identifier: Apache-2.0
using Swarm.EndToEnd.Testing;

namespace Swarm.EndToEnd.Tests;

/// <summary>Runs the multi-manager demo the way run.sh does.</summary>
public sealed class ManagersTourTests
{
    [Fact]
    public async Task Tour_OfThreeManagersOnce_LeaderIsKilled_RolloutCompletes()
    {
        // The managers need three consecutive ports. No other test uses them on this loopback address.
        var environment = new Dictionary<string, string> { ["SWARM_WALKTHROUGH_ADDRESS"] = $"127.77.{Environment.ProcessId % 250}.1:4242" };

        ToolResult tour = await Tool.RunLongProgramAsync(
            Path.Combine(Tool.Root, "run.sh"),
            environment,
            "--managers",
            "3",
            "--once",
            "--no-compile"
        );

        Assert.True(tour.ExitCode == 0, tour.Output + tour.Error);
        Assert.Contains("All steps converged", tour.Output, StringComparison.Ordinal);
        Assert.Matches(@"without a leader for at most \d+ ms", tour.Output);
    }
}
