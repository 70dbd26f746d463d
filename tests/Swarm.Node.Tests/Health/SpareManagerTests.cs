// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Swarm.Api;

namespace Swarm.Hosting.Tests;

public sealed class SpareManagerTests : IDisposable
{
    private readonly NodeWorld _world = new();

    public void Dispose() => _world.Dispose();

    [Fact]
    public void Check_OneOfThreeManagersIsOff_NoNodeIsHealthy() =>
        _world.Run(async () =>
        {
            SimulatedMachine[] machines = [_world.AddMachine("a"), _world.AddMachine("b"), _world.AddMachine("c")];
            SwarmNode[] managers = await _world.StartAsync(machines);
            SwarmNode worker = await _world.JoinAsync(_world.AddMachine("d"), managers[0], machines[0], NodeRole.Worker);
            SwarmNode[] staying = [managers[0], managers[1], worker];
            await _world.WaitUntilAsync("all are healthy", () => staying.All(static n => Check(n).Status == HealthStatus.Healthy));

            await managers[2].StopAsync();
            string warning = $"only 2 of 3 managers are reachable (missing: {machines[2].Endpoint})";
            await _world.WaitUntilAsync("all warn", () =>
                staying.All(n => Check(n).Description!.StartsWith(warning, StringComparison.Ordinal))
            );

            await _world.StartAsync(machines[2]);
            await _world.WaitUntilAsync("all are healthy again", () => staying.All(static n => Check(n).Status == HealthStatus.Healthy));
        });

    [Fact]
    public void QuorumIsLost_AnotherManagerHasTheAddressOfALostOne_TheAdviceNamesTheLostOne() =>
        _world.Run(async () =>
        {
            SimulatedMachine[] machines = [_world.AddMachine("a"), _world.AddMachine("b"), _world.AddMachine("c"), _world.AddMachine("d")];
            SwarmNode[] managers = await _world.StartAsync(machines);
            await managers[2].StopAsync();
            await managers[1].StopAsync();
            machines[1].Endpoint = machines[2].Endpoint;
            SwarmNode moved = await _world.StartAsync(machines[1]);
            await _world.WaitUntilAsync("the new address is known", () =>
                NodeWorld.MemberOf(moved, managers[0])?.Addr == machines[2].Endpoint
            );
            await _world.WaitUntilAsync("the quorum is back", () => managers[0].Status is { HasLeader: true, RecoveryAdvice: "" });

            await managers[3].StopAsync();

            await _world.WaitUntilAsync("the loss is noticed", () => managers[0].Status.RecoveryAdvice.Length > 0);
            Assert.Contains($"c ({machines[2].Endpoint})", managers[0].Status.RecoveryAdvice, StringComparison.Ordinal);
        });

    private static HealthCheckResult Check(SwarmNode node) => SwarmNodeHealthCheck.Check(node.Status, HealthStatus.Unhealthy);
}
