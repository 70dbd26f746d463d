// SPDX-License-Identifier: Apache-2.0
using Hangfire;
using Hangfire.Storage.SQLite;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Swarm.Jobs;

namespace Peers;

/// <summary>A small web application that runs one job at startup and then idles.</summary>
internal static class SmallJobApp
{
    public static async Task RunAsync(string library, string folder, int siloPort)
    {
        // ASP.NET Core watches the content root recursively, so keep the state and the log outside it.
        string content = Directory.CreateDirectory(Path.Combine(folder, "content")).FullName;
        WebApplicationBuilder builder = WebApplication.CreateBuilder(["--urls=http://127.0.0.1:0", $"--contentRoot={content}"]);
        builder.Logging.AddFilter("Microsoft.AspNetCore", LogLevel.Warning);

        // Separate methods keep the other libraries from being loaded.
        WebApplication app = await (
            library switch
            {
                "Swarm" => StartSwarmAsync(builder, folder),
                "Hangfire" => StartHangfireAsync(builder, folder),
                "Orleans" => StartOrleansAsync(builder, siloPort),
                "empty" => StartEmptyAsync(builder),
                _ => throw new ArgumentException($"unknown library '{library}'"),
            }
        );
        await app.WaitForShutdownAsync();
    }

    private static void Report(string part) => Console.WriteLine($"runs: {part}");

    private static async Task<WebApplication> StartSwarmAsync(WebApplicationBuilder builder, string folder)
    {
        builder.Services.AddSwarmNode(node => node.StateDirectory = Path.Combine(folder, "state")).AddJob<Greeting, Greeter>();
        WebApplication app = Build(builder);
        await app.StartAsync();
        await app.Services.GetRequiredService<IJobClient>().EnqueueAsync(new Greeting("job"));
        return app;
    }

    private static async Task<WebApplication> StartHangfireAsync(WebApplicationBuilder builder, string folder)
    {
        builder.Services.AddHangfire(hangfire =>
            hangfire
                .SetDataCompatibilityLevel(CompatibilityLevel.Version_180)
                .UseSimpleAssemblyNameTypeSerializer()
                .UseRecommendedSerializerSettings()
                .UseSQLiteStorage(Path.Combine(folder, "hangfire.db"))
        );
        builder.Services.AddHangfireServer();
        WebApplication app = Build(builder);

        // Enqueue first, or the startup time would include the storage's 15-second poll interval.
        var greeting = new Greeting("job");
        app.Services.GetRequiredService<IBackgroundJobClient>().Enqueue(() => Greeting.Print(greeting));
        await app.StartAsync();
        return app;
    }

    private static async Task<WebApplication> StartOrleansAsync(WebApplicationBuilder builder, int port)
    {
        builder.UseOrleans(silo => silo.UseLocalhostClustering(port, gatewayPort: 0));
        WebApplication app = Build(builder);
        await app.StartAsync();
        await app.Services.GetRequiredService<IGrainFactory>().GetGrain<ITenantGrain>("job").StartAsync();
        Report("job");
        return app;
    }

    private static async Task<WebApplication> StartEmptyAsync(WebApplicationBuilder builder)
    {
        WebApplication app = Build(builder);
        await app.StartAsync();
        Report("job");
        return app;
    }

    private static WebApplication Build(WebApplicationBuilder builder)
    {
        WebApplication app = builder.Build();
        app.MapGet("/", () => "Hello");
        app.Lifetime.ApplicationStarted.Register(() => Report("web"));
        return app;
    }

    internal sealed record Greeting(string Text)
    {
        public static void Print(Greeting greeting) => Report(greeting.Text);
    }

    private sealed class Greeter : IJobHandler<Greeting>
    {
        public Task HandleAsync(Greeting job, JobAttempt attempt, CancellationToken cancellationToken)
        {
            Greeting.Print(job);
            return Task.CompletedTask;
        }
    }
}
