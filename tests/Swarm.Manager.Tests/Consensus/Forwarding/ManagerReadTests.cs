// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Swarm.Api;
using Swarm.Core.Internal;
using Swarm.Jobs;
using Swarm.Manager.Internal;
using Serving = Swarm.Api.HealthCheckResponse.Types.ServingStatus;

namespace Swarm.Manager.Tests.Forwarding;

/// <summary>Tests reads served by each manager in a group.</summary>
public sealed class ManagerReadTests
{
    [Fact]
    public void Join_ThroughAFollower_TakesInTheOneThatAsked()
    {
        var group = new ReplicatedStores(1, 3);
        ReplicatedStores.Member leader = group.Elect();
        group.Loop.RunFor(TimeSpan.FromSeconds(2));
        ulong follower = group.Members.Keys.First(id => group.Members[id] != leader);
        group.AddNodes(leader, 7);
        group.Start(7, []);

        JoinResponse joined = group.Get(async () =>
            await group.MembershipClient(7, follower).JoinAsync(new JoinRequest { Addr = "host7:4242" })
        );

        Assert.Equal("node7", leader.Table.Find(joined.RaftId)!.NodeId);
        Assert.Equal(4, joined.Members.Count);
        Assert.Equal(4, joined.Members.Select(static m => m.NodeId).Distinct().Count());
    }

    [Fact]
    public void Health_RaftAlways_ControlApiOnlyWithALeader_OthersUnknown()
    {
        var group = new ReplicatedStores(2, 3);
        ReplicatedStores.Member leader = group.Elect();
        group.Loop.RunFor(TimeSpan.FromSeconds(2));
        ulong[] others = [.. group.Members.Keys.Where(id => group.Members[id] != leader)];
        var health = new Api.Health.HealthClient(group.Client("asker1", others[0]));
        Assert.Equal(Serving.Serving, Check(group, health, HealthService.Raft));
        Assert.Equal(Serving.Serving, Check(group, health, HealthService.ControlApi));
        Assert.Equal(
            StatusCode.NotFound,
            group
                .Get(() =>
                    Assert.ThrowsAsync<RpcException>(async () => await health.CheckAsync(new HealthCheckRequest { Service = "Weather" }))
                )
                .StatusCode
        );

        group.Crash(others[1]);
        group.Crash(group.Members.First(m => m.Value == leader).Key);
        group.Until(() => !group.Members[others[0]].Forwarding.HasLeader);
        Assert.Equal(Serving.Serving, Check(group, health, HealthService.Raft));
        Assert.Equal(Serving.NotServing, Check(group, health, HealthService.ControlApi));

        var control = new Control.ControlClient(group.Client("asker2", others[0]));
        RpcException failure = group.Get(() =>
            Assert.ThrowsAsync<RpcException>(async () => await control.ListSecretsAsync(new ListSecretsRequest()))
        );
        Assert.Equal((StatusCode.Unavailable, SwarmKitTexts.NoLeader), (failure.StatusCode, failure.Status.Detail));
    }

    [Fact]
    public void FormerLeader_Disconnected_ReturnsNoStaleState()
    {
        var group = new ReplicatedStores(3, 3);
        ReplicatedStores.Member old = group.Elect();
        group.Loop.RunFor(TimeSpan.FromSeconds(2));
        ulong oldId = group.Members.First(m => m.Value == old).Key;
        CallInvoker client = group.Client("asker", oldId);
        foreach (ulong other in group.Members.Keys.Where(id => id != oldId))
        {
            group.Network.Cut($"host{oldId}", $"host{other}");
        }

        Assert.True(old.Writer.IsLeading);
        Task<RpcException> stale = old.Work.RunAsync(() =>
            Assert.ThrowsAsync<RpcException>(async () => await new Control.ControlClient(client).ListSecretsAsync(new ListSecretsRequest()))
        );
        group.Until(() => group.Members.Values.Any(m => m != old && m.Writer.IsLeading));
        group.Until(() => stale.IsCompleted);
        Assert.Equal(StatusCode.Unavailable, ForwardingWorld.ResultOf(stale).StatusCode);
    }

    [Fact]
    public void Reads_ThroughAnyManager_SeeEveryAcknowledgedWrite_NoWriteIsMadeTwice()
    {
        long writes = 0,
            reads = 0;
        ulong[] seeds = TestSeeds.Of(fast: 5, all: 40);
        seeds.ForEach(seed =>
        {
            var history = new ReadHistory(seed);
            history.Run(rounds: 6);
            Assert.Empty(history.Violations);
            writes += history.Acknowledged.Count;
            reads += history.Answered;
        });

        Assert.True(
            TestSeeds.AreExplicit || (writes > 40 * seeds.Length && reads > 40 * seeds.Length),
            $"There were too few operations: {writes} writes, {reads} reads."
        );
    }

    [Fact]
    public void Reads_WithoutBarrier_AreFoundOut()
    {
        int found = 0;
        for (ulong seed = 900; seed < 1100 && found == 0; seed++)
        {
            var history = new ReadHistory(seed, static member => _ => Task.FromResult(member.Writer.Committed));
            history.Run(rounds: 6);
            found += history.Violations.Count;
        }

        Assert.True(found > 0, "The histories do not detect reads that are not linearizable.");
    }

    private static Serving Check(ReplicatedStores group, Api.Health.HealthClient health, string part) =>
        group.Get(async () => await health.CheckAsync(new HealthCheckRequest { Service = part })).Status;
}
