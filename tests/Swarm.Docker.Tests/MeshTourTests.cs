// SPDX-License-Identifier: Apache-2.0
using Swarm.EndToEnd.Testing;

namespace Swarm.Docker.Tests;

/// <summary>Runs the demo with three connected hosts, the way run.sh does.</summary>
public sealed class MeshTourTests
{
    [Fact]
    public async Task Tour_OfThreeHostsOnce_NamesAndPortsWork_AndNoRequestFailsDuringTheUpdate()
    {
        Tool.RequireBuilt("Load");

        // Tests assert outcomes rather than times, so the request timeout only catches a hang.
        var environment = new Dictionary<string, string>
        {
            ["SWARM_MESH_REPLICAS"] = "7",
            ["SWARM_MESH_LIMIT"] = $"{TestLimits.HangSeconds}",
        };

        ToolResult tour = await Tool.RunLongProgramAsync(
            Path.Combine(Tool.Root, "run.sh"),
            environment,
            "--mesh",
            "--once",
            "--no-compile"
        );

        Assert.True(tour.ExitCode == 0, tour.Output + tour.Error);
        Assert.Contains("All steps succeeded", tour.Output, StringComparison.Ordinal);
        Assert.Contains("web has the address 10.", tour.Output, StringComparison.Ordinal);
        Assert.Equal(3 * 6, tour.Output.Split(" saw 198.18.0.254").Length - 1);
        Assert.Contains("No problems found.", tour.Output, StringComparison.Ordinal);
        Assert.Matches(@"[1-9]\d* requests, 0 failed", tour.Output);
        Assert.Matches(@"The load returns.*\n +[1-9]\d* requests, 0 failed", tour.Output);
    }

    [Fact]
    public async Task Tour_LoadGeneratorExits_LastLineSaysWhy()
    {
        Tool.RequireBuilt("Load");
        var environment = new Dictionary<string, string> { ["SWARM_MESH_HOSTS"] = "1", ["SWARM_MESH_RATE"] = "0" };

        ToolResult tour = await Tool.RunLongProgramAsync(
            "sh",
            environment,
            "-c",
            "\"$0\"/run.sh --mesh --once --no-compile 2>&1",
            Tool.Root
        );

        Assert.Equal(1, tour.ExitCode);
        Assert.StartsWith("Error: the load generator exited: usage", tour.Output.TrimEnd().Split('\n')[^1], StringComparison.Ordinal);
    }
}
