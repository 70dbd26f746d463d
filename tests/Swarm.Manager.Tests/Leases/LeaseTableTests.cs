// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Ext;
using Swarm.Manager.Internal;

namespace Swarm.Manager.Tests.Leases;

/// <summary>Tests when a lease gets another holder.</summary>
public sealed class LeaseTableTests
{
    private static readonly DateTimeOffset Begin = new(2026, 1, 1, 0, 0, 0, TimeSpan.Zero);
    private static readonly LeaseHolder First = new("node1", "program1");
    private static readonly LeaseHolder Second = new("node2", "program2");

    [Fact]
    public void Lease_IsFreeAgain_OneDurationAfterTheLastRenewal()
    {
        LeaseTable table = Granted();
        DateTimeOffset renewed = Begin + TimeSpan.FromSeconds(14);

        Assert.Equal(5, table.Renew("a", First, renewed));
        Assert.False(table.TryReserve("a", renewed + LeaseRules.Duration - TimeSpan.FromTicks(1)));
        Assert.True(table.TryReserve("a", renewed + LeaseRules.Duration));
    }

    [Fact]
    public void Lease_ThatHasEnded_IsNotRenewed()
    {
        LeaseTable table = Granted();

        Assert.Null(table.Renew("a", First, Begin + LeaseRules.Duration));
    }

    [Fact]
    public void Renewal_OfAnotherProgramOnTheSameNode_IsRejected()
    {
        LeaseTable table = Granted();

        Assert.Null(table.Renew("a", First with { HostId = "program3" }, Begin));
        Assert.False(table.Release("a", Second, 5, Begin));
    }

    [Fact]
    public void Reservation_PreventsASecondGrant_UntilItIsCancelled()
    {
        var table = new LeaseTable([], Begin);

        Assert.True(table.TryReserve("a", Begin));
        Assert.False(table.TryReserve("A", Begin));
        table.CancelReservation("a");
        Assert.True(table.TryReserve("a", Begin));
    }

    [Fact]
    public void Release_OfTheCurrentTerm_MakesTheLeaseFree()
    {
        LeaseTable table = Granted();

        Assert.False(table.Release("a", First, 4, Begin));
        Assert.False(table.TryReserve("a", Begin));
        Assert.True(table.Release("a", First, 5, Begin));
        Assert.True(table.TryReserve("a", Begin));
    }

    [Fact]
    public void NewLeader_WaitsOneDuration_OnlyForLeasesWithAHolder()
    {
        var table = new LeaseTable(
            [
                KeyValuePair.Create(
                    "held",
                    new Lease
                    {
                        NodeId = "node1",
                        HolderId = "program1",
                        Term = 5,
                    }
                ),
                KeyValuePair.Create("released", new Lease { Term = 3 }),
            ],
            Begin
        );

        Assert.True(table.TryReserve("released", Begin));
        Assert.False(table.TryReserve("held", Begin + LeaseRules.Duration - TimeSpan.FromTicks(1)));
        Assert.Equal(5, table.Renew("held", First, Begin + TimeSpan.FromSeconds(1)));
    }

    // Holders and leaders of earlier versions store no duration.
    [Theory]
    [InlineData(6000u, 6)]
    [InlineData(0u, 15)]
    public void Lease_LastsAsLongAsItsHolderAssumes_AlsoForANewLeader(uint durationMs, int seconds)
    {
        var first = new LeaseTable([], Begin);
        first.Grant("a", First, 5, Begin, durationMs);
        var stored = new Lease
        {
            NodeId = "node1",
            HolderId = "program1",
            Term = 5,
            DurationMs = durationMs,
        };

        Assert.All([first, new LeaseTable([KeyValuePair.Create("a", stored)], Begin)], table =>
        {
            Assert.Equal(TimeSpan.FromSeconds(seconds), table.GetTimeLeft("a", Second, Begin));
            Assert.Equal(5, table.Renew("a", First, Begin.AddSeconds(1)));
            Assert.False(table.TryReserve("a", Begin.AddSeconds(1 + seconds).AddTicks(-1)));
            Assert.True(table.TryReserve("a", Begin.AddSeconds(1 + seconds)));
        });
    }

    private static LeaseTable Granted()
    {
        var table = new LeaseTable([], Begin);
        Assert.True(table.TryReserve("a", Begin));
        table.Grant("a", First, 5, Begin);
        return table;
    }
}
