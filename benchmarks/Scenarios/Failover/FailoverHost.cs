// SPDX-License-Identifier: Apache-2.0
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Swarm.Core;
using Swarm.Hosting;
using Swarm.Runtime;

namespace Failover;

/// <summary>
/// One process of <see cref="FailoverScenario"/>: a web application that is a manager, and calls its own service by name. It prints one line
/// for each event, and ends with its standard input.
/// </summary>
internal static class FailoverHost
{
    public const int Copies = 6;
    private static readonly TimeSpan CallInterval = TimeSpan.FromMilliseconds(10);

    public static async Task<int> RunAsync(string directory, string listen, string join, string token)
    {
        WebApplicationBuilder builder = WebApplication.CreateSlimBuilder();
        builder.Logging.ClearProviders();
        builder.Services.AddSingleton(services => new Uri(services.GetRequiredService<Microsoft.AspNetCore.Hosting.Server.IServer>()
            .Features.Get<Microsoft.AspNetCore.Hosting.Server.Features.IServerAddressesFeature>()!.Addresses.Single()));
        builder.Services.AddServiceDiscovery().AddSwarmEndpoints();
        builder.Services.ConfigureHttpClientDefaults(http => http.AddServiceDiscovery());
        builder.Services
            .AddSwarmNode(node => (node.Hostname, node.StateDirectory, node.Listen, node.JoinAddress, node.JoinToken) =
                (Path.GetFileName(directory), directory, listen, join, token))
            .AddWork<Copy>("web", Copies)
            .AddLeaderOnly<LeaderOnly>();
        await using WebApplication app = builder.Build();
        app.Urls.Add("http://127.0.0.1:0");
        app.MapGet("/", () => "hello");
        await app.StartAsync();

        SwarmNode node = app.Services.GetRequiredService<SwarmNode>();
        if (join.Length == 0)
        {
            Console.WriteLine($"token {(await node.Client.Clusters.ResolveAsync(SwarmDefaults.ClusterName)).RootCa.JoinTokens.Manager}");
        }

        Task<string> end = Task.Run(Console.In.ReadToEnd);
        HttpClient client = app.Services.GetRequiredService<IHttpClientFactory>().CreateClient();
        using var timer = new PeriodicTimer(CallInterval);
        while (!end.IsCompleted && await timer.WaitForNextTickAsync())
        {
            string result = await CallAsync(client);
            Console.WriteLine($"{result} {(!node.Status.IsReady ? "starts" : node.Manager is { Writer.IsLeading: true } ? "leader" : "follower")}");
        }

        return 0;
    }

    private static async Task<string> CallAsync(HttpClient client)
    {
        try
        {
            await client.GetStringAsync(new Uri("http://web"));
            return "ok";
        }
        catch (Exception e) when (e is HttpRequestException or InvalidOperationException)
        {
            return "failed";
        }
    }

    private sealed class Copy(InProcessTaskContext task, IHostApplicationLifetime host) : BackgroundService
    {
        protected override async Task ExecuteAsync(CancellationToken stoppingToken)
        {
            // The web server selects its port after the start of the node.
            var started = new TaskCompletionSource();
            await using CancellationTokenRegistration registration = host.ApplicationStarted.Register(started.SetResult);
            await started.Task.WaitAsync(stoppingToken);
            task.ReportPort(task.Services.GetRequiredService<Uri>().Port, "http");
            Console.WriteLine($"copy {task.Slot}");
            await Task.Delay(Timeout.InfiniteTimeSpan, stoppingToken);
        }
    }

    private sealed class LeaderOnly(LeaderTerm term) : BackgroundService
    {
        protected override Task ExecuteAsync(CancellationToken stoppingToken)
        {
            Console.WriteLine($"term {term.Number}");
            return Task.Delay(Timeout.InfiniteTimeSpan, stoppingToken);
        }
    }
}
