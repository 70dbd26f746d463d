// SPDX-License-Identifier: Apache-2.0
using Swarm.Runtime;

namespace EmbeddedHost;

/// <summary>One copy of the service. While it runs, requests to <c>http://greeter</c> can go to the web server of its host.</summary>
internal sealed class Greeter(InProcessTaskContext task, IConfiguration configuration) : BackgroundService
{
    protected override Task ExecuteAsync(CancellationToken stoppingToken)
    {
        task.ReportPort(new Uri(configuration["urls"] ?? "http://localhost:5000").Port, "http");
        Console.WriteLine($"copy {task.Slot} starts here");
        return Task.Delay(Timeout.InfiniteTimeSpan, stoppingToken);
    }
}
