// SPDX-License-Identifier: Apache-2.0
using Swarm.Tests.Gossip;

namespace Swarm.Agent.Networking.Tests.Gossip;

/// <summary>Runs groups with loss, delay, partitions and restarts. After a quiet period, all members must converge.</summary>
public sealed class GossipGroupTests
{
    private static readonly TimeSpan Quiet = TimeSpan.FromMinutes(5);

    [Theory]
    [InlineData(1, 3)]
    [InlineData(2, 10)]
    [InlineData(3, 30)]
    public void NewGroup_FindsAllMembersAndEntries(int seed, int members)
    {
        SimulatedGroup group = Create(seed, members);

        group.RunUntil(() => group.FindDifference().Length == 0, Quiet);
    }

    [Theory]
    [Slow(KeepFirstRow = true)]
    [InlineData(1, 3)]
    [InlineData(2, 7)]
    [InlineData(3, 15)]
    [InlineData(4, 30)]
    public void Changes_WithLossAndDelay_ReachAllMembers(int seed, int members)
    {
        SimulatedGroup group = Create(seed, members);
        group.RunUntil(() => group.FindDifference().Length == 0, Quiet);
        group.Loss = 10;
        group.MaxDelay = TimeSpan.FromMilliseconds(200);
        for (int i = 0; i < 50; i++)
        {
            ChangeContent(group);
            group.Run(TimeSpan.FromSeconds(group.Next(3)));
        }

        group.RunUntil(() => group.FindDifference().Length == 0, Quiet);
    }

    [Theory]
    [InlineData(1, 5)]
    [InlineData(2, 20)]
    public void Change_WithoutFaults_IsKnownEverywhereWithinSeconds(int seed, int members)
    {
        SimulatedGroup group = Create(seed, members);
        group.RunUntil(() => group.FindDifference().Length == 0, Quiet);

        group.Put(group.Members[1], "net1", "new");

        group.RunUntil(() => group.FindDifference().Length == 0, TimeSpan.FromSeconds(5));
    }

    [Theory]
    [Slow(KeepFirstRow = true)]
    [InlineData(1, 4)]
    [InlineData(2, 12)]
    [InlineData(3, 30)]
    public void MemberDies_IsRemovedWithinTheSuspicionTime_AndNobodyElse(int seed, int members)
    {
        SimulatedGroup group = Create(seed, members);
        group.RunUntil(() => group.FindDifference().Length == 0, Quiet);

        group.Kill(group.Members[2]);
        group.RunUntil(() => group.FindDifference().Length == 0, TimeSpan.FromMinutes(1));

        // It restarts under the same name, but has forgotten its earlier timestamps.
        group.Members[2].Values[("net1", "a")] = "after the restart";
        group.Start(group.Members[2]);
        group.RunUntil(() => group.FindDifference().Length == 0, TimeSpan.FromMinutes(2));
    }

    [Fact]
    public void MemberRestartsQuickly_NobodyRemovesItsEntries()
    {
        SimulatedGroup group = Create(5, 6);
        group.RunUntil(() => group.FindDifference().Length == 0, Quiet);
        SimulatedMember restarted = group.Members[3];
        group.Kill(restarted);
        group.Run(TimeSpan.FromSeconds(2));
        group.Start(restarted);

        for (int i = 0; i < 600; i++)
        {
            group.Run(TimeSpan.FromMilliseconds(100));
            Assert.All(group.Running.Where(m => m != restarted && m.Networks.Contains("net1")), m =>
                Assert.Contains(m.Machine!.GetEntries("net1"), e => e.Owner == restarted.Name)
            );
        }

        group.RunUntil(() => group.FindDifference().Length == 0, Quiet);
    }

    [Fact]
    public void MemberLeaves_IsRemovedImmediately()
    {
        SimulatedGroup group = Create(6, 8);
        group.RunUntil(() => group.FindDifference().Length == 0, Quiet);
        SimulatedMember leaving = group.Members[4];

        group.Leave(leaving);
        group.Run(TimeSpan.FromSeconds(1));
        Assert.True(leaving.Machine!.HasLeft);
        Assert.True(leaving.Machine.NextTimer > group.Now);
        group.Kill(leaving);

        group.RunUntil(() => group.FindDifference().Length == 0, TimeSpan.FromSeconds(2));
    }

    /// <summary>After an hour, the two sides have forgotten each other.</summary>
    [Theory]
    [Slow(KeepFirstRow = true)]
    [InlineData(1, 2)]
    [InlineData(2, 120)]
    [InlineData(3, 4000)]
    public void Partition_Ends_BothSidesAgreeAgain(int seed, int seconds)
    {
        SimulatedGroup group = Create(seed, 9);
        group.RunUntil(() => group.FindDifference().Length == 0, Quiet);
        foreach (int member in (int[])[2, 5, 7])
        {
            group.Sides[member] = 1;
        }

        ChangeContent(group);
        group.Run(TimeSpan.FromSeconds(seconds));
        ChangeContent(group);

        group.Sides.Clear();
        group.RunUntil(() => group.FindDifference().Length == 0, Quiet);
    }

    [Fact]
    public void MemberJoinsAndLeavesNetworks_TheOthersFollow()
    {
        SimulatedGroup group = Create(7, 6);
        SimulatedMember member = group.Members[1];
        for (int i = 0; i < 4; i++)
        {
            member.Networks.Remove("net1");
            member.Values.Remove(("net1", "a"));
            group.SetContent(member);
            group.RunUntil(() => group.FindDifference().Length == 0, Quiet);
            Assert.Empty(member.Machine!.GetEntries("net1"));

            member.Networks.Add("net1");
            group.Put(member, "net1", $"back {i}");
            group.RunUntil(() => group.FindDifference().Length == 0, Quiet);
        }
    }

    [Fact]
    public void AddressChanges_MemberGetsANewName()
    {
        SimulatedGroup group = Create(8, 5);
        group.RunUntil(() => group.FindDifference().Length == 0, Quiet);
        SimulatedMember moved = group.Members[2];
        group.Kill(moved);
        moved.Address = new(System.Net.IPAddress.Parse("10.0.0.77"), GossipOptions.DefaultPort);

        group.Start(moved);

        group.RunUntil(() => group.FindDifference().Length == 0, Quiet);
        Assert.Equal(1, moved.Renamed);
    }

    [Theory]
    [Slow(KeepFirstRow = true)]
    [InlineData(1, 6, 15)]
    [InlineData(2, 30, 10)]
    public void LivingMembers_WithLoss_AreNotLostForLongAndSendFewPackets(int seed, int members, int loss)
    {
        SimulatedGroup group = Create(seed, members);
        group.RunUntil(() => group.FindDifference().Length == 0, Quiet);
        group.Loss = loss;
        int packets = 0;
        group.OnSent = (_, _) => packets++;
        var lost = new Dictionary<(string, string), int>();
        for (int second = 0; second < 300; second++)
        {
            group.Run(TimeSpan.FromSeconds(1));
            foreach (SimulatedMember member in group.Running)
            {
                foreach (GossipMember other in member.Machine!.Members)
                {
                    int seconds = other.IsReachable ? 0 : lost.GetValueOrDefault((member.Name, other.Name)) + 1;
                    lost[(member.Name, other.Name)] = seconds;
                    if (seconds == 30)
                    {
                        // Describing a large group is expensive, so only do it on failure.
                        Assert.Fail($"{member.Name} does not see {other.Name}:\n{group}");
                    }
                }
            }
        }

        // One probe and one response per second, plus indirect probes and suspicion broadcasts.
        Assert.InRange(packets / (300.0 * members), 1, 10);
    }

    internal static SimulatedGroup Create(int seed, int members, Action<GossipOptions>? configure = null)
    {
        var group = new SimulatedGroup(seed, configure);
        for (int i = 1; i <= members; i++)
        {
            group.Add(i, i % 3 == 0 ? ["net1"] : ["net1", "net2"]);
        }

        return group;
    }

    internal static void ChangeContent(SimulatedGroup group)
    {
        SimulatedMember[] running = [.. group.Running];
        SimulatedMember member = running[group.Next(running.Length)];
        string network = member.Networks.ElementAt(group.Next(member.Networks.Count));
        string key = $"k{group.Next(4)}";
        if (group.Next(3) == 0)
        {
            member.Values.Remove((network, key));
            group.SetContent(member);
        }
        else
        {
            group.Put(member, network, $"v{group.Next(1000)}", key);
        }
    }
}
