// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace Swarm.Raft.Hosting.Tests;

/// <summary>Tests members that return with their old options and an empty or corrupt directory.</summary>
[Level(TestLevel.Long)]
public sealed class LostDirectoryTests
{
    [Theory]
    [InlineData("*.log", 200)]
    [InlineData("*.log", null)]
    [InlineData("member", 10)]
    [InlineData("member", null)]
    public async Task Member_WithACorruptFile_LosesNothing_AndVotesAgainWithoutACommand(string file, int? length)
    {
        await using CounterHosts hosts = await CounterHosts.StartAsync(1, 2, 3);
        await hosts.AddAsync(3, 0);
        await hosts.StopAsync(3);
        for (int i = 0; i < 10; i++)
        {
            await hosts.AddAsync(1, 1);
        }

        hosts.Kill(1);
        hosts.Kill(2);
        hosts.Shorten(2, file, length);
        await hosts.StartAsync(2, 1, 2, 3);
        await hosts.StartAsync(3, 1, 2, 3);
        Task<long> next = hosts.AddAsync(3, 1);
        await hosts.StartAsync(1, 1, 2, 3);

        Assert.Equal(11, await next);
        Assert.Single(hosts.Problems, static problem => problem.Contains("The old files are in", StringComparison.Ordinal));
        await Eventually.TrueAsync(() =>
            hosts[2].CheckHealth().Status == HealthStatus.Healthy && hosts[3].Members.ContainsKey(hosts[2].Id)
        );
        await Eventually.TrueAsync(() => hosts[3].Members.Count == 3);
        await hosts.AddAsync(2, 0);
        hosts.Kill(1);
        Assert.Equal(11, await hosts.ReadAsync(2));
    }

    [Fact]
    public async Task Member_WithAnEmptyDirectory_LosesNothing_AndReplacesItself()
    {
        await using CounterHosts hosts = await CounterHosts.StartAsync(1, 2, 3);
        await hosts.AddAsync(1, 1);

        // Only members 1 and 2 have these commands.
        await hosts.StopAsync(3);
        for (int i = 0; i < 10; i++)
        {
            await hosts.AddAsync(1, 1);
        }

        hosts.Kill(1);
        hosts.Kill(2);
        hosts.LoseDirectory(2);
        await hosts.StartAsync(2, 1, 2, 3);
        await hosts.StartAsync(3, 1, 2, 3);

        // Members 2 and 3 are a majority, but must wait for member 1.
        Task<long> next = hosts.AddAsync(3, 1);
        await hosts.StartAsync(1, 1, 2, 3);
        Assert.Equal(12, await next);

        // Member 2 has a new ID and can vote again, so member 1 is no longer needed.
        while (hosts[3].Members.ContainsKey(2) || !hosts[3].Members.ContainsKey(hosts[2].Id))
        {
            await hosts.AddAsync(3, 0);
        }

        ArgumentException error = await Assert.ThrowsAsync<ArgumentException>(() =>
            hosts[3].RemoveMemberAsync(2).WaitAsync(TestLimits.Hang)
        );
        Assert.Contains($"rejoined as member {hosts[2].Id}.", error.Message, StringComparison.Ordinal);

        hosts.Kill(1);
        Assert.Equal(13, await hosts.AddAsync(2, 1));
        Assert.Equal(13, await hosts.ReadAsync(3));

        // It keeps its new ID.
        ulong id = hosts[2].Id;
        await hosts.StartAsync(1, 1, 2, 3);
        await hosts.StopAsync(2);
        await hosts.StartAsync(2, 1, 2, 3);
        Assert.Equal(14, await hosts.AddAsync(2, 1));
        Assert.Equal(id, hosts[2].Id);
    }

    [Fact]
    public async Task Group_WithoutAMajorityOfItsDirectories_SaysHowToContinue()
    {
        await using CounterHosts hosts = await CounterHosts.StartAsync(1, 2, 3, 4);
        for (ulong id = 1; id <= 3; id++)
        {
            await hosts.AddAsync(id, 1);
        }

        for (ulong id = 1; id <= 4; id++)
        {
            hosts.Kill(id);
        }

        hosts.LoseDirectory(1);
        hosts.LoseDirectory(2);
        hosts.RequestTimeout = TimeSpan.FromMilliseconds(100);
        for (ulong id = 1; id <= 3; id++)
        {
            await hosts.StartAsync(id, 1, 2, 3, 4);
        }

        string[] messages = ["", "", "", ""];
        for (ulong id = 1; id <= 3; id++)
        {
            while (!messages[id].Contains("the directories of members 1, 2 were lost", StringComparison.Ordinal))
            {
                messages[id] = (await Assert.ThrowsAsync<RaftException>(() => hosts.AddAsync(id, 1))).Message;
            }
        }

        Assert.Single(messages[1..].Distinct());
        MessageAssert.Mentions(messages[1], "start members 4, which", "newer entries");
        MessageAssert.Mentions(messages[1], "start member 3", "ForceNewGroup = \"");
        hosts.RequestTimeout = TestLimits.Hang;
        for (ulong id = 1; id <= 3; id++)
        {
            hosts.Kill(id);
        }

        // The option only takes effect once, so it doesn't have to be removed before the next start.
        hosts.ForceNewGroup = messages[1].Split('"')[1];
        await hosts.StartAsync(3, 1, 2, 3, 4);
        Assert.Equal(4, await hosts.AddAsync(3, 1));
        await hosts.StartAsync(5);
        await hosts[3].AddMemberAsync(5, hosts.AddressOf(5)).WaitAsync(TestLimits.Hang);
        await hosts.StopAsync(3);
        await hosts.StartAsync(3, 1, 2, 3, 4);
        Assert.Equal([3UL, 5UL], hosts[5].Members.Keys);
        Assert.Equal(5, await hosts.AddAsync(3, 1));
    }

    [Fact]
    public async Task Member_WithACorruptLogTail_ReportsWhatItRemoved()
    {
        await using CounterHosts hosts = await CounterHosts.StartAsync(1);
        await hosts.AddAsync(1, 1);
        hosts.Kill(1);
        string log = hosts.CorruptLogTail(1);

        await hosts.StartAsync(1, 1);

        Assert.Equal(2, await hosts.AddAsync(1, 1));
        Assert.Single(hosts.Problems, p =>
            p.Contains($"{log}: the last 8 bytes were incomplete and have been truncated", StringComparison.Ordinal)
        );
    }

    [Fact]
    public async Task Members_WithDifferentHistories_RejectEachOther()
    {
        await using CounterHosts hosts = await CounterHosts.StartAsync(1, 2);
        await hosts.AddAsync(1, 1);
        hosts.Kill(1);
        hosts.Kill(2);
        hosts.LoseDirectory(1);

        // With the wrong member list, member 1 bootstraps its own group.
        await hosts.StartAsync(1, 1);
        await hosts.AddAsync(1, 7);
        await hosts.StartAsync(2, 1, 2);
        await Eventually.TrueAsync(() =>
            hosts.Problems.Any(static p => p.Contains("have different histories of the group 'counter'", StringComparison.Ordinal))
        );

        Assert.Equal(7, await hosts.ReadAsync(1));
        Assert.Equal(0UL, hosts[2].Leader);
    }
}
