// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics;

namespace Load.Scale;

/// <summary>A replicated store in three processes. One client calls its leader over mutual TLS.</summary>
internal interface IWriteTarget : IDisposable
{
    IEnumerable<Process> Processes { get; }

    Task StartAsync(CancellationToken limit);

    /// <summary>Overwrites a caller's value and waits until a quorum has stored it.</summary>
    Task WriteAsync(int caller);
}

/// <summary>Measures each program's write throughput in turn.</summary>
internal static class WriteComparison
{
    public const int MaxCallers = 128;
    public const int ValueBytes = 1024;

    // Long enough for JIT compilation to settle.
    private static readonly TimeSpan WarmUp = TimeSpan.FromSeconds(15);
    private static readonly TimeSpan Duration = TimeSpan.FromSeconds(3);

    /// <param name="programs">Option and path pairs, such as --etcd PATH.</param>
    public static async Task RunAsync(string[] programs)
    {
        var comparison = new Comparison();
        var targets = new List<(string Name, IWriteTarget Target)>();
        try
        {
            foreach (string[] program in programs.Chunk(2))
            {
                targets.Add(Create(program));
                using var limit = new CancellationTokenSource(TimeSpan.FromMinutes(2));
                await targets[^1].Target.StartAsync(limit.Token);
                await MeasureAsync(targets[^1].Target, callers: 16, WarmUp);
            }

            // Interleave the programs so that drift in machine speed affects them all. The idle ones use little CPU time.
            for (int run = 0; run < Comparison.Runs; run++)
            {
                foreach (int callers in new[] { 1, 16, MaxCallers })
                {
                    foreach ((string name, IWriteTarget target) in targets)
                    {
                        (double rate, double cpu) = await MeasureAsync(target, callers, Duration);
                        comparison.Add($"writes per second, callers: {callers}", name, rate);
                        comparison.Add($"CPU time of the servers for each, µs, callers: {callers}", name, cpu);
                    }
                }
            }
        }
        finally
        {
            targets.ForEach(static target => target.Target.Dispose());
        }

        comparison.Print();
    }

    private static (string Name, IWriteTarget Target) Create(string[] program)
    {
        if (program is ["--etcd", var path])
        {
            return ("etcd", new EtcdTarget(path));
        }

        var options = ScaleOptions.Parse([.. program, "--managers", "3", "join"]);
        return (options.Name, new ManagerTarget(options));
    }

    private static async Task<(double Rate, double Microseconds)> MeasureAsync(IWriteTarget target, int callers, TimeSpan duration)
    {
        double GetCpuTime() => target.Processes.Sum(static process => process.TotalProcessorTime.TotalMicroseconds);

        double before = GetCpuTime();
        var time = Stopwatch.StartNew();
        int writes = 0;
        await Task.WhenAll(Enumerable.Range(0, callers).Select(CallAsync));
        return (writes / time.Elapsed.TotalSeconds, (GetCpuTime() - before) / writes);

        async Task CallAsync(int caller)
        {
            while (time.Elapsed < duration)
            {
                await target.WriteAsync(caller);
                Interlocked.Increment(ref writes);
            }
        }
    }
}
