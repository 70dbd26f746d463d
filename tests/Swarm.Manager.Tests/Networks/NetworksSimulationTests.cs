// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using State = Swarm.Api.Ext.NetworkTask.Types.State;

namespace Swarm.Manager.Tests.Networking;

/// <summary>Tests the streams between managers and many nodes, with simulated time and network latency.</summary>
public sealed class NetworksSimulationTests
{
    [Fact]
    [Slow]
    public void Changes_On50Nodes_ArriveWithin100Milliseconds()
    {
        const int nodes = 50;
        const int changes = 300;
        var world = new NetworksWorld(seed: 1, nodes);
        var random = new SeededRandom(1);
        var written = new Dictionary<string, DateTimeOffset>();
        for (int i = 0; i < changes; i++)
        {
            string id = $"t{i}";
            written.Add(id, world.Group.Loop.Now);
            ClusterTask task = NetworksWorld.Task(id, random.Next(nodes));
            world.Start(transaction => transaction.Create(task));
            world.Group.Loop.RunFor(random.NextTimeSpan(TimeSpan.Zero, TimeSpan.FromMilliseconds(40)));
        }

        world.Group.Until(() => world.Agents.All(static a => a.Arrivals.Count == changes));
        TimeSpan[] delays =
        [
            .. world.Agents.SelectMany(agent => agent.Arrivals.Select(arrived => arrived.Value - written[arrived.Key])).Order(),
        ];

        Assert.Equal(nodes * changes, delays.Length);
        Assert.InRange(delays[delays.Length * 99 / 100], TimeSpan.Zero, TimeSpan.FromMilliseconds(100));
    }

    [Fact]
    public void Task_Stops_ItsNodeIsNotifiedWhenAllNodesHaveAppliedIt()
    {
        var world = new NetworksWorld(seed: 2, nodes: 10);
        world.Agents[7].ApplyTime = TimeSpan.FromSeconds(2);
        world.Write(static transaction => transaction.Create(NetworksWorld.Task("t1", 0)));
        world.Group.Until(() => world.Agents.All(static a => StateOf(a) == State.Ready));
        world.Write(static transaction => transaction.Update(transaction.Get<ClusterTask>("t1")!.WithDesiredState(TaskState.Shutdown)));
        world.Group.Until(() => StateOf(world.Agents[0]) == State.Drained);

        Assert.All(world.Agents.Skip(1), static a => Assert.Equal(State.Draining, StateOf(a)));
    }

    [Fact]
    public void Leader_Crashes_NodesKeepTheirStateAndFollowTheNextLeader()
    {
        var world = new NetworksWorld(seed: 3, nodes: 10);
        world.Write(static transaction => transaction.Create(NetworksWorld.Task("t1", 0).WithDesiredState(TaskState.Shutdown)));
        world.Group.Until(() => StateOf(world.Agents[0]) == State.Drained);
        ReplicatedStores.Member old = world.Group.Elect();
        world.Group.Crash(world.Group.Members.First(m => m.Value == old).Key);

        // No node forgets the task while there is no leader.
        world.Group.Until(() =>
        {
            Assert.All(world.Agents, static a => Assert.NotNull(StateOf(a)));
            return world.Group.LeaderOrNone is not null;
        });
        world.Write(static transaction => transaction.Create(NetworksWorld.Task("t2", 1)));
        world.Group.Until(() => world.Agents.All(static a => a.Networks.FindTask("t2") is not null));
        world.Group.Until(() => StateOf(world.Agents[0]) == State.Drained);

        Assert.All(world.Agents.Skip(1), static a => Assert.Equal(State.Draining, StateOf(a)));
    }

    [Fact]
    public void Container_RenamedAfterTheLeaderCrashes_AlwaysHasANameOnEveryNode()
    {
        var world = new NetworksWorld(seed: 4, nodes: 3);
        world.Write(static transaction => transaction.Create(NetworkSamples.Attach(NetworksWorld.Task("t1", 0), "old")));
        world.Group.Until(() => world.Agents.All(static a => a.Networks.FindTask("t1")?.Name == "old"));
        ReplicatedStores.Member old = world.Group.Elect();
        world.Group.Crash(world.Group.Members.First(m => m.Value == old).Key);

        world.Start(static transaction => transaction.Update(NetworkSamples.Attach(transaction.Get<ClusterTask>("t1")!, "new")));
        world.Group.Until(() =>
        {
            Assert.All(world.Agents, static a => Assert.True(a.Networks.FindTask("t1")?.Name is "old" or "new"));
            return world.Agents.All(static a => a.Networks.FindTask("t1")?.Name == "new");
        });
    }

    private static State? StateOf(FollowingAgent agent) => agent.Networks.FindTask("t1")?.State;
}
