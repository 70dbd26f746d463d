// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics;

namespace Peers;

/// <summary>A member of a replicated key-value store. Every Raft library gets the same table and the same callers.</summary>
internal abstract class RaftHost : CommandHost
{
    private const int Keys = 5_000;
    private static readonly TimeSpan PhaseDuration = TimeSpan.FromSeconds(2);

    protected KeyValueTable Table { get; } = new();

    protected abstract bool IsLeader { get; }

    protected abstract ValueTask WriteAsync(byte[] command);

    protected abstract ValueTask ReadAsync(long key);

    protected override async Task<double> ExecuteAsync(string command, int count) =>
        command switch
        {
            "leaders" => IsLeader ? 1 : 0,
            "keys" => Table.Count,
            "writes" => await MeasureAsync(count, key => WriteAsync(KeyValueTable.CreateCommand(key))),
            "reads" => await MeasureAsync(count, ReadAsync),
            _ => throw new ArgumentException($"unknown command '{command}'"),
        };

    /// <summary>Returns the completed calls per second.</summary>
    private static async Task<double> MeasureAsync(int callers, Func<long, ValueTask> call)
    {
        var time = Stopwatch.StartNew();
        int[] counts = await Task.WhenAll(Enumerable.Range(0, callers).Select(_ => Task.Run(() => CallAsync())));
        return counts.Sum() / time.Elapsed.TotalSeconds;

        async Task<int> CallAsync()
        {
            int completed = 0;
            for (; time.Elapsed < PhaseDuration; completed++)
            {
                await call(Random.Shared.Next(Keys));
            }

            return completed;
        }
    }
}
