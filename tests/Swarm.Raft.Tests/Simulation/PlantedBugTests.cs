// SPDX-License-Identifier: Apache-2.0
using System.Globalization;

namespace Swarm.Raft.Tests.Simulation;

/// <summary>Tests that random simulations find known bugs without any scenario tailored to them.</summary>
[Level(TestLevel.Long)]
public sealed class PlantedBugTests(ITestOutputHelper output)
{
    [Theory]
    [InlineData("vote not persisted")]
    [InlineData("commit of an old term by counting")]
    [InlineData("stale read under lease")]
    [InlineData("reused removed id")]
    [InlineData("snapshot over newer log")]
    public void RandomRun_FindsTheBug(string bug)
    {
        ulong from = Environment.GetEnvironmentVariable("SWARM_RAFT_SIM_BUG_FROM") is { } text
            ? ulong.Parse(text, CultureInfo.InvariantCulture)
            : 1;
        for (ulong seed = from; seed < from + 5000; seed++)
        {
            try
            {
                new RaftSimulation(new RaftSimulationOptions { Seed = seed, Wrapper = PlantedBugs.Make(bug) }).Run();
            }
            catch (RaftSimulationException e) when (e.Rule is not ("progress after the faults end" or "the history can be checked"))
            {
                output.WriteLine($"{bug}: found after {seed - from + 1} seeds, by seed {seed}: {e.Message}");
                return;
            }
            catch (RaftSimulationException)
            {
                // A group that merely stalls proves nothing. The simulation must catch an incorrect result.
            }
        }

        Assert.Fail($"{bug}: not found by 5,000 seeds");
    }
}
