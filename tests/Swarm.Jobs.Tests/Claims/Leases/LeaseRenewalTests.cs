// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Swarm.Api.Ext;
using Swarm.Store;

namespace Swarm.Jobs.Tests;

/// <summary>Tests how managers respond when hosts create and renew leases.</summary>
public sealed class LeaseRenewalTests
{
    private readonly ReplicatedStores _group = new(1, 3);
    private int _clients;

    public LeaseRenewalTests() => _group.Elect();

    private ulong Leader => _group.Members.First(m => m.Value == _group.LeaderOrNone).Key;

    [Fact]
    public void Lease_IsRenewedThroughAnyManager_UntilItHasEnded()
    {
        Assert.True(Send(1, Create("x")).IsValid);
        _group.Loop.RunFor(TimeSpan.FromSeconds(5));
        Assert.True(Renew(2, "x"));
        _group.Loop.RunFor(TimeSpan.FromSeconds(5));
        Assert.True(Renew(3, "x"));

        _group.Loop.RunFor(TimeSpan.FromSeconds(7));

        Assert.False(Renew(1, "x"));
    }

    [Fact]
    public void NewLeader_WaitsACompleteDuration()
    {
        Send(1, Create("x"));
        _group.Loop.RunFor(TimeSpan.FromSeconds(5));
        _group.Crash(Leader);
        _group.Elect();
        _group.Loop.RunFor(TimeSpan.FromSeconds(4));

        Assert.True(Renew(Leader, "x"));
    }

    [Fact]
    public void LeaderWithoutQuorum_PromisesNothing()
    {
        ulong old = Leader;
        Send(old, Create("x"));
        foreach (ulong other in _group.Members.Keys.Where(id => id != old))
        {
            _group.Network.Cut($"host{old}", $"host{other}");
        }

        Assert.Throws<RpcException>(() => Renew(old, "x"));
    }

    [Fact]
    public void OneNode_CannotCreateLeasesWithoutEnd()
    {
        for (int i = 0; i < ClaimLimits.MaxLeasesPerNode; i++)
        {
            Send(Leader, Create($"x{i}"));
        }

        Assert.Equal(StatusCode.ResourceExhausted, Assert.Throws<RpcException>(() => Send(Leader, Create("y"))).StatusCode);
    }

    [Fact]
    public void OneNode_LeavesRoomForTheWorkOfOthers()
    {
        string rejection = "";
        for (int lease = 0; lease < 3; lease++)
        {
            string[] work = [.. Enumerable.Range(0, ClaimLimits.MaxOffers).Select(i => $"job/a{lease}-{i}")];
            rejection = Send(Leader, Create($"x{lease}", work)).Rejection;
        }

        StoreView state = _group.Members[Leader].Writer.Committed;
        Assert.Contains("no room", rejection, StringComparison.Ordinal);
        Assert.Equal(ClaimLimits.MaxWork / 2, ClaimRecords.GetAllWork(state).Count());
    }

    [Theory]
    [InlineData("", "job/a", "incompatible with the leader")]
    [InlineData("a/b", "job/a", "a lease ID")]
    [InlineData("x", "a", "the work name")]
    public void InvalidRequest_SaysWhatIsWrong(string id, string work, string words)
    {
        RpcException e = Assert.Throws<RpcException>(() => Send(1, Create(id, work)));

        Assert.Equal(StatusCode.InvalidArgument, e.StatusCode);
        Assert.Contains(words, e.Status.Detail, StringComparison.Ordinal);
    }

    private static RenewLeaseRequest Create(string id, params string[] work) =>
        new()
        {
            LeaseId = id,
            Create = new HostLease { DurationMs = 6000, Offers = { work.Select(static w => new WorkOffer { Work = w }) } },
        };

    private bool Renew(ulong manager, string id) => Send(manager, new RenewLeaseRequest { LeaseId = id }).IsValid;

    private RenewLeaseResponse Send(ulong manager, RenewLeaseRequest request)
    {
        var client = new Api.Ext.Claims.ClaimsClient(_group.Client($"client{_clients++}", manager));
        return _group.Get(async () => await client.RenewAsync(request, deadline: _group.Loop.Now.UtcDateTime.AddSeconds(10)));
    }
}
