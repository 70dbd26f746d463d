// SPDX-License-Identifier: Apache-2.0
using Swarm.Testing;

namespace Swarm.Raft.Hosting.Tests;

/// <summary>Proposes on all three members of a simulated group while the network partly fails.</summary>
public sealed class GrayFaultTests
{
    private const int Mtu = 1_400;
    private static readonly byte[] LargeOne = [.. BitConverter.GetBytes(1L), .. new byte[2_000]];
    private static readonly TimeSpan RecoveryTime = TimeSpan.FromSeconds(20);
    private static readonly TimeSpan FaultTime = TimeSpan.FromSeconds(80);

    public enum Fault
    {
        // These faults affect the path between the victim and one peer, so every member must keep working.
        PartialPartition,
        OneWayPartition,
        OneWayFirewall,
        MtuOnOnePath,

        // These affect all the victim's paths, so only the other members must keep working.
        ClosedPort,
        MtuInbound,
        MtuOutbound,
        ReceivesNothing,
        SendsNothing,
        Isolated,
    }

    public static TheoryData<Fault> Faults => [.. Enum.GetValues<Fault>()];

    [Theory]
    [MemberData(nameof(Faults))]
    public void Proposals_WithAFaultAtTheLeader_GetThroughAndAreAppliedOnce(Fault fault) =>
        TestSeeds.Of(fast: 2, all: 50).ForEach(seed => Run(seed, fault, isAtLeader: true));

    [Theory]
    [MemberData(nameof(Faults))]
    public void Proposals_WithAFaultAtAFollower_GetThroughAndAreAppliedOnce(Fault fault) =>
        TestSeeds.Of(fast: 2, all: 50).ForEach(seed => Run(seed, fault, isAtLeader: false));

    // With this seed, the leader's two connections stall at different times. Only the padded hello keeps them from coming back in turns.
    [Fact]
    public void Leader_ThatSendsOnlySmallPackets_IsReplaced() => Run(56, Fault.MtuOutbound, isAtLeader: true);

    [Fact]
    public void Run_WithTheSameSeed_HasTheSameTrace() =>
        Assert.Equal(Run(1, Fault.PartialPartition, isAtLeader: true), Run(1, Fault.PartialPartition, isAtLeader: true));

    private static ulong Run(ulong seed, Fault fault, bool isAtLeader)
    {
        var loop = new SimulationLoop(seed);
        var network = new SimulatedNetwork(loop);
        var members = new List<SimulatedMember>();
        for (ulong id = 1; id <= 3; id++)
        {
            members.Add(new SimulatedMember(id, loop, network, members));
        }

        try
        {
            members.ForEach(member => loop.Run(member.Mailbox, () => member.Group.StartAsync(), RecoveryTime));
            Assert.True(loop.RunUntil(() => members.Exists(static member => member.Group.IsLeader), RecoveryTime), "no leader");
            SimulatedMember leader = members.Single(static member => member.Group.IsLeader);
            SimulatedMember follower = members.Where(member => member != leader).ElementAt((int)(seed % 2));
            SimulatedMember victim = isAtLeader ? leader : follower;
            SimulatedMember other = isAtLeader ? follower : leader;

            var calls = new List<Call>();
            DateTimeOffset faultStart = loop.Now + loop.ForkRandom().NextTimeSpan(TimeSpan.FromSeconds(1), TimeSpan.FromSeconds(3));
            members.ForEach(member => member.Mailbox.Post(() => ProposeUntilAsync(member, faultStart + FaultTime, calls)));
            loop.RunFor(faultStart - loop.Now);
            foreach (SimulatedMember peer in members.Where(m => m == other || (m != victim && fault >= Fault.ClosedPort)))
            {
                Inject(network, fault, victim.Name, peer.Name);
            }

            loop.RunFor(FaultTime);
            network.Heal();
            loop.RunFor(RecoveryTime);

            foreach (SimulatedMember member in members.Where(m => m != victim || fault < Fault.ClosedPort))
            {
                Call[] late = [.. calls.Where(call => call.Member == member.Id && call.Start > faultStart + RecoveryTime)];
                Assert.NotEmpty(late);
                Assert.All(late, static call => Assert.Null(call.Error));
            }

            AssertAppliedOnce(loop, members, calls);
            return loop.Trace.Hash;
        }
        finally
        {
            members.ForEach(static member => member.Crash());
        }
    }

    private static void AssertAppliedOnce(SimulationLoop loop, List<SimulatedMember> members, List<Call> calls)
    {
        long[] results = [.. calls.Where(static call => call.Error is null).Select(static call => call.Result)];
        int unknown = calls.Count(static call => call.Error?.Code == RaftErrorCode.OutcomeUnknown);
        long[] totals = [.. members.Select(m => loop.Run(m.Mailbox, () => m.Group.ReadAsync((Counter c) => c.Value), RecoveryTime))];

        Assert.Distinct(results);
        Assert.InRange(Assert.Single(totals.Distinct()), results.Length, results.Length + unknown);
    }

    private static async Task ProposeUntilAsync(SimulatedMember member, DateTimeOffset end, List<Call> calls)
    {
        while (member.Time.GetUtcNow() < end)
        {
            DateTimeOffset start = member.Time.GetUtcNow();
            try
            {
                calls.Add(new Call(member.Id, start, BitConverter.ToInt64(await member.Group.ProposeAsync(LargeOne)), null));
            }
            catch (RaftException e)
            {
                calls.Add(new Call(member.Id, start, 0, e));
            }

            await Task.Delay(TimeSpan.FromMilliseconds(500), member.Time);
        }
    }

    private static void Inject(SimulatedNetwork network, Fault fault, string victim, string peer)
    {
        switch (fault)
        {
            case Fault.PartialPartition or Fault.Isolated:
                network.Cut(victim, peer);
                break;
            case Fault.OneWayPartition or Fault.SendsNothing:
                network.CutOneWay(victim, peer);
                break;
            case Fault.ReceivesNothing:
                network.CutOneWay(peer, victim);
                break;
            case Fault.OneWayFirewall:
                network.BlockConnections(victim, peer);
                break;
            case Fault.ClosedPort:
                network.BlockConnections(peer, victim);
                break;
            case Fault.MtuOnOnePath:
                network.DropLargeMessages(victim, peer, Mtu);
                network.DropLargeMessages(peer, victim, Mtu);
                break;
            case Fault.MtuInbound:
                network.DropLargeMessages(peer, victim, Mtu);
                break;
            case Fault.MtuOutbound:
                network.DropLargeMessages(victim, peer, Mtu);
                break;
        }
    }

    private sealed record Call(ulong Member, DateTimeOffset Start, long Result, RaftException? Error);
}
