// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics;
using Swarm.Jobs;

namespace Swarm.Samples.Shop;

/// <summary>
/// A per-tenant worker. Prints when it starts and stops, using timestamps that are comparable across processes on one machine.
/// </summary>
internal sealed class TenantSync(KeyContext tenant) : BackgroundService
{
    public string Status => $"{tenant.Key} is running in process {Environment.ProcessId} with fencing token {tenant.FencingToken}";

    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        Console.WriteLine($"start {tenant.Key} {tenant.FencingToken} {Stopwatch.GetTimestamp()}");
        await Task.Delay(Timeout.InfiniteTimeSpan, stoppingToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        Console.WriteLine($"stop {tenant.Key} {tenant.FencingToken} {Stopwatch.GetTimestamp()}");
    }
}
