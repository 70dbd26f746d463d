// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Swarm.Core;
using Swarm.Hosting.Internal;

namespace Swarm.Hosting.Tests.Life;

/// <summary>The first manager loses its state directory, and is started with the options that once created the cluster.</summary>
public sealed class SecondClusterGuardTests : IAsyncDisposable
{
    private readonly ManagerKit _kit = new();

    public ValueTask DisposeAsync() => _kit.DisposeAsync();

    [Fact]
    public Task NewCluster_CalledByItsFormerManagers_IsUnhealthy_AndAcceptsNoRequests() =>
        _kit.RunAsync(async () =>
        {
            ManagerPlace[] places = [_kit.Place("a"), _kit.Place("b"), _kit.Place("c")];
            SwarmNode[] managers = await _kit.StartAsync(places);
            await managers[0].StopAsync();
            places[0].Erase();

            SwarmNode again = await _kit.StartAsync(places[0]);

            await _kit.WaitUntilAsync("it notices the other cluster", () => again.Status.ManagerProblem.Length > 0);
            HealthCheckResult health = SwarmNodeHealthCheck.Check(again.Status, HealthStatus.Unhealthy);
            Assert.Equal(HealthStatus.Unhealthy, health.Status);
            Assert.StartsWith("this node has created a new cluster, but", health.Description, StringComparison.Ordinal);
            SwarmException error = await Assert.ThrowsAsync<SwarmException>(() =>
                again.Client.Networks.CreateAsync(NetworkBuilder.Overlay("inside"))
            );
            Assert.Equal(SwarmErrorCode.FailedPrecondition, error.Code);
        });
}
