// SPDX-License-Identifier: Apache-2.0
using System.Net;
using Swarm.EndToEnd.Tests.Overload;
using Swarm.Managers.Tests;

namespace Swarm.EndToEnd.Tests;

/// <summary>Injects faults into the RaftKeyValue sample, with each member in a network namespace that has no route out.</summary>
[Needs(TestMachine.Root, "ip", "ss", "nsenter", "nft")]
public sealed class RaftKeyValueFaultTests
{
    private static readonly int[] All = [1, 2, 3];
    private static readonly string[] Directions = ["saddr", "daddr"];

    [Fact]
    public async Task Clients_RetryingThroughCrashesPausesAndGrayFailures_MakeProgressAndStayLinearizable()
    {
        await using MachineNetwork network = await MachineNetwork.CreateAsync(All.Length);
        (KeyValueGroup group, int leader) = await KeyValueGroup.OfThreeAsync(network);
        await using KeyValueGroup owned = group;
        await using var clients = new KeyValueClients(group);
        await clients.AssertProgressAsync("before any fault", All);

        await group[leader].KillAsync();
        await SurviveAsync("a leader crash", KeyValueGroup.Others(leader), () => group.Start(leader, All.Length));

        group[leader].Pause();
        await SurviveAsync("a leader pause", KeyValueGroup.Others(leader), group[leader].Resume);

        await DropLargePacketsAsync(Follower());
        await SurviveAsync("an MTU black hole at a follower", KeyValueGroup.Others(Follower()));

        await DropLargePacketsAsync(leader);
        await SurviveAsync("an MTU black hole at the leader", KeyValueGroup.Others(leader));

        await network.DropAsync([$"ip daddr {MachineNetwork.Address(leader - 1)} ip length > 1450"]);
        await SurviveAsync("an inbound MTU black hole at the leader", KeyValueGroup.Others(leader));

        await CutAsync((_, to) => to == leader);
        await SurviveAsync("a one-way partition toward the leader", KeyValueGroup.Others(leader));

        await CutAsync((from, _) => from == leader);
        await SurviveAsync("a one-way partition from the leader", KeyValueGroup.Others(leader));

        // One end of the broken link cannot read, but every member must be able to write.
        int bridge = Follower();
        await CutAsync((from, to) => from != bridge && to != bridge);
        await LabCluster.LastAsync(seconds: 3);
        await Task.WhenAll(All.Select(id => group.PutAsync(id, "relayed", "1")));
        await SurviveAsync("a partial partition", [bridge]);

        await network.ForgetConnectionsAsync();
        await SurviveAsync("the silent loss of all connections", All);

        Assert.Equal(HttpStatusCode.OK, (await group.SendUntilAvailableAsync(HttpMethod.Put, leader, $"leader/{Follower()}")).Status);
        Assert.Equal(Follower(), await group.LeaderAsync(All));
        await clients.AssertProgressAsync("after a leadership transfer", All);

        await Task.WhenAll(All.Select(id => group[id].KillAsync()));
        Array.ForEach(All, id => group.Start(id, All.Length));
        await clients.AssertProgressAsync("after all members crashed", All);

        LinearizabilityResult result = clients.Check();
        Assert.True(result.Verdict == LinearizabilityVerdict.Linearizable, result.Report);

        int Follower() => (leader % All.Length) + 1;

        Task CutAsync(Func<int, int, bool> isCut) => network.DisconnectAsync((from, to) => isCut(from + 1, to + 1));

        Task DropLargePacketsAsync(int member) =>
            network.DropAsync(Directions.Select(direction => $"ip {direction} {MachineNetwork.Address(member - 1)} ip length > 1450"));

        async Task SurviveAsync(string fault, int[] healthy, Action? heal = null)
        {
            // Outlast the election timeout, so that progress made before the group noticed the fault does not count.
            await LabCluster.LastAsync(seconds: 3);
            await clients.AssertProgressAsync($"during {fault} (member {leader} was the leader)", healthy);
            heal?.Invoke();
            await network.DropAsync();
            await network.ReconnectAsync();
            await clients.AssertProgressAsync($"after {fault}", All);
            leader = await group.LeaderAsync(All);
        }
    }
}
