// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft.Tests.Simulation;

/// <summary>
/// Tests mixed groups in which some members behave like SwarmKit managers: they don't use pre-vote, tick once per second, and only vote for
/// healthy members.
/// </summary>
public sealed class SwarmKitMemberTests(ITestOutputHelper output)
{
    [Theory]
    [Slow(KeepFirstRow = true)]
    [InlineData(3, 1)]
    [InlineData(5, 2)]
    [InlineData(5, 3)]
    public void OneHourWithoutFaults_EitherKindLeading_LeaderStays(int members, int swarmKit)
    {
        bool ours = false;
        bool theirs = false;
        for (ulong seed = 1; seed <= 30 && !(ours && theirs && seed > 4); seed++)
        {
            RaftSimulationReport report = new RaftSimulation(
                new RaftSimulationOptions
                {
                    Seed = seed,
                    Members = members,
                    SwarmKitMembers = swarmKit,
                    Faults = false,
                    Duration = TimeSpan.FromHours(1),
                    ThinkTime = TimeSpan.FromSeconds(10),
                }
            ).Run();
            Assert.Equal(0, report.LeaderChanges);
            Assert.True(report.Acknowledged > 500, $"only {report.Acknowledged} operations had a response");
            Assert.Equal(swarmKit, report.SwarmKitMembers.Count);
            bool swarmKitLeads = report.SwarmKitMembers.Contains(report.Leader);
            ours = ours || !swarmKitLeads;
            theirs = theirs || swarmKitLeads;
        }

        Assert.True(ours && theirs, $"one kind of member never led: native {ours}, SwarmKit {theirs}");
    }

    [Theory]
    [Slow(KeepFirstRow = true)]
    [InlineData(3, 1)]
    [InlineData(5, 2)]
    [InlineData(5, 3)]
    public void RandomHistories_AllComeToTheSameMembersAndStates(int members, int swarmKit)
    {
        var reports = new List<RaftSimulationReport>();
        foreach (ulong seed in TestSeeds.Of(fast: 5, all: 30, failedBefore: 1491268201))
        {
            try
            {
                reports.Add(
                    new RaftSimulation(
                        new RaftSimulationOptions
                        {
                            Seed = seed,
                            Members = members,
                            SwarmKitMembers = swarmKit,
                            Duration = TimeSpan.FromMinutes(6),
                            ThinkTime = TimeSpan.FromSeconds(2),
                        }
                    ).Run()
                );
            }
            catch (RaftSimulationException e)
            {
                throw new InvalidOperationException($"{members - swarmKit}+{swarmKit}, seed {seed}: {e.Message}", e);
            }
        }

        output.WriteLine(SimulationHistogram.Of(reports));
        SimulationHistogram.DemandMedians(reports);
    }
}
