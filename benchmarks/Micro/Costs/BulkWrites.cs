// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics;
using Micro.Managers;
using Swarm.Api;
using Swarm.Api.Objects;

namespace Micro.Costs;

/// <summary>Bulk-creates objects on three full, disk-backed managers, 1,000 per command.</summary>
internal static class BulkWrites
{
    private const int Objects = 1_000;
    private const int Callers = 8;

    private static readonly TimeSpan WarmUp = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan Duration = TimeSpan.FromSeconds(10);

    /// <summary>Measures the cost per object. Allocations are summed across all three managers.</summary>
    public static async System.Threading.Tasks.Task<Cost> MeasureAsync()
    {
        string directory = Path.Combine(BenchmarkDisk.Root, $"swarm-costs-{Environment.ProcessId}");
        await using ManagerCluster cluster = await ManagerCluster.StartAsync(directory, 3);
        await WriteAsync(cluster, WarmUp);
        long bytes = GC.GetTotalAllocatedBytes();
        long started = Stopwatch.GetTimestamp();
        int objects = await WriteAsync(cluster, Duration);
        return new Cost(Stopwatch.GetElapsedTime(started).TotalMicroseconds, GC.GetTotalAllocatedBytes() - bytes).Per(objects);
    }

    private static async Task<int> WriteAsync(ManagerCluster cluster, TimeSpan time)
    {
        long started = Stopwatch.GetTimestamp();
        int[] objects = await System.Threading.Tasks.Task.WhenAll(
            Enumerable
                .Range(0, Callers)
                .Select(async caller =>
                {
                    int created = 0;
                    for (; Stopwatch.GetElapsedTime(started) < time; created += Objects)
                    {
                        await cluster.Leader.SubmitAsync("benchmark", tx =>
                        {
                            for (int i = 0; i < Objects; i++)
                            {
                                var annotations = new Annotations { Name = $"bulk-{tx.EntryIndex}-{caller}-{i}" };
                                tx.Create(
                                    new Config
                                    {
                                        Id = tx.Ids.NewId(),
                                        Spec = new ConfigSpec { Annotations = annotations },
                                    }
                                );
                            }
                        });
                    }

                    return created;
                })
        );
        return objects.Sum();
    }
}
