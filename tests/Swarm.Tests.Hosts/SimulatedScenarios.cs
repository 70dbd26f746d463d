// SPDX-License-Identifier: Apache-2.0
using System.Collections.Concurrent;
using System.Diagnostics;
using System.Globalization;

namespace Swarm.Tests.Hosts;

/// <summary>Runs many <see cref="Scenario"/>s at the same time, one on each CPU.</summary>
/// <param name="create">Creates the scenario of a seed.</param>
/// <param name="report">Receives the progress and each failure, one call at a time.</param>
internal sealed class SimulatedScenarios(ulong[] seeds, Func<ulong, Scenario> create, Action<string> report)
{
    // To find the shortest scenario, a failed scenario runs about 20 times. If many scenarios fail, they usually fail for the same reason.
    private const int MaxShrunk = 5;
    private const int MaxLines = 300;
    private const int Reports = 50;
    private readonly ConcurrentQueue<ulong> _failed = new();
    private readonly Stopwatch _time = new();
    private readonly Lock _gate = new();
    private readonly SortedDictionary<string, int> _effects = new(StringComparer.Ordinal);
    private int _started;
    private int _ended;

    /// <summary>Runs the seeds of a test, and fails if one of them fails. A single chosen seed prints everything that happens.</summary>
    /// <typeparam name="TKind">The kinds of actions. If all seeds run, each kind must have an effect. Otherwise it was not tested.</typeparam>
    /// <param name="fast">The number of seeds in the fast level.</param>
    /// <param name="all">The number of seeds in the long level.</param>
    /// <param name="create">Creates the scenario of a seed.</param>
    /// <param name="failedBefore">Seeds that have found a fault.</param>
    public static void AssertPass<TKind>(int fast, int all, Func<ulong, Scenario> create, params ulong[] failedBefore)
        where TKind : struct, Enum
    {
        ulong[] seeds = TestSeeds.Of(fast, all, failedBefore);
        if (TestSeeds.AreChosen && seeds is [ulong seed])
        {
            Replay(create(seed));
            return;
        }

        var reports = new List<string>();
        var scenarios = new SimulatedScenarios(seeds, create, TestSeeds.AreChosen ? Console.WriteLine : reports.Add);
        ConcurrentQueue<ulong> failed = scenarios.Run();

        Assert.True(failed.IsEmpty, $"failed seeds: {string.Join(", ", failed)}\n{string.Join('\n', reports)}");
        if (seeds.Length >= all)
        {
            Assert.All(Enum.GetNames<TKind>(), kind => Assert.Contains(kind, scenarios._effects.Keys));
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

        // A simulation uses only one thread, and must not share it with other work.
        Thread[] threads = [.. Enumerable.Range(0, Math.Min(Environment.ProcessorCount, seeds.Length)).Select(_ => new Thread(RunSeeds))];
        Array.ForEach(threads, static thread => thread.Start());
        Array.ForEach(threads, static thread => thread.Join());

        // Shrinking takes minutes, so it must not delay the news of a failure.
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

            int ended = Interlocked.Increment(ref _ended);
            if (ended * Reports / count > (ended - 1) * Reports / count && count > Reports)
            {
                Report($"{ended} of {count} seeds after {_time.Elapsed:hh\\:mm\\:ss}, {_failed.Count} failed");
            }
        }
    }

    private static string Describe(Scenario scenario)
    {
        SimulatedResult result = scenario.Run(keepsLogs: true);
        return $"seed {scenario.Seed}: {result.Error}\n{string.Join('\n', result.History.Split('\n').TakeLast(MaxLines))}\n"
            + $"repeat: eng/checks/simulate.sh {scenario.Name} {scenario.Seed} 1 {string.Join(',', scenario.Kept)}";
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
