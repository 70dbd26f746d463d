// SPDX-License-Identifier: Apache-2.0
using Swarm.Core;

namespace Swarm.Hosting.Tests;

/// <summary>Simulates a cluster's first manager, which has neither peers nor a token, starting on an empty state directory.</summary>
public sealed class LostDiskTests : IDisposable
{
    private readonly NodeWorld _world = new();
    private readonly TemporaryDirectory _temporary = new();
    private readonly List<NodeStateDirectory> _directories = [];

    public void Dispose()
    {
        _world.Dispose();
        _directories.ForEach(static directory => directory.Dispose());
        _temporary.Dispose();
    }

    // With two managers, the survivor has no leader and sends few messages. The pauses cover its whole backoff.
    [Theory]
    [InlineData(3, false)]
    [InlineData(3, true)]
    [InlineData(2, false)]
    [InlineData(2, true)]
    public void FirstManager_RestartsEmptyAtAnyTime_CreatesNothing_AndSaysHowToRejoin(int managers, bool wasUnreachable) =>
        _world.Run(async () =>
        {
            SimulatedMachine[] machines = [.. Enumerable.Range(1, managers).Select(i => _world.AddMachine($"m{i}"))];
            SwarmNode[] nodes = await _world.StartAsync(machines);
            await nodes[0].StopAsync();
            var random = new SeededRandom(1);

            for (int attempt = 0; attempt < 15; attempt++)
            {
                machines[0].IsIsolated = wasUnreachable;
                await Task.Delay(TimeSpan.FromMilliseconds(attempt * random.Next(2_000)), _world.Time);
                machines[0].IsIsolated = false;
                SwarmNode empty = _world.Node(machines[0], identity: CreateDirectory());

                SwarmException error = await Assert.ThrowsAsync<SwarmException>(() => empty.StartAsync());

                Assert.Equal((SwarmErrorCode.FailedPrecondition, ""), (error.Code, empty.ClusterId));
                Assert.Matches("a node at m[23] ", error.Message);
                MessageAssert.Mentions(error.Message, "--join-addr", "swarmd init");
            }
        });

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void FirstManager_HearsFromItsPeersLate_HasWaitedForThem_OnlyIfItsMachineIsSlow(bool isSlow) =>
        _world.Run(async () =>
        {
            SimulatedMachine[] machines = [_world.AddMachine("a"), _world.AddMachine("b"), _world.AddMachine("c")];
            await (await _world.StartAsync(machines))[0].StopAsync();
            machines[0].Directory = MachineDirectory.Create();
            Array.ForEach(machines[1..], static peer => peer.Host.Pause(TimeSpan.FromSeconds(4)));
            Task start = _world.Node(machines[0], identity: CreateDirectory()).StartAsync();

            for (int second = 0; second < 4; second++)
            {
                await Task.Delay(TimeSpan.FromSeconds(0.05), _world.Time);
                machines[0].Host.Pause(TimeSpan.FromSeconds(isSlow ? 0.94 : 0.001));
                await Task.Delay(TimeSpan.FromSeconds(0.95), _world.Time);
            }

            Assert.Equal(isSlow, await Record.ExceptionAsync(() => start) is SwarmException);
        });

    [Fact]
    public void FirstManager_WasRefused_CanRejoin() =>
        _world.Run(async () =>
        {
            SimulatedMachine[] machines = [_world.AddMachine("a"), _world.AddMachine("b"), _world.AddMachine("c")];
            SwarmNode[] nodes = await _world.StartAsync(machines);
            await nodes[0].StopAsync();
            machines[0].Directory = MachineDirectory.Create();
            NodeStateDirectory directory = CreateDirectory();
            await Assert.ThrowsAsync<SwarmException>(() => _world.Node(machines[0], identity: directory).StartAsync());

            SwarmNode back = _world.Node(machines[0], NodeWorld.Join(nodes[1], machines[1].Endpoint, Api.NodeRole.Manager), directory);
            await back.StartAsync();

            await _world.WaitUntilAsync(() => back.Status is { IsReady: true, HasLeader: true });
            Assert.Equal(nodes[1].ClusterId, back.ClusterId);
        });

    [Fact]
    public void FirstManager_IsToldToCreateACluster_DoesSoDespiteItsFormerPeers() =>
        _world.Run(async () =>
        {
            SimulatedMachine[] machines = [_world.AddMachine("a"), _world.AddMachine("b"), _world.AddMachine("c")];
            SwarmNode[] nodes = await _world.StartAsync(machines);
            await nodes[0].StopAsync();
            machines[0].Directory = MachineDirectory.Create();
            SwarmNode node = _world.Node(machines[0], static options => options.Cluster.IsOptional = true, CreateDirectory());
            await node.StartAsync();

            await node.CreateClusterAsync();

            await _world.WaitUntilAsync(() => node.Status.IsReady);
            Assert.NotEqual(nodes[1].ClusterId, node.ClusterId);
        });

    [Fact]
    public void SingleNode_DirectoryIsDeleted_CreatesANewCluster() =>
        _world.Run(async () =>
        {
            SimulatedMachine machine = _world.AddMachine("a");
            SwarmNode first = _world.Node(machine, identity: CreateDirectory());
            await first.StartAsync();
            await first.StopAsync();
            machine.Directory = MachineDirectory.Create();

            SwarmNode second = _world.Node(machine, identity: CreateDirectory());
            await second.StartAsync();

            await _world.WaitUntilAsync(() => second.Status.IsReady);
            Assert.NotEqual(first.ClusterId, second.ClusterId);
        });

    [Fact]
    public void CanCreate_IsFalse_AnEmptyStateDirectoryFailsTheStart() =>
        _world.Run(async () =>
        {
            SwarmException e = await Assert.ThrowsAsync<SwarmException>(() =>
                _world.StartAsync(_world.AddMachine("a"), static options => options.Cluster.CanCreate = false)
            );

            Assert.Equal(SwarmErrorCode.FailedPrecondition, e.Code);
        });

    private NodeStateDirectory CreateDirectory()
    {
        _directories.Add(new NodeStateDirectory(_temporary.At($"state-{_directories.Count}"), _world.Issuer));
        return _directories[^1];
    }
}
