// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using Swarm.Core;
using Xunit.Sdk;

namespace Swarm.Testing.Tests.Histories;

/// <summary>
/// Runs all operations in random order on simulated clusters. Use <c>eng/checks/simulate.sh histories</c> to run any number of seeds or to
/// replay one.
/// </summary>
public sealed class RandomHistoryTests
{
    private const int AllSeeds = 50;
    private const int DefaultSteps = 60;

    // The script sets this variable.
    private static readonly string? Steps = Environment.GetEnvironmentVariable("SWARM_HISTORY_STEPS");

    [Fact]
    public void AllOperations_InRandomOrder_KeepAllRules()
    {
        ulong[] seeds = TestSeeds.Of(fast: 3, all: AllSeeds);
        int count = seeds.Length;
        int steps = int.Parse(Steps ?? $"{DefaultSteps}", CultureInfo.InvariantCulture);
        var failures = new List<string>();
        var counts = new SortedDictionary<string, int>(StringComparer.Ordinal);
        foreach (ulong seed in seeds)
        {
            try
            {
                foreach ((string name, int times) in RandomHistory.Run(seed, steps))
                {
                    counts[name] = counts.GetValueOrDefault(name) + times;
                }
            }
            catch (Exception e) when (e is XunitException or SwarmException or InvalidOperationException or TimeoutException)
            {
                // Keep going with the other seeds: their failures show whether there is one cause or several.
                failures.Add(e.Message.StartsWith("seed ", StringComparison.Ordinal) ? e.Message : $"seed {seed}: {e}");
            }
        }

        foreach ((string name, int times) in counts)
        {
            TestContext.Current.TestOutputHelper?.WriteLine($"{times, 8} {name}");
        }

        Assert.True(failures.Count == 0, $"{failures.Count} of {count} seeds failed\n{string.Join("\n\n", failures.Take(5))}");

        // A kind of step that never had an effect was not tested.
        if (count >= AllSeeds)
        {
            Assert.All(RandomHistory.Operations, operation => Assert.Contains(operation.Name, counts.Keys));
            Assert.Contains("checks of leftovers", counts.Keys);
            Assert.Contains("starts with data", counts.Keys);
            Assert.Contains("reads beside the writer", counts.Keys);
            Assert.Contains("moves that start first", counts.Keys);
            Assert.Contains("tasks created beside canaries", counts.Keys);
        }
    }
}
