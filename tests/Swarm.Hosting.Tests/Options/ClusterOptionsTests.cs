// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Raft.Storage;

namespace Swarm.Hosting.Tests;

/// <summary>Tests options that apply to one cluster, and a manager that continues alone.</summary>
public sealed class ClusterOptionsTests : IAsyncDisposable
{
    private readonly ManagerKit _kit = new();

    public ValueTask DisposeAsync() => _kit.DisposeAsync();

    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    [Fact]
    public Task Create_WithAnotherAddress_IsUsedAfterARestart_ButNotInTheNextCluster() =>
        _kit.RunAsync(async () =>
        {
            const string Other = "10.0.0.9:5000";
            ManagerPlace place = _kit.Place("a");
            SwarmNode node = await _kit.StartAsync(place, static o => o.Cluster.IsOptional = true);
            await node.CreateClusterAsync(
                static o =>
                {
                    o.Listen = Other;
                    o.Availability = NodeSpec.Types.Availability.Drain;
                },
                Cancellation
            );
            await HasAddressAsync(node, Other);
            Assert.Equal(
                NodeSpec.Types.Availability.Drain,
                (await node.Client.Nodes.GetAsync(node.NodeId, Cancellation)).Spec.Availability
            );
            await node.DisposeAsync();

            node = await _kit.StartAsync(place, static o => o.Cluster.IsOptional = true);

            await HasAddressAsync(node, Other);
            await node.LeaveAsync(force: true, Cancellation);
            await node.CreateClusterAsync(Cancellation);
            await HasAddressAsync(node, place.Address);
            Assert.Null(place.Identity.LoadAddresses());
        });

    [Fact]
    public Task Create_InvalidOption_IsRejected_AndTheNodeCanTryAgain() =>
        _kit.RunAsync(async () =>
        {
            SwarmNode node = await _kit.StartAsync(_kit.Place("a"), static o => o.Cluster.IsOptional = true);

            SwarmException error = await Assert.ThrowsAsync<SwarmException>(() =>
                node.CreateClusterAsync(static o => o.Listen = "nowhere", Cancellation)
            );

            Assert.Equal((SwarmErrorCode.InvalidArgument, SwarmNodeState.NoCluster), (error.Code, node.Status.State));
            await node.CreateClusterAsync(Cancellation);
        });

    /// <summary>All managers can have the same list. A machine that lost its state directory uses it.</summary>
    [Fact]
    public Task Join_ListWithTheOwnAddressAndAManagerThatIsOff_JoinsTheOther() =>
        _kit.RunAsync(async () =>
        {
            ManagerPlace placeA = _kit.Place("a");
            ManagerPlace placeB = _kit.Place("b");
            SwarmNode a = await _kit.StartAsync(placeA);
            string token = a.Manager!.Writer.Committed.All<Cluster>().Single().RootCa.JoinTokens.Manager;

            SwarmNode b = await _kit.StartAsync(placeB, o =>
            {
                o.Cluster.JoinAddress = $"{placeB.Address}, 10.0.0.99:4242, {placeA.Address}";
                o.Cluster.JoinToken = token;
            });

            Assert.Equal((a.ClusterId, NodeRole.Manager), (b.ClusterId, b.Role));
        });

    [Fact]
    public Task ForceNewCluster_OtherManagersLost_ContinuesWithTheStateAndANewAddress() =>
        _kit.RunAsync(async () =>
        {
            ManagerPlace[] places = [_kit.Place("a"), _kit.Place("b"), _kit.Place("c")];
            SwarmNode[] nodes = await _kit.StartAsync(places);
            SwarmNode kept = nodes[1];
            await kept.Client.Nodes.UpdateAsync(kept.NodeId, static s => s.Annotations.Labels["kept"] = "yes", Cancellation);
            await _kit.WaitUntilAsync("b has it", () =>
                kept.Manager!.Writer.Committed.Get<Node>(kept.NodeId)!.Spec.Annotations.Labels.ContainsKey("kept")
            );
            await nodes[0].DisposeAsync();
            await nodes[2].DisposeAsync();

            await kept.ForceNewClusterAsync(static o => o.Listen = "10.0.0.9:4242", Cancellation);

            await _kit.WaitUntilAsync("it leads alone", () => kept.Manager is { Writer.IsLeading: true, ManagerStatuses.Members.Count: 1 });
            await HasAddressAsync(kept, "10.0.0.9:4242");
            await _kit.WaitUntilAsync("the lost managers are workers", () =>
                kept.Manager!.Writer.Committed.All<Node>()
                    .All(n => n.Id == kept.NodeId || n is { Role: NodeRole.Worker, Spec.DesiredRole: NodeRole.Worker })
            );
            Assert.Equal("yes", kept.Manager!.Writer.Committed.Get<Node>(kept.NodeId)!.Spec.Annotations.Labels["kept"]);
            Assert.Equal(SwarmNodeState.Manager, kept.Status.State);
        });

    [Fact]
    public Task ForceNewCluster_NodeWithoutALog_IsRejected() =>
        _kit.RunAsync(async () =>
        {
            SwarmNode node = await _kit.StartAsync(_kit.Place("a"), static o => o.Cluster.IsOptional = true);

            SwarmException error = await Assert.ThrowsAsync<SwarmException>(() =>
                node.ForceNewClusterAsync(cancellationToken: Cancellation)
            );

            Assert.Equal((SwarmErrorCode.FailedPrecondition, SwarmNodeState.NoCluster), (error.Code, node.Status.State));
        });

    [Fact]
    public Task ForceNewCluster_NewAddressIsInUse_IsNotSavedForTheNextStart() =>
        _kit.RunAsync(async () =>
        {
            ManagerPlace place = _kit.Place("a");
            ManagerPlace other = _kit.Place("b");
            SwarmNode node = await _kit.StartAsync(place);
            await _kit.StartAsync(other);

            await Assert.ThrowsAsync<SwarmException>(() => node.ForceNewClusterAsync(o => o.Listen = other.Address, Cancellation));

            Assert.Equal(SwarmNodeState.Failed, node.Status.State);
            Assert.Null(place.Identity.LoadAddresses());
        });

    [Fact]
    public Task ForceNewCluster_NodeStopsMeanwhile_KeepsThePreviousAddress() =>
        _kit.RunAsync(async () =>
        {
            ManagerPlace place = _kit.Place("a");
            SwarmNode node = await _kit.StartAsync(place);
            Task stopped = Task.CompletedTask;

            // The node processes the stop directly after the start of this call.
            Task forced = node.ForceNewClusterAsync(
                o =>
                {
                    o.Listen = "10.0.0.9:4242";
                    stopped = node.StopAsync();
                },
                Cancellation
            );

            await Assert.ThrowsAnyAsync<OperationCanceledException>(() => forced);
            await stopped;
            Assert.Null(place.Identity.LoadAddresses());
        });

    [Fact]
    public Task ForceNewCluster_NodeStopsDuringTheNewStart_KeepsThePreviousAddress() =>
        _kit.RunAsync(async () =>
        {
            Func<Task>? stop = null;
            Task stopped = Task.CompletedTask;
            var place = new ManagerPlace("a", 1)
            {
                // The new start opens the log. The node processes the stop directly after that.
                LogOptions = directory =>
                {
                    stopped = stop?.Invoke() ?? stopped;
                    return RaftDiskOptions.Embedded(directory);
                },
            };
            SwarmNode node = await _kit.StartAsync(place);
            stop = () => node.StopAsync();

            Task forced = node.ForceNewClusterAsync(static o => o.Listen = "10.0.0.9:4242", Cancellation);

            await Assert.ThrowsAnyAsync<OperationCanceledException>(() => forced);
            await stopped;
            Assert.Null(place.Identity.LoadAddresses());
        });

    private Task HasAddressAsync(SwarmNode node, string address) =>
        _kit.WaitUntilAsync($"the address is {address}", () => ManagerKit.MemberOf(node, node)?.Addr == address, node);
}
