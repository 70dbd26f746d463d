// SPDX-License-Identifier: Apache-2.0
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.TestHost;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Swarm.Gateway.Proxying;
using Swarm.Gateway.Tests.Support;

namespace Swarm.Gateway.Tests;

/// <summary>Tests a proxy in the same application as its node.</summary>
public sealed class EmbeddedNodeTests
{
    [Fact]
    public async Task LoadFromSwarm_ReadsItsRoutesBeforeTheNodeStarts_LogsNoWarning()
    {
        using var log = new RecordedLog();
        WebApplicationBuilder builder = WebApplication.CreateSlimBuilder();
        builder.Logging.ClearProviders().AddProvider(log);
        builder.WebHost.UseTestServer();
        builder.Services.AddSwarmNode().UseInProcessExecutor(static _ => { });
        builder.Services.UseSwarmTestNode().AddReverseProxy().LoadFromSwarm(static swarm => swarm.StartTimeout = TestLimits.Hang);
        await using WebApplication app = builder.Build();
        app.MapReverseProxy();

        await app.StartAsync(TestContext.Current.CancellationToken);
        await app.Services.GetRequiredService<GatewayConfigProvider>().Loaded.WaitAsync(TestLimits.Hang);
        await app.StopAsync(TestContext.Current.CancellationToken);

        Assert.Empty(log.Warnings.Concat(log.ProxyWarnings));
    }
}
