// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft.Hosting.Tests;

/// <summary>Tests groups of several hosts, with real sockets on loopback and real directories.</summary>
[Level(TestLevel.Long)]
public sealed class RaftGroupTests
{
    [Fact]
    [Level(TestLevel.Smoke)]
    public async Task Group_OfThree_AcceptsCommandsOnEachMember_AndSurvivesItsLeaderAndARestart()
    {
        await using CounterHosts hosts = await CounterHosts.StartAsync(1, 2, 3);
        for (ulong id = 1; id <= 3; id++)
        {
            // When the call returns, this member's state already includes the command.
            long sum = await hosts.AddAsync(id, 1);
            Assert.Equal(((long)id, (long)id), (sum, ((Counter)hosts[id].StateMachine).Value));
        }

        ulong killed = await hosts.GetLeaderAsync(by: 1);
        hosts.Kill(killed);
        foreach (ulong id in hosts.Running)
        {
            await hosts.AddAsync(id, 10);
        }

        Assert.NotEqual(killed, await hosts.GetLeaderAsync(by: hosts.Running.First()));
        await hosts.StartAsync(killed, 1, 2, 3);
        Assert.Equal(23, await hosts.ReadAsync(killed));

        // All members restart from their disks.
        for (ulong id = 1; id <= 3; id++)
        {
            await hosts.StopAsync(id);
        }

        for (ulong id = 1; id <= 3; id++)
        {
            await hosts.StartAsync(id, 1, 2, 3);
        }

        Assert.Equal(24, await hosts.AddAsync(2, 1));
    }

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public async Task Group_StartsAndRestartsEachMember_LogsNoWarning(int size)
    {
        ulong[] members = [.. Enumerable.Range(1, size).Select(static id => (ulong)id)];
        await using CounterHosts hosts = await CounterHosts.StartAsync(members);
        foreach (ulong id in members)
        {
            await hosts.AddAsync(id, 1);
        }

        foreach (ulong id in members)
        {
            await hosts.StopAsync(id);
            await hosts.StartAsync(id, members);
            await hosts.AddAsync(id, 1);
        }

        Assert.Empty(hosts.Problems);
    }

    [Fact]
    public async Task Leader_ThatStops_KnowsNoLeader_AndTheOthersContinue()
    {
        await using CounterHosts hosts = await CounterHosts.StartAsync(1, 2, 3);
        ulong old = await hosts.GetLeaderAsync(by: 1);
        RaftGroup group = hosts[old];

        await group.StopAsync();

        Assert.Equal((0UL, false), (group.Leader, group.IsLeader));
        Assert.Equal(1, await hosts.AddAsync((old % 3) + 1, 1));
    }

    [Fact]
    public async Task Member_ThatWasSlow_GetsASnapshot()
    {
        await using CounterHosts hosts = await CounterHosts.StartAsync(1, 2, 3);
        await hosts.AddAsync(1, 1);
        await hosts.StopAsync(3);
        for (int i = 0; i < 60; i++)
        {
            await hosts.AddAsync(1, 1);
        }

        await hosts.StartAsync(3, 1, 2, 3);

        Assert.Equal(61, await hosts.ReadAsync(3));
        Assert.Equal(1, await hosts[3].ReadAsync((Counter counter) => Math.Sign(counter.Restored)).WaitAsync(TestLimits.Hang));
    }

    [Fact]
    public async Task Members_AreAddedAndRemoved_AlsoTheLeader()
    {
        await using CounterHosts hosts = await CounterHosts.StartAsync(1);
        await hosts.AddAsync(1, 5);

        // Order doesn't matter: the first new member starts before it is added, and the second starts afterward.
        await hosts.StartAsync(2);
        await hosts[1].AddMemberAsync(2, hosts.AddressOf(2)).WaitAsync(TestLimits.Hang);
        Task adding = hosts[2].AddMemberAsync(3, hosts.AddressOf(3));
        await hosts.AddAsync(2, 5);
        Assert.False(adding.IsCompleted);
        await hosts.StartAsync(3);
        await adding.WaitAsync(TestLimits.Hang);
        Assert.Equal(10, await hosts.ReadAsync(3));

        ulong removed = await hosts.GetLeaderAsync(by: 3);
        await hosts[removed].RemoveMemberAsync(removed).WaitAsync(TestLimits.Hang);
        await hosts.StopAsync(removed);
        ulong[] left = [.. hosts.Running.Order()];
        Assert.Equal(11, await hosts.AddAsync(left[0], 1));
        Assert.Equal(11, await hosts.ReadAsync(left[1]));
        Assert.Equal(left.Select(id => KeyValuePair.Create(id, hosts.AddressOf(id))), hosts[left[1]].Members);

        // Removal is idempotent, and the ID can never be reused.
        await hosts[left[0]].RemoveMemberAsync(removed).WaitAsync(TestLimits.Hang);
        ArgumentException error = await Assert.ThrowsAsync<ArgumentException>(() =>
            hosts[left[0]].AddMemberAsync(removed, "127.0.0.1:1").WaitAsync(TestLimits.Hang)
        );
        Assert.Contains("cannot be reused", error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Member_RemovedWhileItIsAdded_DoesNotReturn()
    {
        await using CounterHosts hosts = await CounterHosts.StartAsync(1);
        await hosts.AddAsync(1, 1);
        await hosts.StartAsync(2);

        // The new member crashes before it becomes a voter.
        var killed = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        ((Counter)hosts[1].StateMachine).OnNextChange = () =>
        {
            hosts.Kill(2);
            killed.SetResult();
        };
        Task adding = hosts[1].AddMemberAsync(2, hosts.AddressOf(2));
        await killed.Task.WaitAsync(TestLimits.Hang);
        await hosts[1].RemoveMemberAsync(2).WaitAsync(TestLimits.Hang);

        RaftException error = await Assert.ThrowsAsync<RaftException>(() => adding.WaitAsync(TestLimits.Hang));
        Assert.Equal(RaftErrorCode.InvalidChange, error.Code);
        Assert.Contains("Member 2 was removed", error.Message, StringComparison.Ordinal);
        Assert.Equal([1UL], hosts[1].Members.Keys);
    }

    [Fact]
    public async Task Member_IsNotRemoved_IfTheOthersAreNoMajority()
    {
        await using CounterHosts hosts = await CounterHosts.StartAsync(1, 2, 3);
        await hosts.AddAsync(2, 1);
        await hosts.StopAsync(1);
        hosts.Kill(3);

        // The leader needs an election timeout to find out that member 3 is gone.
        hosts.RequestTimeout = TimeSpan.FromSeconds(3);
        await hosts.StartAsync(1, 1, 2, 3);

        RaftException error;
        do
        {
            // At first, there may be no leader.
            error = await Assert.ThrowsAsync<RaftException>(() => hosts[1].RemoveMemberAsync(2).WaitAsync(TestLimits.Hang));
        } while (error.Code != RaftErrorCode.ChangeNotAllowed);

        Assert.Equal(2, await hosts.AddAsync(2, 1));
    }

    [Fact]
    public async Task Member_WithANewAddress_IsFoundByTheOthers()
    {
        await using CounterHosts hosts = await CounterHosts.StartAsync(1, 2);
        await hosts.AddAsync(1, 1);
        await hosts.StopAsync(2);
        hosts.Move(2);
        await hosts.StartAsync(2, 1, 2);

        Assert.Equal(2, await hosts.AddAsync(2, 1));
        while (hosts[1].Members[2] != hosts.AddressOf(2))
        {
            await hosts.AddAsync(1, 1);
        }
    }
}
