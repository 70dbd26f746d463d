// SPDX-License-Identifier: Apache-2.0

namespace Swarm.Hosting.Tests;

/// <summary>Simulates cluster bootstrap under faults. <c>eng/checks/simulate.sh peers</c> runs more seeds.</summary>
public sealed class BootstrapSimulationTests
{
    [Fact]
    public void Seeds_WithFaults_NeverMakeTwoClusters_AndOneWhenAllPeersRespond()
    {
        ulong[] seeds = TestSeeds.Of(fast: 1_000, all: 20_000);
        int count = seeds.Length;
        int formed = 0;
        foreach (ulong seed in seeds)
        {
            var world = new BootstrapWorld(seed, BootstrapBug.None);
            string? violation = world.Run();
            Assert.True(violation is null, $"seed {seed}: {violation}");
            formed += world.IsFormed ? 1 : 0;
        }

        Assert.True(count < 100 || formed > 0.9 * count, $"only {formed} of {count} seeds end with a cluster");
    }

    [Theory]
    [InlineData(BootstrapBug.MajorityIsEnough)]
    [InlineData(BootstrapBug.ListIsNotStored)]
    public void Simulation_WithAPlantedBug_FindsTwoClusters(BootstrapBug bug) =>
        Assert.Contains(Enumerable.Range(1, 20_000), seed => new BootstrapWorld((ulong)seed, bug).Run() == "two clusters");
}
