// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;

namespace Swarm.Hosting.Tests;

/// <summary>Tests per-cluster options, and a manager that carries on alone.</summary>
public sealed class ClusterOptionsTests : IDisposable
{
    private readonly NodeWorld _world = new();

    public void Dispose() => _world.Dispose();

    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    [Fact]
    public void Create_WithAnotherAddress_IsUsedAfterARestart_ButNotInTheNextCluster() =>
        _world.Run(async () =>
        {
            const string Other = "10.0.0.9:5000";
            SimulatedMachine machine = _world.AddMachine("a");
            SwarmNode node = await _world.StartAsync(machine, static o => o.Cluster.IsOptional = true);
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

            node = await _world.StartAsync(machine, static o => o.Cluster.IsOptional = true);

            await HasAddressAsync(node, Other);
            await node.LeaveAsync(force: true, Cancellation);
            await node.CreateClusterAsync(Cancellation);
            await HasAddressAsync(node, machine.Endpoint);
            Assert.Null(machine.Directory.Identity.LoadAddresses());
        });

    [Fact]
    public void Create_InvalidOption_IsRejected_AndTheNodeCanTryAgain() =>
        _world.Run(async () =>
        {
            SwarmNode node = await _world.StartAsync(_world.AddMachine("a"), static o => o.Cluster.IsOptional = true);

            SwarmException error = await Assert.ThrowsAsync<SwarmException>(() =>
                node.CreateClusterAsync(static o => o.Listen = "nowhere", Cancellation)
            );

            Assert.Equal((SwarmErrorCode.InvalidArgument, SwarmNodeState.NoCluster), (error.Code, node.Status.State));
            await node.CreateClusterAsync(Cancellation);
        });

    /// <summary>All managers may share the same list, which a machine uses after losing its state directory.</summary>
    [Fact]
    public void Join_ListWithTheOwnAddressAndAManagerThatIsOff_JoinsTheOther() =>
        _world.Run(async () =>
        {
            SimulatedMachine machineA = _world.AddMachine("a");
            SimulatedMachine machineB = _world.AddMachine("b");
            SwarmNode a = await _world.StartAsync(machineA);
            string token = a.Manager!.Writer.Committed.All<Cluster>().Single().RootCa.JoinTokens.Manager;

            SwarmNode b = await _world.StartAsync(machineB, o =>
            {
                o.Cluster.JoinAddress = $"{machineB.Endpoint}, 10.0.0.99:4242, {machineA.Endpoint}";
                o.Cluster.JoinToken = token;
            });

            Assert.Equal((a.ClusterId, NodeRole.Manager), (b.ClusterId, b.Role));
        });

    [Fact]
    public void ForceNewCluster_OtherManagersLost_ContinuesWithTheStateAndANewAddress() =>
        _world.Run(async () =>
        {
            SimulatedMachine[] machines = [_world.AddMachine("a"), _world.AddMachine("b"), _world.AddMachine("c")];
            SwarmNode[] nodes = await _world.StartAsync(machines);
            SwarmNode kept = nodes[1];
            await kept.Client.Nodes.UpdateAsync(kept.NodeId, static s => s.Annotations.Labels["kept"] = "yes", Cancellation);
            await _world.WaitUntilAsync("b has it", () =>
                kept.Manager!.Writer.Committed.Get<Node>(kept.NodeId)!.Spec.Annotations.Labels.ContainsKey("kept")
            );
            await nodes[0].DisposeAsync();
            await nodes[2].DisposeAsync();

            await kept.ForceNewClusterAsync(static o => o.Listen = "10.0.0.9:4242", Cancellation);

            await _world.WaitUntilAsync("it leads alone", () =>
                kept.Manager is { Writer.IsLeading: true, ManagerStatuses.Members.Count: 1 }
            );
            await HasAddressAsync(kept, "10.0.0.9:4242");
            await _world.WaitUntilAsync("the lost managers are workers", () =>
                kept.Manager!.Writer.Committed.All<Node>()
                    .All(n => n.Id == kept.NodeId || n is { Role: NodeRole.Worker, Spec.DesiredRole: NodeRole.Worker })
            );
            Assert.Equal("yes", kept.Manager!.Writer.Committed.Get<Node>(kept.NodeId)!.Spec.Annotations.Labels["kept"]);
            Assert.Equal(SwarmNodeState.Manager, kept.Status.State);
        });

    [Fact]
    public void ForceNewCluster_NodeWithoutALog_IsRejected() =>
        _world.Run(async () =>
        {
            SwarmNode node = await _world.StartAsync(_world.AddMachine("a"), static o => o.Cluster.IsOptional = true);

            SwarmException error = await Assert.ThrowsAsync<SwarmException>(() =>
                node.ForceNewClusterAsync(cancellationToken: Cancellation)
            );

            Assert.Equal((SwarmErrorCode.FailedPrecondition, SwarmNodeState.NoCluster), (error.Code, node.Status.State));
        });

    [Fact]
    public void ForceNewCluster_NewAddressIsInUse_IsNotSavedForTheNextStart() =>
        _world.Run(async () =>
        {
            SimulatedMachine machine = _world.AddMachine("a");
            SimulatedMachine other = _world.AddMachine("b");
            SwarmNode node = await _world.StartAsync(machine);
            await _world.StartAsync(other);

            await Assert.ThrowsAsync<SwarmException>(() => node.ForceNewClusterAsync(o => o.Listen = other.Endpoint, Cancellation));

            Assert.Equal(SwarmNodeState.Failed, node.Status.State);
            Assert.Null(machine.Directory.Identity.LoadAddresses());
        });

    [Fact]
    public void ForceNewCluster_NodeStopsMeanwhile_KeepsThePreviousAddress() =>
        _world.Run(async () =>
        {
            SimulatedMachine machine = _world.AddMachine("a");
            SwarmNode node = await _world.StartAsync(machine);
            Task stopped = Task.CompletedTask;

            // The node processes the stop request right after this call begins.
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
            Assert.Null(machine.Directory.Identity.LoadAddresses());
        });

    [Fact]
    public void ForceNewCluster_NodeStopsDuringTheNewStart_KeepsThePreviousAddress() =>
        _world.Run(async () =>
        {
            Func<Task>? stop = null;
            Task stopped = Task.CompletedTask;
            SimulatedMachine machine = _world.AddMachine("a");

            // The restart opens the log, and the node processes the stop request right after that.
            machine.Directory = machine.Directory with { OnOpenLog = () => stopped = stop?.Invoke() ?? stopped };
            SwarmNode node = await _world.StartAsync(machine);
            stop = () => node.StopAsync();

            Task forced = node.ForceNewClusterAsync(static o => o.Listen = "10.0.0.9:4242", Cancellation);

            await Assert.ThrowsAnyAsync<OperationCanceledException>(() => forced);
            await stopped;
            Assert.Null(machine.Directory.Identity.LoadAddresses());
        });

    private Task HasAddressAsync(SwarmNode node, string address) =>
        _world.WaitUntilAsync($"the address is {address}", () => NodeWorld.MemberOf(node, node)?.Addr == address, node);
}
