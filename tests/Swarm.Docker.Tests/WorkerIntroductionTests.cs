// SPDX-License-Identifier: Apache-2.0
using System.Net;
using Swarm.Agent.Networking;
using Swarm.Docker.Tests.Gossip;

namespace Swarm.Docker.Tests;

/// <summary>Tests that Docker Engines that join as workers discover each other through our manager.</summary>
public sealed class WorkerIntroductionTests
{
    /// <summary>Engines are slow to start, so this test covers key rotation as well.</summary>
    [Fact]
    public async Task Engines_ThatJoinOneAfterTheOther_FindEachOther_AndUseNewKeys()
    {
        await using EngineCluster cluster = await EngineCluster.StartAsync(engines: 2);

        await cluster.JoinAsync(0);
        await cluster.JoinAsync(1);

        await cluster.KnowsAsync(1, cluster.AddressOf(0));
        await cluster.KnowsAsync(0, cluster.AddressOf(1));

        // After the second rotation, the engines encrypt with a key that they received in the first.
        for (int change = 0; change < 2; change++)
        {
            await cluster.ReplaceOldestKeysAsync();
            await UsesNewKeysAsync(cluster, engine: change);
        }
    }

    // Before the rotation, the engines encrypted with what is now the oldest key.
    private static async Task UsesNewKeysAsync(EngineCluster cluster, int engine)
    {
        var address = new IPEndPoint(IPAddress.Parse(cluster.ManagerAddress), TestPorts.Take());
        var entry = new IPEndPoint(IPAddress.Parse(cluster.AddressOf(engine)), GossipOptions.DefaultPort);
        await using var member = new RecordingMember(address, cluster.Keys, entry, hasOldestKey: false);

        await Eventually.TrueAsync(
            $"engine{engine} encrypts with a newer key",
            () => Task.FromResult(member.Members.Any(m => m.IsReachable && m.Address.Equals(entry))),
            () => Task.FromResult(string.Join('\n', member.Members) + "\n" + cluster.LogOf(engine))
        );
    }
}
