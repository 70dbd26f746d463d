// SPDX-License-Identifier: Apache-2.0
using Swarm.EndToEnd.Testing;

namespace Swarm.Docker.Tests;

/// <summary>Runs a few tests against the older Docker Engine installed on this machine. All other tests use a current engine.</summary>
public sealed class InstalledEngineTests
{
    [Theory]
    [InlineData(typeof(TaskOnEngineTests))]
    [InlineData(typeof(Networks.NetworkedClusterTests))]
    [InlineData(typeof(Networks.OperatorFirewallTests))]
    [InlineData(typeof(StreamsOnEngineTests))]
    [InlineData(typeof(ImageLayersTests))]
    public async Task Tests_Pass(Type tests)
    {
        var environment = new Dictionary<string, string> { ["SWARM_ENGINE"] = "installed" };

        ToolResult run = await Tool.RunLongProgramAsync(
            Tool.Path("Swarm.Docker.Tests"),
            environment,
            "--filter-trait",
            "Level=*",
            "--filter-class",
            tests.FullName!,
            "--fail-skips",
            "on"
        );

        Assert.True(run.ExitCode == 0, run.Output + run.Error);
    }
}
