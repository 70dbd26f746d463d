// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Swarm.Core;
using Swarm.Hosting.Internal;

namespace Swarm.Hosting.Tests.Life;

/// <summary>The first manager loses its state directory, and is started with the options that once created the cluster.</summary>
public sealed class SecondClusterGuardTests : IDisposable
{
    private readonly NodeWorld _world = new();

    public void Dispose() => _world.Dispose();

    [Fact]
    public void NewCluster_CalledByItsFormerManagers_IsUnhealthy_AndAcceptsNoRequests() =>
        _world.Run(async () =>
        {
            SimulatedMachine[] machines = [_world.AddMachine("a"), _world.AddMachine("b"), _world.AddMachine("c")];
            SwarmNode[] managers = await _world.StartAsync(machines);
            await managers[0].StopAsync();
            machines[0].Directory = MachineDirectory.Create();

            SwarmNode again = await _world.StartAsync(machines[0]);

            await _world.WaitUntilAsync("it notices the other cluster", () => again.Status.ManagerProblem.Length > 0);
            HealthCheckResult health = SwarmNodeHealthCheck.Check(again.Status, HealthStatus.Unhealthy);
            Assert.Equal(HealthStatus.Unhealthy, health.Status);
            Assert.StartsWith("this node has created a new cluster, but", health.Description, StringComparison.Ordinal);
            SwarmException error = await Assert.ThrowsAsync<SwarmException>(() =>
                again.Client.Networks.CreateAsync(NetworkBuilder.Overlay("inside"))
            );
            Assert.Equal(SwarmErrorCode.FailedPrecondition, error.Code);
        });
}
