// SPDX-License-Identifier: Apache-2.0
using Microsoft.AspNetCore.Authorization;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.TestHost;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Logging;

namespace Swarm.Hosting.Tests;

/// <summary>Tests the probe endpoints. <see cref="Rollouts.RolloutTests"/> covers readiness in larger clusters.</summary>
public sealed class ProbeTests
{
    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Probes_NeedNoLogin_CountOnlyChecksWithTheirTag_AndEndWithTheHost()
    {
        WebApplicationBuilder builder = CreateBuilder();
        HealthStatus database = HealthStatus.Healthy;
        builder.Services.AddFixedIds().AddSwarmNode().AddLocks();
        builder.Services.UseSwarmTestNode();
        builder.Services.AddAuthorizationBuilder().SetFallbackPolicy(new AuthorizationPolicyBuilder().RequireAuthenticatedUser().Build());
        builder
            .Services.AddHealthChecks()
            .AddCheck("database", () => new HealthCheckResult(database), tags: ["ready"])
            .AddCheck("mail", static () => HealthCheckResult.Unhealthy());
        await using WebApplication app = builder.Build();
        app.MapSwarmProbes("/probes");
        await app.StartAsync(Cancel);
        using HttpClient http = app.GetTestClient();

        await Eventually.TrueAsync("the host is ready", async () => await GetAsync(http, "ready") == "200 ready\n");
        database = HealthStatus.Unhealthy;
        Assert.Equal("503 not ready: health check 'database' failed\n", await GetAsync(http, "ready"));
        app.Lifetime.StopApplication();
        Assert.Equal("503 not ready: the host is stopping\n", await GetAsync(http, "ready"));
        Assert.Equal("200 live\n", await GetAsync(http, "live"));
        await app.StopAsync(Cancel);
    }

    [Fact]
    public async Task MapSwarmProbes_WithoutANode_SaysWhatToAdd()
    {
        await using WebApplication app = CreateBuilder().Build();

        Assert.Contains(
            "AddSwarmNode",
            Assert.Throws<InvalidOperationException>(() => app.MapSwarmProbes()).Message,
            StringComparison.Ordinal
        );
    }

    private static WebApplicationBuilder CreateBuilder()
    {
        WebApplicationBuilder builder = WebApplication.CreateSlimBuilder();
        builder.Logging.ClearProviders();
        builder.WebHost.UseTestServer();
        return builder;
    }

    private static async Task<string> GetAsync(HttpClient http, string probe)
    {
        using HttpResponseMessage response = await http.GetAsync(new Uri($"/probes/{probe}", UriKind.Relative), Cancel);
        return $"{(int)response.StatusCode} {await response.Content.ReadAsStringAsync(Cancel)}";
    }
}
