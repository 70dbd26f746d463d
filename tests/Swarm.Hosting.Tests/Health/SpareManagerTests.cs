// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Swarm.Api;
using Swarm.Hosting.Internal;

namespace Swarm.Hosting.Tests;

public sealed class SpareManagerTests : IAsyncDisposable
{
    private readonly ManagerKit _kit = new();

    public ValueTask DisposeAsync() => _kit.DisposeAsync();

    [Fact]
    public Task Check_OneOfThreeManagersIsOff_NoNodeIsHealthy() =>
        _kit.RunAsync(async () =>
        {
            ManagerPlace[] places = [_kit.Place("a"), _kit.Place("b"), _kit.Place("c")];
            SwarmNode[] managers = await _kit.StartAsync(places);
            SwarmNode worker = await _kit.JoinAsync(_kit.Place("d"), managers[0], places[0], NodeRole.Worker);
            SwarmNode[] staying = [managers[0], managers[1], worker];
            await _kit.WaitUntilAsync("all are healthy", () => staying.All(static n => Check(n).Status == HealthStatus.Healthy));

            await managers[2].StopAsync();
            string warning = $"only 2 of 3 managers are reachable (missing: {places[2].Address})";
            await _kit.WaitUntilAsync("all warn", () =>
                staying.All(n => Check(n).Description!.StartsWith(warning, StringComparison.Ordinal))
            );

            await _kit.StartAsync(places[2]);
            await _kit.WaitUntilAsync("all are healthy again", () => staying.All(static n => Check(n).Status == HealthStatus.Healthy));
        });

    private static HealthCheckResult Check(SwarmNode node) => SwarmNodeHealthCheck.Check(node.Status, HealthStatus.Unhealthy);
}
