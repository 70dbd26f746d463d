// SPDX-License-Identifier: Apache-2.0
using System.Globalization;

namespace Swarm.Simulation.Tests.Raft;

/// <summary>Tests Raft members with faults, from seeds. <c>eng/simulate.sh raft</c> runs any number of seeds, and can repeat one.</summary>
public sealed class RaftSimulationTests(ITestOutputHelper output)
{
    private static readonly string? Wanted = Environment.GetEnvironmentVariable("SWARM_RAFT_SIM_FIRST");

    [Fact]
    public void Seeds_WhatRaftPromises_Holds() => Run(300, static seed => new RaftSimulationOptions { Seed = seed });

    [Fact]
    public void Seeds_WithLostDirectories_KeepAllAcknowledgedWrites() => Run(200, WithLostDirectories);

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

    private void Run(int seeds, Func<ulong, RaftSimulationOptions> create)
    {
        ulong first = Number("SWARM_RAFT_SIM_FIRST", 1);
        ulong count = Number("SWARM_RAFT_SIM_COUNT", Wanted is null ? (ulong)TestSeeds.Of(seeds) : 1);
        bool trace = Environment.GetEnvironmentVariable("SWARM_RAFT_SIM_TRACE") is not null;
        bool goOn = Environment.GetEnvironmentVariable("SWARM_RAFT_SIM_GO_ON") is not null;
        var reports = new List<RaftSimulationReport>();
        List<string> failures = [];
        for (ulong seed = first; seed < first + count; seed++)
        {
            try
            {
                RaftSimulationOptions options = create(seed);
                options.Trace = trace ? Console.WriteLine : null;
                reports.Add(new RaftSimulation(options).Run());
            }
            catch (RaftSimulationException e)
            {
                failures.Add($"seed {seed}: {e}\nreplay: eng/simulate.sh raft {seed} 1 trace");
                Say(failures[^1]);
                if (!goOn)
                {
                    break;
                }
            }

            if (Wanted is not null && count >= 100 && (seed - first + 1) % (count / 20) == 0)
            {
                Say($"{seed - first + 1} of {count} seeds, {failures.Count} failed");
            }
        }

        // Write this directly to the console, because the test runner hides the output of successful tests. Runs with few events prove
        // little. ./test.sh shows these lines.
        Console.WriteLine("| " + SimulationHistogram.Of(reports).ReplaceLineEndings("\n| "));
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

    private static ulong Number(string name, ulong otherwise) =>
        Environment.GetEnvironmentVariable(name) is { } text ? ulong.Parse(text, CultureInfo.InvariantCulture) : otherwise;

    private void Say(string line)
    {
        if (Wanted is null)
        {
            output.WriteLine(line);
        }
        else
        {
            Console.WriteLine(line);
        }
    }
}
