// SPDX-License-Identifier: Apache-2.0
using System.Collections.Concurrent;
using System.Diagnostics;
using System.Globalization;

namespace Swarm.Tests.Hosts;

/// <summary>Runs <see cref="Scenario"/>s in parallel, one per CPU.</summary>
/// <param name="create">Creates the scenario for a seed.</param>
/// <param name="report">Receives progress and failure messages. It is never called concurrently.</param>
internal sealed class SimulatedScenarios(ulong[] seeds, Func<ulong, Scenario> create, Action<string> report)
{
    // Shrinking reruns a scenario about 20 times, and multiple failures usually share a cause, so only shrink a few.
    private const int MaxShrunk = 5;
    private const int MaxLines = 300;
    private const int Reports = 50;
    private readonly ConcurrentQueue<ulong> _failed = new();
    private readonly Stopwatch _time = new();
    private readonly Lock _gate = new();
    private readonly SortedDictionary<string, int> _effects = new(StringComparer.Ordinal);
    private int _started;
    private int _finished;

    /// <summary>
    /// Asserts that the scenario passes for every seed. If a single seed is selected explicitly, prints its full history.
    /// </summary>
    /// <typeparam name="TKind">The action kinds. To ensure coverage, each must take effect at least once in a full run.</typeparam>
    /// <param name="fast">The number of seeds in the fast suite.</param>
    /// <param name="all">The number of seeds in the long suite.</param>
    /// <param name="create">Creates the scenario for a seed.</param>
    /// <param name="failedBefore">Regression seeds that have exposed bugs.</param>
    public static void AssertPass<TKind>(int fast, int all, Func<ulong, Scenario> create, params ulong[] failedBefore)
        where TKind : struct, Enum => AssertPass(Enum.GetNames<TKind>(), fast, all, create, failedBefore);

    /// <summary>Like the other overload, with the names of the effects that a full run must have.</summary>
    public static void AssertPass(string[] effects, int fast, int all, Func<ulong, Scenario> create, params ulong[] failedBefore)
    {
        // A scenario takes seconds, so only the long suite repeats all that have ever failed.
        ulong[] seeds = TestSeeds.Of(fast, all, TestSeeds.AreRandom ? failedBefore : []);
        if (TestSeeds.AreExplicit && seeds is [ulong seed])
        {
            Replay(create(seed));
            return;
        }

        var reports = new List<string>();
        var scenarios = new SimulatedScenarios(seeds, create, TestSeeds.AreExplicit ? Console.WriteLine : reports.Add);
        ConcurrentQueue<ulong> failed = scenarios.Run();

        Assert.True(failed.IsEmpty, $"failed seeds: {string.Join(", ", failed)}\n{string.Join('\n', reports)}");
        if (seeds.Length >= all)
        {
            Assert.All(effects, kind => Assert.Contains(kind, scenarios._effects.Keys));
        }
    }

    private static void Replay(Scenario scenario)
    {
        // eng/checks/simulate.sh sets this variable.
        if (Environment.GetEnvironmentVariable("SWARM_SIM_ACTIONS") is { } actions)
        {
            string[] indexes = actions.Split(',', StringSplitOptions.RemoveEmptyEntries);
            scenario = scenario with { Kept = [.. indexes.Select(static index => int.Parse(index, CultureInfo.InvariantCulture))] };
        }

        SimulatedResult result = scenario.Run(keepsLogs: true);

        // The test runner hides the output of successful tests.
        Console.WriteLine(result.History);
        Assert.True(result.Error is null, result.Error);
    }

    // Returns the seeds that failed.
    private ConcurrentQueue<ulong> Run()
    {
        _time.Start();

        // Each simulation is single-threaded and needs a dedicated thread.
        Thread[] threads = [.. Enumerable.Range(0, Math.Min(Environment.ProcessorCount, seeds.Length)).Select(_ => new Thread(RunSeeds))];
        Array.ForEach(threads, static thread => thread.Start());
        Array.ForEach(threads, static thread => thread.Join());

        // Shrinking takes minutes, so do it only after all failures have been reported.
        foreach (ulong seed in _failed.Take(MaxShrunk))
        {
            Report(Describe(create(seed).Shrink()));
        }

        Report($"actions with an effect: {string.Join(", ", _effects.Select(static e => $"{e.Key} {e.Value}"))}");
        return _failed;
    }

    private void RunSeeds()
    {
        int count = seeds.Length;
        for (int next = Interlocked.Increment(ref _started); next <= count; next = Interlocked.Increment(ref _started))
        {
            Scenario scenario = create(seeds[next - 1]);
            SimulatedResult result = scenario.Run();
            AddEffects(result.Effects);
            if (result.Error is { } error)
            {
                _failed.Enqueue(scenario.Seed);
                Report($"seed {scenario.Seed}: {error}");
            }

            int finished = Interlocked.Increment(ref _finished);
            if (finished * Reports / count > (finished - 1) * Reports / count && count > Reports)
            {
                Report($"{finished} of {count} seeds after {_time.Elapsed:hh\\:mm\\:ss}, {_failed.Count} failed");
            }
        }
    }

    private static string Describe(Scenario scenario)
    {
        SimulatedResult result = scenario.Run(keepsLogs: true);
        return $"seed {scenario.Seed}: {result.Error}\n{string.Join('\n', result.History.Split('\n').TakeLast(MaxLines))}\n"
            + $"to reproduce: eng/checks/simulate.sh {scenario.Name} {scenario.Seed} 1 {string.Join(',', scenario.Kept)}";
    }

    private void AddEffects(IReadOnlyDictionary<string, int> effects)
    {
        lock (_gate)
        {
            foreach ((string kind, int count) in effects)
            {
                _effects[kind] = _effects.GetValueOrDefault(kind) + count;
            }
        }
    }

    private void Report(string text)
    {
        lock (_gate)
        {
            report(text);
        }
    }
}
