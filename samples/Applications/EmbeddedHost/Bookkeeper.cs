// SPDX-License-Identifier: Apache-2.0
using Swarm.Jobs;

namespace EmbeddedHost;

/// <summary>Work that runs on at most one host at a time.</summary>
internal sealed class Bookkeeper(LeaderContext term) : BackgroundService
{
    protected override Task ExecuteAsync(CancellationToken stoppingToken)
    {
        Console.WriteLine($"term {term.FencingToken} started on this host");
        return Task.Delay(Timeout.InfiniteTimeSpan, stoppingToken);
    }
}
