// SPDX-License-Identifier: Apache-2.0
namespace SmallHost;

/// <summary>A small web application, with or without a node. It prints a line as each component starts. See 'bench.sh embedded'.</summary>
internal static class Program
{
    public static async Task Main(string[] args)
    {
        WebApplicationBuilder builder = WebApplication.CreateBuilder(args);
        builder.Logging.AddFilter("Microsoft.AspNetCore", LogLevel.Warning);
        if (builder.Configuration["Swarm:StateDirectory"] is null)
        {
            builder.Services.AddHostedService<Mailer>().AddHostedService<Billing>();
        }
        else
        {
            AddNode(builder);
        }

        WebApplication app = builder.Build();
        app.MapGet("/", () => "Hello");
        app.Lifetime.ApplicationStarted.Register(() => Console.WriteLine("runs: web"));
        await app.RunAsync();
    }

    // A separate method keeps the baseline application from loading our assemblies.
    private static void AddNode(WebApplicationBuilder builder) =>
        builder.Services.AddSwarmNode(builder.Configuration.GetSection("Swarm")).AddReplicated<Mailer>("mailer").AddLeaderOnly<Billing>();
}

internal sealed class Mailer() : Work("mailer");

internal sealed class Billing() : Work("billing");

internal abstract class Work(string name) : BackgroundService
{
    protected override Task ExecuteAsync(CancellationToken stoppingToken)
    {
        Console.WriteLine($"runs: {name}");
        return Task.Delay(Timeout.InfiniteTimeSpan, stoppingToken);
    }
}
