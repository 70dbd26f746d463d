// SPDX-License-Identifier: Apache-2.0
// The entry points that 'bench.sh native' publishes. Each needs its own executable, which contains only the code that it can reach.
using System.Text.Json.Serialization;
using Swarm.Client;
using Swarm.Jobs;

namespace SmallHost;

internal static class EmptyApp
{
    public static Task Main(string[] args) => MeasureAsync(WebApplication.CreateSlimBuilder(args), static _ => Task.CompletedTask);

    /// <summary>Starts the application, does its work, and prints its memory in bytes after five idle seconds.</summary>
    public static async Task MeasureAsync(WebApplicationBuilder builder, Func<IServiceProvider, Task> work)
    {
        builder.Logging.SetMinimumLevel(LogLevel.Error);
        await using WebApplication app = builder.Build();
        app.MapGet("/", () => "Hello");
        await app.StartAsync();
        await work(app.Services);
        await Task.Delay(TimeSpan.FromSeconds(5));
        Console.WriteLine(Environment.WorkingSet);
        await app.StopAsync();
    }
}

internal static class JobsApp
{
    public static Task Main(string[] args)
    {
        WebApplicationBuilder builder = WebApplication.CreateSlimBuilder(args);
        builder.Services.AddSwarmNode(builder.Configuration.GetSection("Swarm")).AddJob<Mail, MailHandler>(MailJson.Default.Mail);
        return EmptyApp.MeasureAsync(builder, static services => services.GetRequiredService<IJobClient>().EnqueueAsync(new Mail(7)));
    }
}

internal static class ContainersApp
{
    public static Task Main(string[] args)
    {
        WebApplicationBuilder builder = WebApplication.CreateSlimBuilder(args);
        builder.Services.AddSwarmNodeCore(builder.Configuration.GetSection("Swarm")).UseDockerExecutor();
        return EmptyApp.MeasureAsync(builder, RunAsync);
    }

    private static async Task RunAsync(IServiceProvider services)
    {
        SwarmClient swarm = services.GetRequiredService<SwarmClient>();
        RunResult result = await swarm.RunAsync(RunBuilder.Image("swarm-test:latest").Command("echo", "hi"));
        if (result.ExitCode != 0)
        {
            throw new InvalidOperationException($"The container failed: {result.Outcome}");
        }
    }
}

internal sealed record Mail(int Order);

internal sealed class MailHandler : IJobHandler<Mail>
{
    public Task HandleAsync(Mail job, JobAttempt attempt, CancellationToken cancellationToken) => Task.CompletedTask;
}

[JsonSerializable(typeof(Mail))]
internal sealed partial class MailJson : JsonSerializerContext;
