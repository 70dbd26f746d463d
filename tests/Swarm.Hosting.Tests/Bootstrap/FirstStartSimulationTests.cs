// SPDX-License-Identifier: Apache-2.0
using System.Globalization;

namespace Swarm.Hosting.Tests;

/// <summary>Runs first starts with faults. <c>eng/simulate.sh peers</c> runs other seeds.</summary>
public sealed class FirstStartSimulationTests
{
    [Fact]
    public void Seeds_WithFaults_NeverMakeTwoClusters_AndOneWhenAllPeersRespond()
    {
        int first = Read("SWARM_PEERS_SIM_FIRST") ?? 1;
        int count = Read("SWARM_PEERS_SIM_COUNT") ?? TestSeeds.Of(20_000, few: 2_000);
        int formed = 0;
        foreach (int seed in Enumerable.Range(first, count))
        {
            var world = new FirstStartWorld((ulong)seed, FirstStartBug.None);
            string? violation = world.Run();
            Assert.True(violation is null, $"seed {seed}: {violation}");
            formed += world.IsFormed ? 1 : 0;
        }

        Assert.True(count < 100 || formed > 0.9 * count, $"only {formed} of {count} seeds end with a cluster");
    }

    [Theory]
    [InlineData(FirstStartBug.MajorityIsEnough)]
    [InlineData(FirstStartBug.ListIsNotStored)]
    public void Simulation_WithAPlantedBug_FindsTwoClusters(FirstStartBug bug) =>
        Assert.Contains(Enumerable.Range(1, 20_000), seed => new FirstStartWorld((ulong)seed, bug).Run() == "two clusters");

    private static int? Read(string variable) =>
        Environment.GetEnvironmentVariable(variable) is { } text ? int.Parse(text, CultureInfo.InvariantCulture) : null;
}
