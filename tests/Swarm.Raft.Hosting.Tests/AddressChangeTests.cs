// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace Swarm.Raft.Hosting.Tests;

/// <summary>Tests members that restart at different addresses.</summary>
public sealed class AddressChangeTests
{
    private const ulong Replacement = 1UL << 51;
    private static readonly ulong[] All = [1, 2, 3];

    [Theory]
    [Level(TestLevel.Long)]
    [InlineData("new addresses")]
    [InlineData("swapped addresses")]
    [InlineData("one complete list")]
    [InlineData("replaced ids")]
    public async Task Group_AllAddressesChange_RecoversAndStoresThem(string scenario)
    {
        await using CounterHosts hosts = await CounterHosts.StartAsync(All);
        await AddOnEveryMemberAsync(hosts);
        if (scenario == "replaced ids")
        {
            await ReplaceAsync(hosts, 2);
            await ReplaceAsync(hosts, 3);
        }

        Array.ForEach(All, hosts.Kill);
        if (scenario == "swapped addresses")
        {
            hosts.Swap(1, 2);
            hosts.Swap(2, 3);
        }
        else
        {
            Array.ForEach(All, hosts.Move);
        }

        foreach (ulong id in All)
        {
            await hosts.StartAsync(id, scenario == "one complete list" && id != 1 ? [] : All);
        }

        await AddOnEveryMemberAsync(hosts);
        Assert.Equal(6, await hosts.ReadAsync(1));
        await Eventually.TrueAsync(() => All.All(id => hosts[1].Members[hosts[id].Id] == hosts.AddressOf(id)));
    }

    [Fact]
    [Level(TestLevel.Long)]
    public async Task Member_WithAStaleList_UsesTheAddressesInItsLog()
    {
        await using CounterHosts hosts = await CounterHosts.StartAsync(All);
        await AddOnEveryMemberAsync(hosts);
        hosts.Kill(3);

        // Members 1 and 2 stay where they are, so the list that member 3 gets is wrong about both.
        Array.ForEach(All, hosts.Move);
        await hosts.StartAsync(3, All);

        Assert.Equal(3, await hosts.ReadAsync(3));
    }

    [Fact]
    [Level(TestLevel.Long)]
    public async Task Member_WhoseNameDoesNotExist_StartsAndExplainsWhyItWaits()
    {
        await using var hosts = new CounterHosts { RequestTimeout = TimeSpan.FromSeconds(6) };
        hosts.MoveTo(1, "member.invalid:7001");
        await hosts.StartAsync(1, 1);

        // An existing group couldn't reach this member, so it must not conclude that it's alone.
        RaftException error = await Assert.ThrowsAsync<RaftException>(() => hosts.AddAsync(1, 1));

        Assert.Contains("member.invalid:7001 does not resolve", error.Message, StringComparison.Ordinal);
        Assert.Equal(HealthStatus.Degraded, hosts[1].CheckHealth().Status);
    }

    [Theory]
    [InlineData(2UL, 3UL, "c:1", 2UL)] // Lost its directory, and took over the third member's address.
    [InlineData(2UL, Replacement + 1, "c:1", 2UL)]
    [InlineData(Replacement, 3UL, "c:1", 0UL)] // Already a voter when it took over the address.
    [InlineData(Replacement, Replacement + 1, "c:1", 0UL)]
    [InlineData(Replacement + 1, 3UL, "b:1", Replacement + 1)] // Lost its directory for the second time.
    public void Replacement_RemovesOnlyItsPredecessor(ulong second, ulong third, string address, ulong expected)
    {
        var addresses = new Dictionary<ulong, string>
        {
            [1] = "a:1",
            [second] = "b:1",
            [third] = "c:1",
        };

        ulong[] lost = MemberBootstrap.FindPredecessors(
            new ReplaceRequest(Replacement, 2, address),
            addresses,
            new ConfState(addresses.Keys)
        );

        Assert.Equal(expected, lost.SingleOrDefault());
    }

    [Fact]
    public void Voter_WhoseAddressWentToAnotherMember_IsNotReportedLost() =>
        Assert.Empty(MemberReport.FindLostQuorum(new Dictionary<string, MemberReport> { ["b:1"] = CreateSurvivor() }));

    [Fact]
    public void Voter_WithAnEmptyDirectoryAtANewAddress_IsReportedLost()
    {
        var reports = new Dictionary<string, MemberReport> { ["a:2"] = CreateSurvivor(), ["b:2"] = new(2, new DirectoryRecord(20)) };

        Assert.Equal(2UL, Assert.Single(MemberReport.FindLostQuorum(reports)));
    }

    private static MemberReport CreateSurvivor() =>
        new(1, new DirectoryRecord(10) { Id = 1 }) { Members = [new(1, true, "a:1"), new(2, true, "b:1")] };

    private static async Task AddOnEveryMemberAsync(CounterHosts hosts)
    {
        foreach (ulong id in All)
        {
            await hosts.AddAsync(id, 1);
        }
    }

    private static async Task ReplaceAsync(CounterHosts hosts, ulong id)
    {
        await hosts.StopAsync(id);
        hosts.LoseDirectory(id);
        await hosts.StartAsync(id, All);
        await Eventually.TrueAsync(() => All.All(m => hosts[m].Members.ContainsKey(hosts[id].Id) && !hosts[m].Members.ContainsKey(id)));
    }
}
