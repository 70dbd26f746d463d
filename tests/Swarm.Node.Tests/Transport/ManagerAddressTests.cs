// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;

namespace Swarm.Hosting.Tests;

/// <summary>Tests managers that restart with a different address.</summary>
public sealed class ManagerAddressTests : IDisposable
{
    private readonly NodeWorld _world = new();

    public void Dispose() => _world.Dispose();

    [Fact]
    public void StartedUnderAnotherAddress_TellsTheOthers_AndTheyTellTheWorkers() =>
        _world.Run(async () =>
        {
            SimulatedMachine[] machines = [_world.AddMachine("a"), _world.AddMachine("b"), _world.AddMachine("c")];
            SwarmNode[] nodes = await _world.StartAsync(machines);
            SimulatedMachine machineW = _world.AddMachine("w");
            SwarmNode worker = await _world.JoinAsync(machineW, nodes[0], machines[0], NodeRole.Worker);
            await nodes[1].DisposeAsync();
            machines[1].Endpoint = "10.0.0.22:4242";

            SwarmNode moved = await _world.StartAsync(machines[1]);

            await _world.WaitUntilAsync("the others know", () =>
                new[] { nodes[0], moved, nodes[2] }.All(n => NodeWorld.MemberOf(moved, n)?.Addr == machines[1].Endpoint)
            );
            await _world.WaitUntilAsync("the worker knows", () =>
                machineW.Directory.Identity.LoadManagers().Contains(machines[1].Endpoint)
            );
            Assert.Equal(NodeRole.Worker, worker.Role);
            Assert.Equal(3, nodes[0].Manager!.ManagerStatuses.Members.Count);
        });

    [Fact]
    public void Off_WhileTheLeaderGotANewAddress_FindsTheLeader() =>
        _world.Run(async () =>
        {
            SimulatedMachine[] machines = [_world.AddMachine("a"), _world.AddMachine("b"), _world.AddMachine("c")];
            SwarmNode[] nodes = await _world.StartAsync(machines);
            await nodes[2].DisposeAsync();
            await nodes[1].DisposeAsync();
            machines[1].Endpoint = "10.0.0.22:4242";
            SwarmNode moved = await _world.StartAsync(machines[1]);
            await _world.WaitUntilAsync("the first manager knows the new address", () =>
                NodeWorld.MemberOf(moved, nodes[0])?.Addr == machines[1].Endpoint
            );
            await _world.WaitUntilAsync("the moved manager leads", () =>
            {
                _ = nodes[0].Manager!.Writer.IsLeading ? nodes[0].Manager!.Membership.TransferLeadershipAsync() : null;
                return moved.Manager!.Writer.IsLeading;
            });

            // The leader can reach this manager, but gets no responses because the manager knows only the leader's old address.
            SwarmNode again = await _world.StartAsync(machines[2]);

            await _world.WaitUntilAsync(
                "it knows the new address",
                () => NodeWorld.MemberOf(moved, again)?.Addr == machines[1].Endpoint,
                nodes[0],
                moved,
                again
            );
        });

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void AllStartedUnderOtherAddresses_EachWithTheAddressOfOneOther_FindEachOther(bool usesDiscovery) =>
        _world.Run(async () =>
        {
            SimulatedMachine[] machines = [_world.AddMachine("a"), _world.AddMachine("b"), _world.AddMachine("c")];
            SwarmNode[] nodes = await _world.StartAsync(machines);
            string token = nodes[0].Manager!.Writer.Committed.All<Cluster>().Single().RootCa.JoinTokens.Manager;
            foreach (SwarmNode node in nodes)
            {
                await node.DisposeAsync();
            }

            Array.ForEach(machines, static machine =>
                machine.Endpoint = machine.Endpoint.Replace("10.0.0.", "10.0.1.", StringComparison.Ordinal)
            );
            nodes = await Task.WhenAll(
                machines.Select(
                    (machine, i) =>
                    {
                        string next = machines[(i + 1) % machines.Length].Endpoint;
                        machine.Discovery = usesDiscovery ? new StaticManagerDiscovery(next) : null;
                        return _world.StartAsync(machine, o =>
                            (o.Cluster.JoinAddress, o.Cluster.JoinToken) = usesDiscovery ? ("", "") : (next, token)
                        );
                    }
                )
            );

            await _world.WaitUntilAsync(
                "the managers have a leader, and all know the new addresses",
                () =>
                    nodes.All(at =>
                        at.Status.HasLeader && nodes.Zip(machines).All(m => NodeWorld.MemberOf(m.First, at)?.Addr == m.Second.Endpoint)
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
    public void OnlyManager_StartedUnderAnotherAddress_IsKnownUnderIt() =>
        _world.Run(async () =>
        {
            SimulatedMachine machine = _world.AddMachine("a");
            SwarmNode before = await _world.StartAsync(machine);
            await before.DisposeAsync();
            machine.Endpoint = "10.0.0.11:4242";

            SwarmNode moved = await _world.StartAsync(machine);

            await _world.WaitUntilAsync("it says so itself", () => NodeWorld.MemberOf(moved, moved)?.Addr == machine.Endpoint);
        });
}
