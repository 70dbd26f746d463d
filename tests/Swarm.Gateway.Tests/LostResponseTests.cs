// SPDX-License-Identifier: Apache-2.0
using Swarm.Core;
using Swarm.Gateway.Tests.Support;
using Swarm.ServiceDiscovery;

namespace Swarm.Gateway.Tests;

/// <summary>Checks that a request is not forwarded again when a task closes the connection without responding.</summary>
public sealed class LostResponseTests
{
    [Fact]
    public async Task Gateway_AnyKindOfChange_ArrivesOnce()
    {
        await using var task = new DroppingServer();
        await using var gateway = new HttpsGateway();
        await StartAsync(gateway, task);

        await task.AssertProxySendsOnceAsync(gateway.HttpPort, "/api", "502");
    }

    [Fact]
    public async Task Gateway_TaskCrashesOnTheRequest_NoOtherTaskGetsIt()
    {
        await using DroppingServer first = new(crashes: true);
        await using DroppingServer second = new(crashes: true);
        await using var gateway = new HttpsGateway();
        await StartAsync(gateway, first, second);

        Assert.Equal("502", await DroppingServer.SendAsync(gateway.HttpPort, "POST", "/api/order"));

        Assert.Single(first.Dropped.Concat(second.Dropped));
    }

    [Fact]
    public async Task ApplicationsOwnProxy_AnyKindOfChange_ArrivesOnce()
    {
        await using var task = new DroppingServer();
        await using GatewayApp gateway = await GatewayApp.StartAsync();
        gateway.Cluster.Put("api", [(GatewayLabels.Path, "/api")], GetEndpoint(task));
        await Eventually.TrueAsync("the route exists", async () => await DroppingServer.SendAsync(gateway.Port, "GET", "/api") == "200");

        await task.AssertProxySendsOnceAsync(gateway.Port, "/api", "502");
    }

    private static SwarmEndpoint GetEndpoint(DroppingServer task) => new($"task-{task.Port}", "127.0.0.1", task.Port);

    private static Task StartAsync(HttpsGateway gateway, params DroppingServer[] tasks)
    {
        gateway.Cluster.Put("api", [(GatewayLabels.Path, "/api")], [.. tasks.Select(GetEndpoint)]);
        gateway.SendHost("shop.example");
        return gateway.StartAsync();
    }
}
