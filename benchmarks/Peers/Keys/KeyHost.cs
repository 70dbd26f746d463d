// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics;

namespace Peers;

/// <summary>
/// Handles commands from <see cref="KeyScenario"/>. Actors activate on their first message, so a host calls each key until it responds.
/// </summary>
internal abstract class KeyHost : CommandHost
{
    // Keeps calls to the killed host from waiting for the library's default timeout.
    protected static readonly TimeSpan CallTimeout = TimeSpan.FromSeconds(1);

    private const int ParallelCalls = 500;

    private static readonly TimeSpan RetryDelay = TimeSpan.FromMilliseconds(250);
    private static readonly TimeSpan MaxRetryTime = TimeSpan.FromSeconds(100);
    private static int _starts;
    private static int _stops;

    public static void RecordStart() => Interlocked.Increment(ref _starts);

    public static void RecordStop() => Interlocked.Increment(ref _stops);

    /// <summary>Counts the hosts that are eligible for keys, as seen by this host.</summary>
    protected abstract Task<int> CountMembersAsync();

    protected abstract Task CallAsync(string key);

    protected override async Task<double> ExecuteAsync(string command, int count) =>
        command switch
        {
            "keys" => await StartKeysAsync(count),
            "members" => await CountMembersAsync(),
            "running" => _starts - _stops,
            "stops" => _stops,
            "memory" => Environment.WorkingSet / 1024.0 / 1024,
            _ => throw new ArgumentException($"unknown command '{command}'"),
        };

    private async Task<int> StartKeysAsync(int count)
    {
        var options = new ParallelOptions { MaxDegreeOfParallelism = ParallelCalls };
        await Parallel.ForAsync(0, count, options, (i, cancel) => StartKeyAsync($"tenant-{i}.example.com", cancel));
        return count;
    }

    private async ValueTask StartKeyAsync(string key, CancellationToken cancel)
    {
        long started = Stopwatch.GetTimestamp();
        while (true)
        {
            try
            {
                await CallAsync(key);
                return;
            }
            catch (Exception) when (Stopwatch.GetElapsedTime(started) < MaxRetryTime)
            {
                await Task.Delay(RetryDelay, cancel);
            }
        }
    }
}
