// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Swarm.Api.Ext;
using Swarm.Manager.Internal;
using Swarm.Manager.Tests.Consensus;

namespace Swarm.Manager.Tests.Leases;

/// <summary>Tests the responses of managers to nodes that request leases.</summary>
public sealed class LeaseServiceTests
{
    private readonly ReplicatedStores _group = new(1, 3);
    private int _clients;

    [Fact]
    public void Renew_ThroughAnyManager_OneHolder_WithAGrowingTerm()
    {
        _group.Elect();
        long first = Assert.Single(Renew(1, "x", ["a"]).Leases).Term;

        Assert.Empty(Renew(2, "y", ["a"]).Leases);
        Assert.Equal(first, Assert.Single(Renew(3, "x", ["a"]).Leases).Term);
        _group.Loop.RunFor(LeaseRules.Duration);
        Assert.True(Assert.Single(Renew(2, "y", ["a"]).Leases).Term > first);
    }

    [Fact]
    public void Renew_WritesOnlyNewHolders()
    {
        ReplicatedStores.Member leader = _group.Elect();
        Renew(1, "x", ["a", "b"]);
        ulong index = leader.Writer.Committed.Index;

        for (int i = 0; i < 20; i++)
        {
            Assert.Equal(2, Renew(1, "x", ["a", "b"]).Leases.Count);
        }

        Assert.Equal(index, leader.Writer.Committed.Index);
    }

    [Fact]
    public void NewLeader_KnowsTheHolder()
    {
        ReplicatedStores.Member old = _group.Elect();
        long term = Assert.Single(Renew(1, "x", ["a"]).Leases).Term;
        _group.Crash(_group.Members.First(m => m.Value == old).Key);
        _group.Elect();
        ulong next = _group.Members.First(m => m.Value == _group.LeaderOrNone).Key;

        Assert.Empty(Renew(next, "y", ["a"]).Leases);
        Assert.Equal(term, Assert.Single(Renew(next, "x", ["a"]).Leases).Term);
    }

    [Fact]
    public void Released_OtherHolderGetsItAtOnce_AlsoFromANewLeader()
    {
        ReplicatedStores.Member old = _group.Elect();
        HeldLease lease = Assert.Single(Renew(1, "x", ["a"]).Leases);
        Renew(1, "x", [], lease);
        _group.Crash(_group.Members.First(m => m.Value == old).Key);
        _group.Elect();
        ulong next = _group.Members.First(m => m.Value == _group.LeaderOrNone).Key;

        Assert.Single(Renew(next, "y", ["a"]).Leases);
    }

    [Fact]
    public void Released_InALateRequest_DoesNotEndTheNextTermOfTheSameHolder()
    {
        _group.Elect();
        HeldLease first = Assert.Single(Renew(1, "x", ["a"]).Leases);
        Assert.Single(Renew(1, "x", ["a"], first).Leases);

        // A slow manager forwards an earlier attempt of the same request.
        Renew(2, "x", [], first);

        Assert.Empty(Renew(3, "y", ["a"]).Leases);
    }

    [Fact]
    public void ClusterHasTheMaximumNumberOfLeases_OnlyTheNewLeaseIsRejected()
    {
        ReplicatedStores.Member leader = _group.Elect();
        Task full = leader.Work.RunAsync(() => leader.Writer.SubmitAsync("fill", static tx =>
            {
                for (int i = 0; i < LeaseRules.MaxLeases; i++)
                {
                    LeaseObjects.Grant(tx, $"known{i}", new LeaseHolder("", ""));
                }
            }));
        _group.Until(() => full.IsCompletedSuccessfully);

        RenewResponse response = Renew(1, "x", ["known1", "new", "known2"]);

        Assert.Equal(["known1", "known2"], response.Leases.Select(static lease => lease.Name));
        Assert.Equal(LeaseObjects.TooMany, response.Rejection);
    }

    [Fact]
    public async Task OneNode_CannotTakeAllLeases()
    {
        ReplicatedStores.Member leader = _group.Elect();
        Task<(int Taken, long? Other)> work = leader.Work.RunAsync(() =>
            leader.Writer.SubmitAsync<(int Taken, long? Other)>("take", static tx =>
            {
                int taken = 0;
                for (int i = 0; i < LeaseRules.MaxLeases; i++)
                {
                    var holder = new LeaseHolder("hostile", "program");
                    taken += LeaseObjects.Grant(tx, $"taken{i}", holder) is null ? 0 : 1;
                    LeaseObjects.Release(tx, $"taken{i}", holder);
                }

                long? other = LeaseObjects.Grant(tx, "new", new LeaseHolder("other", "program"));
                return _ => (taken, other);
            })
        );
        _group.Until(() => work.IsCompletedSuccessfully);

        (int count, long? term) = await work;
        Assert.Equal(LeaseRules.MaxLeases / 2, count);
        Assert.NotNull(term);
    }

    [Fact]
    public void LeaderWithoutMajority_PromisesNothing()
    {
        ReplicatedStores.Member old = _group.Elect();
        ulong oldId = _group.Members.First(m => m.Value == old).Key;
        Renew(oldId, "x", ["a"]);
        foreach (ulong other in _group.Members.Keys.Where(id => id != oldId))
        {
            _group.Network.Cut($"host{oldId}", $"host{other}");
        }

        Assert.True(old.Writer.IsLeading);
        Assert.Throws<RpcException>(() => Renew(oldId, "x", ["a"]));
    }

    [Theory]
    [InlineData("", "a", "the id of the holder")]
    [InlineData("x", "", "the name of a lease")]
    public void Renew_InvalidRequest_SaysWhatIsWrong(string holder, string name, string words)
    {
        _group.Elect();

        RpcException e = Assert.Throws<RpcException>(() => Renew(1, holder, [name]));

        Assert.Equal(StatusCode.InvalidArgument, e.StatusCode);
        Assert.Contains(words, e.Status.Detail, StringComparison.Ordinal);
    }

    private RenewResponse Renew(ulong manager, string holder, string[] names, params HeldLease[] released)
    {
        var client = new Api.Ext.Leases.LeasesClient(_group.Client($"client{_clients++}", manager));
        var request = new RenewRequest
        {
            HolderId = holder,
            Names = { names },
            Released = { released },
        };
        return _group.Get(async () => await client.RenewAsync(request, deadline: _group.Loop.Now.UtcDateTime.AddSeconds(10)));
    }
}
