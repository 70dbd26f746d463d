// SPDX-License-Identifier: Apache-2.0
using System.Net;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Swarm.Core;
using Swarm.Gateway.Tests.Support;
using Swarm.ServiceDiscovery;

namespace Swarm.Gateway.Tests;

/// <summary>Sends requests through a YARP gateway.</summary>
public sealed class GatewayTests
{
    [Fact]
    public async Task Request_PublishedServices_ReachTheirTasks()
    {
        await using GatewayApp gateway = await GatewayApp.StartAsync();
        gateway.Cluster.Put("shop", [(GatewayLabels.Host, "shop.example")], await gateway.AddServerAsync("shop.1"));
        gateway.Cluster.Put(
            "api",
            [(GatewayLabels.Path, "/api"), (GatewayLabels.StripPath, "true")],
            await gateway.AddServerAsync("api.1")
        );
        gateway.Cluster.Put("other", [("owner", "me")], await gateway.AddServerAsync("other.1"));
        await gateway.UntilAsync("x.example", "/api/items?page=2", "api.1 x.example /items");

        Assert.Equal("shop.1 shop.example /items", (await gateway.GetAsync("shop.example", "/items")).Body);
        Assert.Equal("shop.1 shop.example /api/items", (await gateway.GetAsync("shop.example", "/api/items")).Body);
        Assert.Equal(HttpStatusCode.NotFound, (await gateway.GetAsync("x.example", "/apiary")).Status);
    }

    [Fact]
    public async Task Request_ServiceChanges_FollowsIt()
    {
        await using GatewayApp gateway = await GatewayApp.StartAsync();
        SwarmEndpoint first = await gateway.AddServerAsync("web.1");
        SwarmEndpoint second = await gateway.AddServerAsync("web.2");
        gateway.Cluster.Put("web", [(GatewayLabels.Host, "a.example")], first);
        await gateway.UntilAsync("a.example", "/", "web.1 a.example /");

        gateway.Cluster.Put("web", [(GatewayLabels.Host, "a.example")], second);
        await gateway.UntilAsync("a.example", "/", "web.2 a.example /");

        gateway.Cluster.Put("web", [(GatewayLabels.Host, "b.example")], second);
        await gateway.UntilAsync("b.example", "/", "web.2 b.example /");
        Assert.Equal(HttpStatusCode.NotFound, (await gateway.GetAsync("a.example", "/")).Status);

        gateway.Cluster.Put("web", [(GatewayLabels.Host, "b.example")]);
        await gateway.UntilAsync("b.example", "/", "");
        Assert.Equal(HttpStatusCode.ServiceUnavailable, (await gateway.GetAsync("b.example", "/")).Status);

        gateway.Cluster.Remove("web");
        gateway.Cluster.Put("last", [(GatewayLabels.Host, "last.example")], first);
        await gateway.UntilAsync("last.example", "/", "web.1 last.example /");
        Assert.Equal(HttpStatusCode.NotFound, (await gateway.GetAsync("b.example", "/")).Status);
    }

    /// <summary>With 1,000 host names, each route change takes ASP.NET Core almost a second.</summary>
    [Fact]
    public async Task NewService_AmongAThousandOthers_DoesNotChangeTheRoutesOfAspNetCore()
    {
        await using GatewayApp gateway = await GatewayApp.StartAsync();
        SwarmEndpoint server = await gateway.AddServerAsync("web.1");
        for (int i = 1; i <= 1000; i++)
        {
            gateway.Cluster.Put($"web-{i}", [(GatewayLabels.Host, $"{i}.example")], server);
        }

        await gateway.UntilAsync("1000.example", "/", "web.1 1000.example /");
        IReadOnlyList<Endpoint> before = gateway.Endpoints;
        gateway.Cluster.Put("last", [(GatewayLabels.Host, "last.example")], server);
        await gateway.UntilAsync("last.example", "/", "web.1 last.example /");

        Assert.Single(before);
        Assert.Same(before[0], Assert.Single(gateway.Endpoints));
    }

    [Fact]
    public async Task Request_OwnEndpoints_HavePriority_ButFallbacksDoNot()
    {
        await using GatewayApp gateway = await GatewayApp.StartAsync(static app =>
        {
            app.MapGet("/health", static () => "own");
            app.MapFallback(static () => "fallback");
        });
        gateway.Cluster.Put("web", [(GatewayLabels.Host, "web.example")], await gateway.AddServerAsync("web.1"));
        await gateway.UntilAsync("web.example", "/", "web.1 web.example /");

        Assert.Equal("own", (await gateway.GetAsync("web.example", "/health")).Body);
        Assert.Equal("fallback", (await gateway.GetAsync("other.example", "/")).Body);
    }

    [Fact]
    public async Task Request_BeforeTheFirstState_Waits()
    {
        var ready = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        await using GatewayApp gateway = await GatewayApp.StartAsync(static app => app.MapGet("/health", static () => "own"), ready.Task);
        gateway.Cluster.Put("web", [(GatewayLabels.Host, "web.example")], await gateway.AddServerAsync("web.1"));

        Task<(HttpStatusCode Status, string Body, string? Cookie)> response = gateway.GetAsync("web.example", "/");
        Assert.Equal("own", (await gateway.GetAsync("web.example", "/health")).Body);
        Assert.False(response.IsCompleted);
        ready.SetResult();

        Assert.Equal("web.1 web.example /", (await response).Body);
    }

    [Fact]
    public async Task Request_StickyService_StaysAtItsTask()
    {
        await using GatewayApp gateway = await GatewayApp.StartAsync();
        SwarmEndpoint[] servers = [await gateway.AddServerAsync("a"), await gateway.AddServerAsync("b"), await gateway.AddServerAsync("c")];
        gateway.Cluster.Put("web", [(GatewayLabels.Path, "/"), (GatewayLabels.Sticky, "true")], servers);
        gateway.Cluster.Put("last", [(GatewayLabels.Host, "last.example")], servers[0]);
        await gateway.UntilAsync("last.example", "/", "a last.example /");

        (_, string first, string? cookie) = await gateway.GetAsync("x", "/");
        Assert.StartsWith("swarm-web=", cookie, StringComparison.Ordinal);
        for (int i = 0; i < 10; i++)
        {
            Assert.Equal(first, (await gateway.GetAsync("x", "/", cookie)).Body);
        }
    }

    [Fact]
    public async Task Labels_InvalidOrTaken_AreReportedOnce()
    {
        await using GatewayApp gateway = await GatewayApp.StartAsync();
        SwarmEndpoint server = await gateway.AddServerAsync("web.1");
        gateway.Cluster.Put("web", [(GatewayLabels.Host, "web.example")], server);
        gateway.Cluster.Put("copy", [(GatewayLabels.Host, "web.example")], await gateway.AddServerAsync("copy.1"));
        gateway.Cluster.Put("wrong", [(GatewayLabels.Path, "api")]);
        for (int i = 0; i < 3; i++)
        {
            gateway.Cluster.Put($"web-{i}", [(GatewayLabels.Host, $"{i}.example")], server);
            await gateway.UntilAsync($"{i}.example", "/", $"web.1 {i}.example /");
        }

        Assert.Equal("web.1 web.example /", (await gateway.GetAsync("web.example", "/")).Body);
        MessageAssert.EachMentions(
            gateway.Log.Warnings.Order(StringComparer.Ordinal),
            ["service copy", "web.example/", "older service web", "swarm.gateway.host", "swarm.gateway.path"],
            ["service wrong", "\"api\"", "swarm.gateway.path"]
        );
    }
}
