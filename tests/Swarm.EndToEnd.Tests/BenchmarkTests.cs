// SPDX-License-Identifier: Apache-2.0
namespace Swarm.EndToEnd.Tests;

/// <summary>Runs a small version of each benchmark once, to make sure that it still works. The numbers aren't checked.</summary>
public sealed class BenchmarkTests
{
    // Without these variables, build servers would keep running and hold the output pipe open.
    private static readonly Dictionary<string, string> NoServers = new()
    {
        ["MSBUILDDISABLENODEREUSE"] = "1",
        ["UseSharedCompilation"] = "false",
    };

    [Theory]
    [InlineData("calibrate 1")]
    [InlineData("costs create write follow log")]
    [InlineData("managers 1 three:1 control:1 one:1")]
    [InlineData("scale --nodes 10 join create:50")]
    [InlineData("raft 1")]
    [InlineData("converge 1 3 30")]
    [InlineData("inproc 100 1")]
    [InlineData("runs process 1")]
    [InlineData("failover 1")]
    public Task Script_Succeeds(string arguments) => RunScriptAsync(arguments);

    [Theory]
    [Needs(TestMachine.Root, "dockerd")]
    [InlineData("docker --runs 1 --replicas 2 --rounds 1")]
    [InlineData("runs container 1")]
    [InlineData("runs pool 1")]
    [InlineData("waiting-clients --clients 2 --services 2 --seconds 1 --rounds 1")]
    public Task Script_WithDockerEngines_Succeeds(string arguments) => RunScriptAsync(arguments);

    [Fact]
    [Needs(TestMachine.Root, "linux.uml", "ipvsadm")]
    public Task Script_WithTheKernel_Succeeds() => RunScriptAsync("net 1");

    [Fact]
    public async Task BenchmarkDotNet_RunsEachMethodOnce()
    {
        string results = Path.Combine(Tool.Root, "artifacts", "benchmarks", "Micro");

        ToolResult run = await Tool.RunLongProgramAsync(
            Tool.Path("Micro"),
            null,
            "--filter",
            "*",
            "--job",
            "dry",
            "--inProcess",
            "--artifacts",
            results
        );

        Assert.True(run.ExitCode == 0, run.Output + run.Error);
    }

    private static async Task RunScriptAsync(string arguments)
    {
        ToolResult run = await Tool.RunLongProgramAsync(
            Path.Combine(Tool.Root, "eng", "checks", "bench.sh"),
            NoServers,
            arguments.Split(' ')
        );

        Assert.True(run.ExitCode == 0, run.Output + run.Error);
    }
}
