// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Manager.Internal;
using Swarm.Rpc;
using Swarm.Store;
using Swarm.Testing;

namespace Swarm.Manager.Tests.Dispatching;

public sealed class LeaderLinkTests
{
    [Theory]
    [InlineData(false, 1, 0)]
    [InlineData(true, 0, 1)]
    public void Session_OnAFollower_IsForwardedOnlyIfTheLeaderAcceptsNoLinks(bool acceptsLinks, int onLeader, int onFollower)
    {
        Dictionary<ReplicatedStores.Member, DispatcherService> dispatchers = [];
        var stores = new ReplicatedStores(seed: 1, members: 3, services: member =>
        {
            DispatcherService dispatcher = dispatchers[member] = new DispatcherService(
                member.Writer,
                new DispatcherOptions(),
                member.Host.Create("dispatcher"),
                $"node{dispatchers.Count + 1}",
                $"{member.Host.Name}:4242",
                new SeededIdGenerator(new SeededRandom(2)),
                seed: 3
            );
            ServerServiceDefinition links = dispatcher.UseGroup(new Group(member));
            dispatcher.Start();
            return acceptsLinks ? [Dispatcher.BindService(dispatcher), links] : [Dispatcher.BindService(dispatcher)];
        });
        ReplicatedStores.Member leader = stores.Elect();
        stores.AddNodes(leader, count: 4);
        ReplicatedStores.Member follower = stores.Members.Values.First(m => m != leader);
        Mailbox node = stores.Loop.AddHost("node4").Create("node");
        var client = new Dispatcher.DispatcherClient(
            stores.Connector("node4", 4, node).Connect($"{follower.Host.Name}:4242", SwarmRoleNames.Manager).Invoker
        );
        T Get<T>(Func<Task<T>> work) => stores.Loop.Run(node, work, TimeSpan.FromMinutes(1));

        using AsyncServerStreamingCall<SessionMessage> session = client.Session(new SessionRequest());
        Assert.True(Get(() => session.ResponseStream.MoveNext(default)));
        string id = session.ResponseStream.Current.SessionId;

        // Only the manager that holds the session accepts its ID.
        using AsyncServerStreamingCall<AssignmentsMessage> assignments = client.Assignments(new AssignmentsRequest { SessionId = id });
        Assert.True(Get(() => assignments.ResponseStream.MoveNext(default)));
        for (int i = 0; i < 3; i++)
        {
            stores.Loop.RunFor(Get(async () => await client.HeartbeatAsync(new HeartbeatRequest { SessionId = id })).Period.ToTimeSpan());
        }

        Assert.Equal((onLeader, onFollower), (dispatchers[leader].ConnectedNodes, dispatchers[follower].ConnectedNodes));
        Assert.Equal(NodeStatus.Types.State.Ready, leader.Writer.Committed.Get<Node>("node4")!.Status.State);
    }

    private sealed class Group(ReplicatedStores.Member member) : IOtherManagers
    {
        public ILeaderRoutes Leaders => member.Forwarding;

        public Task<StoreView> ReadAsync(CancellationToken cancellationToken) => member.Proposer.ReadAsync(cancellationToken);

        public Task<string?> FindExitedLeaderAsync() => Task.FromResult<string?>(null);

        public Task<bool> HasExitedAsync(string nodeId) => Task.FromResult(false);

        public Task<bool> HasLostQuorumAsync() => Task.FromResult(false);
    }
}
