// SPDX-License-Identifier: Apache-2.0
using System.Collections.Concurrent;
using System.Diagnostics;

namespace Load.Hosts;

/// <summary>The job workload, shared by Swarm and the libraries it is compared with.</summary>
internal abstract class JobHost : CommandHost
{
    /// <summary>The rate of the "trickle" command, across all hosts.</summary>
    public const int TrickleJobsPerSecond = 50;

    private static readonly ConcurrentQueue<double> Latencies = new();
    private static int _handled;
    private int _callers;
    private int _hosts = HostGroup.Size;

    public static void Record(Mail request)
    {
        if (request.Sent > 0)
        {
            Latencies.Enqueue(Stopwatch.GetElapsedTime(request.Sent).TotalMilliseconds);
        }

        CountHandled();
    }

    public static void CountHandled() => Interlocked.Increment(ref _handled);

    /// <summary>Runs one caller, which waits for each job to be stored before creating the next.</summary>
    protected abstract Task EnqueueAsync(int requests, Func<Mail> create);

    protected override async Task<double> ExecuteAsync(string command, int count)
    {
        switch (command)
        {
            case "callers":
                _callers = count;
                return 0;
            case "hosts":
                _hosts = count;
                return 0;
            case "enqueue":
                await Task.WhenAll(Enumerable.Range(0, _callers).Select(_ => EnqueueAsync(count, static () => new Mail(Sent: 0))));
                return 0;
            case "probe":
                // The monotonic clock is shared by all processes on a machine.
                await EnqueueAsync(1, static () => new Mail(Stopwatch.GetTimestamp()));
                return 0;
            case "forget-latencies":
                Latencies.Clear();
                return 0;
            case "trickle":
                return await TrickleAsync(TimeSpan.FromSeconds(count));
            case "handled":
                return _handled;
            case "latency":
                return Latencies.Median();
            case "slowest":
                return Latencies.DefaultIfEmpty().Max();
            default:
                throw new ArgumentException($"unknown command '{command}'");
        }
    }

    // Calls do not wait for each other, and jitter keeps the hosts from calling in lockstep. Returns the number of jobs.
    private async Task<int> TrickleAsync(TimeSpan duration)
    {
        TimeSpan interval = TimeSpan.FromSeconds(_hosts) / TrickleJobsPerSecond;
        var calls = new List<Task>();
        var time = Stopwatch.StartNew();
        while (calls.Count * interval < duration)
        {
            TimeSpan left = ((calls.Count + Random.Shared.NextDouble()) * interval) - time.Elapsed;
            await Task.Delay(left > TimeSpan.Zero ? left : TimeSpan.Zero);
            calls.Add(EnqueueAsync(1, static () => new Mail(Stopwatch.GetTimestamp())));
        }

        await Task.WhenAll(calls);
        return calls.Count;
    }
}
