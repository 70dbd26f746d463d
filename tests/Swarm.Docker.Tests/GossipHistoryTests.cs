// SPDX-License-Identifier: Apache-2.0
using System.Net;
using Swarm.Agent.Networking;
using Swarm.Docker.Tests.Gossip;
using Swarm.Tests.Gossip;

namespace Swarm.Docker.Tests;

/// <summary>
/// Records the gossip between a Swarm member and real Docker Engines, and replays the engines' messages in random histories.
/// </summary>
public sealed class GossipHistoryTests
{
    private const int Histories = 500;

    [Fact]
    public async Task MessagesOfRealEngines_InRandomHistories_DoNoHarm()
    {
        List<(byte[] Message, bool IsStream)> recorded = await RecordAsync();

        for (int seed = 1; seed <= Histories; seed++)
        {
            Replay(seed, recorded);
        }
    }

    private static async Task<List<(byte[] Message, bool IsStream)>> RecordAsync()
    {
        await using EngineCluster cluster = await EngineCluster.StartAsync(engines: 2);
        await cluster.JoinAsync(0);
        await cluster.JoinAsync(1);
        await cluster.KnowsAsync(0, cluster.AddressOf(1));
        var address = new IPEndPoint(IPAddress.Parse(cluster.ManagerAddress), TestPorts.Take());
        await using var member = new RecordingMember(
            address,
            cluster.Keys,
            new IPEndPoint(IPAddress.Parse(cluster.AddressOf(0)), GossipOptions.DefaultPort)
        );

        await Eventually.TrueAsync(
            "our member reaches both engines",
            () => Task.FromResult(member.Members.Count(static m => m.IsReachable) == 2),
            () => Task.FromResult(string.Join('\n', member.Members) + "\n" + cluster.LogOf(0))
        );
        await cluster.KnowsAsync(0, cluster.ManagerAddress);
        await cluster.KnowsAsync(1, cluster.ManagerAddress);
        await Eventually.TrueAsync("the engines have sent messages of several kinds", () => Task.FromResult(member.RecordedCount >= 60));

        // The member understands every message. On a busy machine, engines may briefly suspect it.
        Assert.Equal(0, member.Statistics.IgnoredMessages);
        return member.Recorded;
    }

    private static void Replay(int seed, List<(byte[] Message, bool IsStream)> recorded)
    {
        var group = new SimulatedGroup(seed, static o => o.SyncInterval = TimeSpan.FromSeconds(5));
        for (int i = 1; i <= 3 + (seed % 3); i++)
        {
            group.Add(i, "net1");
        }

        group.Loss = group.Next(15);
        group.Corruption = group.Next(30);
        for (int step = 0; step < 40; step++)
        {
            (byte[] message, bool isStream) = recorded[group.Next(recorded.Count)];
            group.Inject(group.Members[1 + group.Next(group.Members.Count)], message, isStream);
            group.Run(TimeSpan.FromMilliseconds(group.Next(1000)));
        }

        group.Loss = 0;
        group.Corruption = 0;
        for (int second = 0; group.FindDifference().Length > 0; second++)
        {
            Assert.True(second < 1200, $"seed {seed}:\n{group}");
            group.Run(TimeSpan.FromSeconds(1));
        }
    }
}
