// SPDX-License-Identifier: Apache-2.0
using System.Net;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Swarm.Client;
using Swarm.Hosting.Internal;
using Swarm.Jobs;
using Swarm.Rpc;
using Swarm.Runtime;
using Swarm.Samples.Swarmctl;

// The value of --socket is the address that was passed to the node as --Control.
if (args is ["swarmctl", .. string[] command])
{
    static SwarmClient Connect(string address) => new(new PlainConnection(address, RpcTrust.Unverified).Invoker);

    return await App.RunAsync(new Cli(Console.Out, Console.Error, TimeProvider.System, Connect, live: false), command);
}

HostApplicationBuilder builder = Host.CreateApplicationBuilder(args);
IPEndPoint control = IPEndPoint.Parse(builder.Configuration["Control"]!);
builder.Logging.AddSimpleConsole(static console => console.SingleLine = true);
builder
    .Services.AddSingleton(TestIssuer.Instance)
    .AddSingleton<INodeTransport>(services => new PlainTransport(services.GetRequiredService<ILoggerFactory>(), control))
    .AddSwarmNode(builder.Configuration.GetSection("Node"))
    .AddReplicated<Mailer>("mailer", replicas: 3)
    .AddLeaderOnly<Billing>()
    .AddSchedule<Report>("report", cron: "30 3 * * *");
await builder.Build().RunAsync();
return 0;

internal sealed class Mailer(InProcessTaskContext task) : BackgroundService
{
    protected override Task ExecuteAsync(CancellationToken stoppingToken)
    {
        Console.WriteLine($"{task.TaskName} runs");
        return Task.Delay(Timeout.InfiniteTimeSpan, TimeProvider.System, stoppingToken);
    }
}

internal sealed class Billing : BackgroundService
{
    protected override Task ExecuteAsync(CancellationToken stoppingToken)
    {
        Console.WriteLine($"billing runs, Windows: {OperatingSystem.IsWindows()}");
        return Task.Delay(Timeout.InfiniteTimeSpan, TimeProvider.System, stoppingToken);
    }
}

internal sealed class Report : IJobHandler
{
    public Task HandleAsync(JobAttempt attempt, CancellationToken cancellationToken)
    {
        Console.WriteLine("report runs");
        return Task.CompletedTask;
    }
}
