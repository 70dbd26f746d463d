// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft.Tests.Simulation;

/// <summary>Tests Raft members under seeded faults. <c>eng/checks/simulate.sh raft</c> runs any number of seeds, or replays one.</summary>
public sealed class RaftSimulationTests(ITestOutputHelper output)
{
    [Fact]
    public void Seeds_WhatRaftPromises_Holds() =>
        Run(TestSeeds.Of(fast: 30, all: 300), static seed => new RaftSimulationOptions { Seed = seed, DelayedRequests = seed % 2 == 0 });

    [Fact]
    public void Seeds_WithLostDirectories_KeepAllAcknowledgedWrites() => Run(TestSeeds.Of(fast: 20, all: 200), WithLostDirectories);

    [Theory]
    [InlineData(19048UL)]
    [InlineData(20114UL)]
    public void Seed_ThatFoundAFault_KeepsAllAcknowledgedWrites(ulong seed) => new RaftSimulation(WithLostDirectories(seed)).Run();

    private static RaftSimulationOptions WithLostDirectories(ulong seed) =>
        new()
        {
            Seed = seed,
            LostDirectories = true,
            LostMajority = seed % 4 == 0,
        };

    private void Run(ulong[] seeds, Func<ulong, RaftSimulationOptions> create)
    {
        int count = seeds.Length;
        bool trace = Environment.GetEnvironmentVariable("SWARM_RAFT_SIM_TRACE") is not null;
        var reports = new List<RaftSimulationReport>();
        List<string> failures = [];
        foreach ((int index, ulong seed) in seeds.Index())
        {
            try
            {
                RaftSimulationOptions options = create(seed);
                options.Trace = trace ? Console.WriteLine : null;
                reports.Add(new RaftSimulation(options).Run());
            }
            catch (RaftSimulationException e)
            {
                failures.Add($"seed {seed}: {e}\nreplay: eng/checks/simulate.sh raft {seed} 1 trace");
                Say(failures[^1]);
                if (!TestSeeds.AreExplicit)
                {
                    break;
                }
            }

            if (TestSeeds.AreExplicit && count >= 100 && (index + 1) % (count / 20) == 0)
            {
                Say($"{index + 1} of {count} seeds, {failures.Count} failed");
            }
        }

        // Runs with few events prove little.
        Say(SimulationHistogram.Of(reports));
        Assert.True(failures.Count == 0, string.Join('\n', failures));
        if (count >= 100)
        {
            SimulationHistogram.DemandMedians(reports);
        }
    }

    [Theory]
    [InlineData(7UL)]
    [InlineData(9UL)]
    public void SameSeed_GivesTheSameHistory(ulong seed)
    {
        RaftSimulationReport once = new RaftSimulation(new RaftSimulationOptions { Seed = seed }).Run();
        RaftSimulationReport again = new RaftSimulation(new RaftSimulationOptions { Seed = seed }).Run();
        Assert.Equal((once.Hash, once.Delivered, once.Acknowledged), (again.Hash, again.Delivered, again.Acknowledged));
    }

    private void Say(string line)
    {
        if (TestSeeds.AreExplicit)
        {
            Console.WriteLine(line);
        }
        else
        {
            output.WriteLine(line);
        }
    }
}
