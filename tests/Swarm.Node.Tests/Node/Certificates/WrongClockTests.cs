// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;

namespace Swarm.Hosting.Tests;

/// <summary>A wrong clock does no lasting harm: once it is corrected, the nodes recover without intervention.</summary>
public sealed class WrongClockTests : IDisposable
{
    private readonly NodeWorld _world = new();

    public void Dispose() => _world.Dispose();

    [Theory]
    [InlineData(100)]
    [InlineData(-100)]
    public void OnlyManager_StartedOnceWithAWrongClock_WorksAgain(int days) =>
        _world.Run(async () =>
        {
            SimulatedMachine machine = _world.AddMachine("a");
            foreach (int shift in new[] { 0, days, 0 })
            {
                machine.ClockOffset = TimeSpan.FromDays(shift);
                SwarmNode node = await _world.StartAsync(machine);
                await _world.WaitUntilAsync($"it is ready with {shift} days", () => node.Status.IsReady);
                await Task.Delay(TimeSpan.FromSeconds(5), _world.Time);
                await node.StopAsync();
            }

            Assert.True(machine.Directory.Identity.Load(null)!.NotBefore <= _world.Time.GetUtcNow());
        });

    [Fact]
    public void Cluster_CreatedWithAClockAhead_AcceptsNodesAfterTheCorrection() =>
        _world.Run(async () =>
        {
            SimulatedMachine machine = _world.AddMachine("a");
            machine.ClockOffset = TimeSpan.FromDays(365);
            await (await _world.StartAsync(machine)).StopAsync();
            machine.ClockOffset = TimeSpan.Zero;

            SwarmNode manager = await _world.StartAsync(machine);
            await _world.WaitUntilAsync("the manager is ready", () => manager.Status.IsReady);
            SwarmNode worker = await _world.JoinAsync(_world.AddMachine("b"), manager, machine, Api.NodeRole.Worker);

            await _world.WaitUntilAsync("the worker is ready", () => worker.Status.IsReady);
        });

    [Fact]
    public void OneOfThreeManagers_StartsWithAClockAhead_KeepsItsCertificate_AndReturnsWithTheClock() =>
        _world.Run(async () =>
        {
            SimulatedMachine[] machines = [_world.AddMachine("a"), _world.AddMachine("b"), _world.AddMachine("c")];
            SwarmNode[] nodes = await _world.StartAsync(machines);
            await _world.WaitUntilAsync("all are ready", () => nodes.All(static n => n.Status.IsReady));
            await nodes[2].StopAsync();
            ByteString good = machines[2].Directory.Identity.Load(null)!.Pair.CertificatePem;

            machines[2].ClockOffset = TimeSpan.FromDays(100);
            SwarmNode wrong = await _world.StartAsync(machines[2]);
            await Task.Delay(TimeSpan.FromSeconds(20), _world.Time);
            Assert.Equal(good, machines[2].Directory.Identity.Load(null)!.Pair.CertificatePem);
            machines[2].ClockOffset = TimeSpan.Zero;

            await _world.WaitUntilAsync("it is ready again", () => wrong.Status.IsReady);
        });
}
