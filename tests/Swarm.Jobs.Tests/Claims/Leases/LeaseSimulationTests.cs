// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Jobs.Tests;

/// <summary>Tests both sides of the lease protocol together, with real Raft members, simulated time and faults.</summary>
public sealed class LeaseSimulationTests
{
    private static readonly TimeSpan AllowedStopTime = LeaseTimes.Default.EndAfter - LeaseTimes.Default.StopAfter;

    public static TheoryData<ulong> Seeds => [.. TestSeeds.Of(fast: 2, all: 40)];

    [Fact]
    public void HealthyCluster_AllWorkRunsSoon()
    {
        var world = new LeaseWorld(1, AllowedStopTime);

        Assert.True(world.RunUntilAllRuns(TimeSpan.FromSeconds(5)));
        Assert.Equal(LeaseWorld.Work.Length, world.Starts);
    }

    [Theory]
    [MemberData(nameof(Seeds))]
    public void Faults_WorkNeverRunsTwiceAtTheSameTime_AndRunsAgainAfterwards(ulong seed)
    {
        var world = new LeaseWorld(seed, AllowedStopTime);

        world.RunWithFaults(10);

        Assert.Empty(world.Violations);
        Assert.True(world.RunUntilAllRuns(TimeSpan.FromMinutes(1)));
    }

    [Fact]
    [Level(TestLevel.Long)]
    public void Faults_WithWorkThatIgnoresItsStopRequest_AreDetected()
    {
        // Verifies that the simulation can detect work that runs twice.
        var violations = new List<string>();
        for (ulong seed = 1; seed <= 10; seed++)
        {
            var world = new LeaseWorld(seed, maxStopTime: TimeSpan.FromMinutes(1));
            world.RunWithFaults(10);
            violations.AddRange(world.Violations);
        }

        Assert.Contains(violations, static v => v.Contains("still runs", StringComparison.Ordinal));
    }
}
