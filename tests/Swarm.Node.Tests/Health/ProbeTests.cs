// SPDX-License-Identifier: Apache-2.0
using System.Net;
using Microsoft.AspNetCore.Authorization;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.TestHost;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Swarm.Agent.Internal;
using Swarm.Tests.Agents;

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
        Assert.Equal("503 not ready\n", await GetAsync(http, "ready"));
        app.Lifetime.StopApplication();
        Assert.Equal("503 not ready\n", await GetAsync(http, "ready"));
        Assert.Equal("200 live\n", await GetAsync(http, "live"));
        await app.StopAsync(Cancel);
    }

    [Fact]
    public async Task Ready_WaitsUntilTheNetworksAreRestored()
    {
        WebApplicationBuilder builder = CreateBuilder();
        var networks = new FakeNetworks([]) { IsRestoring = true };
        builder.Services.AddFixedIds().AddSwarmNode().AddLocks();
        builder.Services.UseSwarmTestNode().AddSingleton<INodeNetworks>(networks);
        await using WebApplication app = builder.Build();
        await app.StartAsync(Cancel);
        NodeProbes probes = app.Services.GetRequiredService<NodeProbes>();

        await Eventually.TrueAsync("only DNS is missing", async () =>
        {
            string problem = await probes.FindReadinessProblemAsync(Cancel);
            Assert.NotEmpty(problem);
            return problem.Contains("DNS", StringComparison.Ordinal);
        });
        networks.IsRestoring = false;

        await Eventually.TrueAsync("the host is ready", async () => await probes.FindReadinessProblemAsync(Cancel) == "");
        await app.StopAsync(Cancel);
    }

    [Theory]
    [InlineData("127.0.0.1", "localhost", null, true)]
    [InlineData("::ffff:127.0.0.1", "127.0.0.1", null, true)]
    [InlineData("192.0.2.1", "localhost", null, false)]
    [InlineData("127.0.0.1", "shop.example", null, false)]
    [InlineData("127.0.0.1", "localhost", "X-Forwarded-For", false)]
    public async Task Reason_GoesOnlyToDirectLocalCallers_AndThroughAPolicy(string caller, string host, string? header, bool isShown)
    {
        WebApplicationBuilder builder = CreateBuilder();
        builder.Services.AddFixedIds().AddSwarmNode().AddHostFeature<Failing>();
        builder.Services.UseSwarmTestNode().AddHealthChecks().AddSwarmNode();
        builder.Services.AddAuthorizationBuilder().AddPolicy("operators", static policy => policy.RequireAssertion(static _ => true));
        await using WebApplication app = builder.Build();
        app.MapSwarmProbes("/probes");
        app.MapHealthChecks("/open");
        app.MapHealthChecks("/closed").RequireAuthorization("operators");
        await app.StartAsync(Cancel);
        app.Lifetime.StopApplication();

        Assert.Equal(isShown ? "not ready: the host is stopping\n" : "not ready\n", await SendAsync("/probes/ready"));
        Assert.Equal(isShown, (await SendAsync("/open")).Contains(Failing.Problem, StringComparison.Ordinal));
        Assert.Contains(Failing.Problem, await SendAsync("/closed"), StringComparison.Ordinal);
        await app.StopAsync(Cancel);

        async Task<string> SendAsync(string path)
        {
            HttpContext response = await app.GetTestServer()
                .SendAsync(
                    http =>
                    {
                        http.Connection.RemoteIpAddress = IPAddress.Parse(caller);
                        http.Request.Method = "GET";
                        http.Request.Path = path;
                        http.Request.Host = new HostString(host);
                        http.Request.Headers[header ?? "X-Other"] = "192.0.2.1";
                    },
                    Cancel
                );
            using var body = new StreamReader(response.Response.Body);
            return await body.ReadToEndAsync(Cancel);
        }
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

    private sealed class Failing(IHostApplicationLifetime lifetime) : HostFeature
    {
        public const string Problem = "/var/lib/shop is full";

        public override IEnumerable<string> Problems => lifetime.ApplicationStopping.IsCancellationRequested ? [Problem] : [];
    }
}
