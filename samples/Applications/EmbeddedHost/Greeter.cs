// SPDX-License-Identifier: Apache-2.0
using Swarm.Runtime;

namespace EmbeddedHost;

/// <summary>A service replica. While it is running, requests to <c>http://greeter</c> can be routed to its host's web server.</summary>
internal sealed class Greeter(InProcessTaskContext task, IConfiguration configuration) : BackgroundService
{
    protected override Task ExecuteAsync(CancellationToken stoppingToken)
    {
        task.ReportPort(new Uri(configuration["urls"] ?? "http://localhost:5000").Port, "http");
        Console.WriteLine($"replica {task.Slot} started on this host");
        return Task.Delay(Timeout.InfiniteTimeSpan, stoppingToken);
    }
}
