// SPDX-License-Identifier: Apache-2.0
namespace Swarm.EndToEnd.Tests;

/// <summary>Runs the samples that use a single package and have no external dependencies.</summary>
[Level(TestLevel.Smoke)]
public sealed class SmallSampleTests
{
    [Fact]
    public async Task Placement_FillsTheCoolMachines_AndSaysWhyTheLastTaskWaits()
    {
        ToolResult result = (await Tool.RunAsync("Placement", env: null)).Succeeded();

        Assert.Equal(3, result.Lines.Count(static line => line.EndsWith(": large", StringComparison.Ordinal)));
        Assert.Matches(@"render\.5: no suitable node \(insufficient resources on 2 nodes.*too hot on 1 node", result.Output);
    }

    [Fact]
    public async Task StoreController_WritesInTheEntryOfTheCommand() =>
        Assert.Equal("one entry added: Secret, Config", (await Tool.RunAsync("StoreController", env: null)).Succeeded().Output.Trim());
}
