// SPDX-License-Identifier: Apache-2.0
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Swarm.Api;
using Swarm.Client;
using Swarm.Core;
using Swarm.Core.Internal;

namespace Swarm.EndToEnd.Tests;

/// <summary>Runs a web application with YARP in front of a service whose tasks are processes.</summary>
public sealed class GatewayTests
{
    private const int Clients = 4;

    // The gateway normally learns of a stop within milliseconds, but it can take seconds on a busy machine.
    private static readonly TimeSpan StopDelay = TimeSpan.FromSeconds(10);

    private static readonly ServiceWaitOptions Wait = new() { Timeout = TestLimits.Hang };

    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    // The gateway never retries a request, so any task that stops too early shows up as a failure.
    [Fact]
    public async Task Service_ScaledAndUpdated_NoRequestFails()
    {
        await using ProcessCluster cluster = await ProcessCluster.StartAsync(workers: 1);
        string address = $"http://127.0.0.1:{ProcessCluster.FreePort()}";
        await using var swarm = new SwarmClient(cluster.Socket);
        await using WebApplication gateway = await StartGatewayAsync(swarm, address);
        ServiceHandle web = await swarm.Services.CreateAsync(
            ServiceBuilder
                .Replicated("web")
                .Process(static process => process.Command(Tool.Replica).RunningWhenListening())
                .Label(GatewayLabels.Path, "/")
                .StopDelay(StopDelay)
                .Update(parallelism: 1, startFirst: true),
            Cancellation
        );
        await web.WaitAsync(Wait, cancellationToken: Cancellation);
        await using var load = new GatewayLoad(new Uri(address));
        await Eventually.TrueAsync("the gateway publishes the service", load.TryAsync);

        load.Start(Clients);
        await SeeTasksAsync(1);
        web = await web.UpdateAsync(static spec => ServiceBuilder.From(spec).Replicas(5), Cancellation);
        await SeeTasksAsync(5);
        web = await web.UpdateAsync(static spec => ServiceBuilder.From(spec).Process(static p => p.Env("COLOUR", "blue")), Cancellation);
        await SeeTasksAsync(5);
        Assert.Contains("service web\n", await load.GetAsync("/by-name"), StringComparison.Ordinal);
        web = await web.UpdateAsync(static spec => ServiceBuilder.From(spec).Replicas(2), Cancellation);
        await SeeTasksAsync(2);
        await load.StopAsync();

        Assert.Empty(load.Failures);

        // Waits until the old tasks have exited and all current tasks respond.
        async Task SeeTasksAsync(int count)
        {
            await web.WaitAsync(Wait, cancellationToken: Cancellation);
            await Eventually.TrueAsync(
                $"exactly {count} tasks of web run and respond",
                async () => await FindRunningAsync() is var running && running.Length == count && load.HaveResponded(running),
                () => Task.FromResult(string.Join('\n', load.Failures))
            );
        }

        async Task<string[]> FindRunningAsync() =>
            [
                .. (await swarm.Tasks.ListAsync(cancellationToken: Cancellation))
                    .Where(static t => t.Status.State == TaskState.Running)
                    .Select(static t => t.Id),
            ];
    }

    private static async Task<WebApplication> StartGatewayAsync(SwarmClient swarm, string address)
    {
        WebApplicationBuilder builder = WebApplication.CreateSlimBuilder(["--urls", address]);
        builder.Logging.ClearProviders();
        builder.Services.AddSingleton(swarm).AddReverseProxy().LoadFromSwarm();
        builder.Services.AddServiceDiscovery().ConfigureHttpClientDefaults(static http => http.AddServiceDiscovery());
        WebApplication app = builder.Build();
        HttpClient byName = app.Services.GetRequiredService<IHttpClientFactory>().CreateClient();
        app.MapGet("/by-name", async context => await context.Response.WriteAsync(await byName.GetStringAsync("http://web/")));
        app.MapReverseProxy();
        await app.StartAsync(Cancellation);
        return app;
    }
}
