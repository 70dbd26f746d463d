// SPDX-License-Identifier: Apache-2.0
namespace Swarm.EndToEnd.Tests;

[Level(TestLevel.Long)]
public sealed class MinimalNodeTests
{
    [Fact]
    public async Task NodeWithoutTheJobPackages_RunsTheWalkthrough()
    {
        string node = Tool.Path("MinimalNode");
        Assert.Empty(Directory.GetFiles(Path.GetDirectoryName(node)!, "Swarm.Jobs*"));
        using var programs = new TemporaryDirectory();
        File.CreateSymbolicLink(programs.At("swarmd"), node);
        File.CreateSymbolicLink(programs.At("swarmctl"), Tool.Path("swarmctl"));
        var environment = new Dictionary<string, string>
        {
            ["SWARM_PROGRAMS"] = programs.Root,
            ["SWARM_WALKTHROUGH_ADDRESS"] = $"127.0.0.1:{ProcessCluster.FreePort()}",
        };

        ToolResult tour = await Tool.RunLongProgramAsync(Path.Combine(Tool.Root, "eng/demos/walkthrough.sh"), environment, "yes");

        Assert.Contains("All steps converged", tour.Succeeded().Output, StringComparison.Ordinal);
    }
}
