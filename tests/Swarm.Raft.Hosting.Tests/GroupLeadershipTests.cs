// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace Swarm.Raft.Hosting.Tests;

[Level(TestLevel.Long)]
[Collection(nameof(GroupLeadershipTests))]
[CollectionDefinition(nameof(GroupLeadershipTests), DisableParallelization = true)]
public sealed class GroupLeadershipTests
{
    [Fact]
    public async Task BlockedThreadPool_CausesNoElection()
    {
        await using CounterHosts hosts = await CounterHosts.StartAsync(1, 2, 3);
        RaftGroup leader = hosts[await hosts.GetLeaderAsync(by: 1)];
        RaftLeadership leadership = await leader.WaitForLeadershipAsync().WaitAsync(TestLimits.Hang);

        StarvedThreadPool.Run(() =>
        {
            Assert.False(leadership.Lost.WaitHandle.WaitOne(TimeSpan.FromSeconds(3)));
            Assert.Same(leadership, leader.Leadership);
            Assert.All(hosts.Running, id => Assert.Equal((leader.Id, leadership.Term), (hosts[id].Leader, hosts[id].Term)));
        });
    }

    [Fact]
    public async Task BlockedThreadPool_DoesNotStallForwardedProposals()
    {
        await using CounterHosts hosts = await CounterHosts.StartAsync(1, 2);
        ulong leader = await hosts.GetLeaderAsync(by: 1);
        var options = new TcpRaftTransportOptions { Group = "counter", Id = 3 - leader };
        ulong history = MemberReport.Decode(Exchange(ConnectionKind.Reports, 0, [0])).Record.History;
        SessionCommand command = new ProposerSession(7).Begin(BitConverter.GetBytes(5L), null, 0);
        byte[] proposal = GroupRequest.Encode(GroupRequestKind.Propose, relay: false, TestLimits.Hang, command.Encode());

        // The real follower shares the blocked pool, so the test stands in for it.
        byte[] response = [];
        StarvedThreadPool.Run(() => response = Exchange(ConnectionKind.Requests, history, proposal));

        Assert.Equal(5, BitConverter.ToInt64(GroupRequest.Decode(response).Result, 1));

        byte[] Exchange(ConnectionKind kind, ulong knownHistory, byte[] request)
        {
            var hello = new Hello(kind, options.Group, knownHistory, options.Id, leader, "");
            using var connection = TcpPeerConnection.Open(options, hosts.AddressOf(leader), hello, TestLimits.Hang, CancellationToken.None);
            using var deadline = new DedicatedTimer("deadline", connection.Dispose, TestLimits.Hang, Timeout.InfiniteTimeSpan);
            connection.Write(request);
            connection.Flush();
            return connection.Read(options.MaxMessageBytes);
        }
    }

    [Fact]
    public async Task Leadership_IsLostByTransfer_AndWithTheMajority()
    {
        await using CounterHosts hosts = await CounterHosts.StartAsync(1, 2);
        RaftGroup old = hosts[await hosts.GetLeaderAsync(by: 1)];
        RaftGroup next = hosts[3 - old.Id];
        RaftLeadership first = await old.WaitForLeadershipAsync().WaitAsync(TestLimits.Hang);
        Task<RaftLeadership> waiting = next.WaitForLeadershipAsync();
        ulong announced = 0;
        old.LeaderChanged += static (_, _) => throw new InvalidOperationException();
        old.LeaderChanged += (_, _) => Volatile.Write(ref announced, old.Leader);
        await hosts.AddAsync(old.Id, 5);
        await Assert.ThrowsAsync<ArgumentException>(() => old.TransferLeadershipAsync(9));

        await old.TransferLeadershipAsync();

        Assert.True((await waiting.WaitAsync(TestLimits.Hang)).Term > first.Term);
        Assert.Equal(5, ((Counter)next.StateMachine).Value);
        Assert.Equal((false, true), (old.IsLeader, first.Lost.IsCancellationRequested));
        await Eventually.TrueAsync(() => Volatile.Read(ref announced) == next.Id);
        Assert.Contains(hosts.Problems, static problem => problem.Contains("callback threw", StringComparison.Ordinal));

        await old.TransferLeadershipAsync(old.Id);
        RaftLeadership last = old.Leadership!;
        waiting = next.WaitForLeadershipAsync();
        hosts.Kill(next.Id);

        StarvedThreadPool.Run(() => Assert.True(last.Lost.WaitHandle.WaitOne(TestLimits.Hang)));
        Assert.Equal(RaftErrorCode.Stopped, (await Assert.ThrowsAsync<RaftException>(() => waiting.WaitAsync(TestLimits.Hang))).Code);
    }

    [Fact]
    public async Task LaggingFollower_IsDegraded_UntilItCatchesUp()
    {
        await using CounterHosts hosts = await CounterHosts.StartAsync(1, 2);
        ulong leader = await hosts.GetLeaderAsync(by: 1);
        RaftGroup follower = hosts[3 - leader];
        using var release = new ManualResetEventSlim();
        var entered = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);

        // No command is applied during a read.
        Task reading = Task.Run(() => follower.ReadAsync((Counter _) => entered.TrySetResult() && release.Wait(TestLimits.Hang)));
        await entered.Task.WaitAsync(TestLimits.Hang);
        await hosts.AddAsync(leader, 1);
        HealthCheckResult health = await follower.CheckHealthAsync();
        release.Set();
        await reading;

        Assert.Equal(HealthStatus.Degraded, health.Status);
        Assert.Contains("lagging", health.Description, StringComparison.Ordinal);
        await Eventually.TrueAsync("the follower recovers", async () => (await follower.CheckHealthAsync()).Status == HealthStatus.Healthy);
    }
}
