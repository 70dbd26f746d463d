// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;

namespace Swarm.Hosting.Tests;

/// <summary>Tests managers that start again with another address.</summary>
public sealed class ManagerAddressTests : IAsyncDisposable
{
    private readonly ManagerKit _kit = new();

    public ValueTask DisposeAsync() => _kit.DisposeAsync();

    [Fact]
    public Task StartedUnderAnotherAddress_TellsTheOthers_AndTheyTellTheWorkers() =>
        _kit.RunAsync(async () =>
        {
            ManagerPlace[] places = [_kit.Place("a"), _kit.Place("b"), _kit.Place("c")];
            SwarmNode[] nodes = await _kit.StartAsync(places);
            ManagerPlace placeW = _kit.Place("w");
            SwarmNode worker = await _kit.JoinAsync(placeW, nodes[0], places[0], NodeRole.Worker);
            await nodes[1].DisposeAsync();
            places[1].Address = "10.0.0.22:4242";

            SwarmNode moved = await _kit.StartAsync(places[1]);

            await _kit.WaitUntilAsync("the others know", () =>
                new[] { nodes[0], moved, nodes[2] }.All(n => ManagerKit.MemberOf(moved, n)?.Addr == places[1].Address)
            );
            await _kit.WaitUntilAsync("the worker knows", () => placeW.Identity.LoadManagers().Contains(places[1].Address));
            Assert.Equal(NodeRole.Worker, worker.Role);
            Assert.Equal(3, nodes[0].Manager!.ManagerStatuses.Members.Count);
        });

    [Fact]
    public Task Off_WhileTheLeaderGotANewAddress_FindsTheLeader() =>
        _kit.RunAsync(async () =>
        {
            ManagerPlace[] places = [_kit.Place("a"), _kit.Place("b"), _kit.Place("c")];
            SwarmNode[] nodes = await _kit.StartAsync(places);
            await nodes[2].DisposeAsync();
            await nodes[1].DisposeAsync();
            places[1].Address = "10.0.0.22:4242";
            SwarmNode moved = await _kit.StartAsync(places[1]);
            await _kit.WaitUntilAsync("the first manager knows the new address", () =>
                ManagerKit.MemberOf(moved, nodes[0])?.Addr == places[1].Address
            );
            await _kit.WaitUntilAsync("the moved manager leads", () =>
            {
                _ = nodes[0].Manager!.Writer.IsLeading ? nodes[0].Manager!.Membership.TransferLeadershipAsync() : null;
                return moved.Manager!.Writer.IsLeading;
            });

            // The leader can reach this manager. But this manager knows only the old address of the leader, so the leader receives no responses.
            SwarmNode again = await _kit.StartAsync(places[2]);

            await _kit.WaitUntilAsync(
                "it knows the new address",
                () => ManagerKit.MemberOf(moved, again)?.Addr == places[1].Address,
                nodes[0],
                moved,
                again
            );
        });

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public Task AllStartedUnderOtherAddresses_EachWithTheAddressOfOneOther_FindEachOther(bool usesDiscovery) =>
        _kit.RunAsync(async () =>
        {
            ManagerPlace[] places = [_kit.Place("a"), _kit.Place("b"), _kit.Place("c")];
            SwarmNode[] nodes = await _kit.StartAsync(places);
            string token = nodes[0].Manager!.Writer.Committed.All<Cluster>().Single().RootCa.JoinTokens.Manager;
            foreach (SwarmNode node in nodes)
            {
                await node.DisposeAsync();
            }

            Array.ForEach(places, static place => place.Address = place.Address.Replace("10.0.0.", "10.0.1.", StringComparison.Ordinal));
            nodes = await Task.WhenAll(
                places.Select(
                    (place, i) =>
                    {
                        string next = places[(i + 1) % places.Length].Address;
                        place.Discovery = usesDiscovery ? new StaticManagerDiscovery(next) : null;
                        return _kit.StartAsync(place, o =>
                            (o.Cluster.JoinAddress, o.Cluster.JoinToken) = usesDiscovery ? ("", "") : (next, token)
                        );
                    }
                )
            );

            await _kit.WaitUntilAsync(
                "the managers have a leader, and all know the new addresses",
                () =>
                    nodes.All(at =>
                        at.Status.HasLeader && nodes.Zip(places).All(m => ManagerKit.MemberOf(m.First, at)?.Addr == m.Second.Address)
                    ),
                nodes
            );
            await nodes[0]
                .Client.Nodes.UpdateAsync(
                    nodes[0].NodeId,
                    s => s.Annotations.Labels["well"] = "yes",
                    TestContext.Current.CancellationToken
                );
        });

    [Fact]
    public Task OnlyManager_StartedUnderAnotherAddress_IsKnownUnderIt() =>
        _kit.RunAsync(async () =>
        {
            ManagerPlace place = _kit.Place("a");
            SwarmNode before = await _kit.StartAsync(place);
            await before.DisposeAsync();
            place.Address = "10.0.0.11:4242";

            SwarmNode moved = await _kit.StartAsync(place);

            await _kit.WaitUntilAsync("it says so itself", () => ManagerKit.MemberOf(moved, moved)?.Addr == place.Address);
        });
}
