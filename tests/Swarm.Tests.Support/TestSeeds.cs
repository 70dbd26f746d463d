// SPDX-License-Identifier: Apache-2.0
using System.Globalization;

namespace Swarm.Tests;

/// <summary>Selects simulation seeds.</summary>
/// <remarks>
/// The fast suite uses fixed seeds. Set SWARM_SEEDS to a seed or range such as <c>1234</c> or <c>1-5000</c> to choose your own, to
/// <c>random</c> for the long suite's larger, partly random set, or to <c>quick</c> for a small sample.
/// </remarks>
internal static class TestSeeds
{
    private const int FirstRandom = 1_000_000;

    private static readonly string Setting = Environment.GetEnvironmentVariable("SWARM_SEEDS") ?? "";

    /// <summary>Gets whether this run includes random seeds, as the long suite does.</summary>
    public static bool AreRandom => Setting == "random";

    /// <summary>Gets whether SWARM_SEEDS names a seed or a range.</summary>
    public static bool AreExplicit => Setting is not ("" or "quick" or "random");

    /// <summary>Gets whether this is the quick run of a plain <c>./test.sh</c>, which samples seeds and leaves out slow tests.</summary>
    public static bool IsQuickRun => Setting == "quick";

    /// <summary>Gets a simulation's seeds for this run. Unless chosen explicitly, each fits in an <see cref="int"/>.</summary>
    /// <param name="fast">The number of seeds in the fast suite. The quick run uses the first quarter, rounded up.</param>
    /// <param name="all">The number of fixed seeds in the long suite, which adds a quarter as many random seeds.</param>
    /// <param name="failedBefore">Regression seeds that have exposed bugs. The quick run may skip them.</param>
    public static ulong[] Of(int fast, int all, params ulong[] failedBefore)
    {
        if (AreExplicit)
        {
            return ParseRange(Setting);
        }

        if (IsQuickRun && fast > 0)
        {
            return [.. Range(1, (fast + 3) / 4)];
        }

        if (!AreRandom)
        {
            return [.. Range(1, fast), .. failedBefore];
        }

        return [.. Range(1, all), .. failedBefore, .. Range((ulong)Random.Shared.Next(FirstRandom, int.MaxValue - all), all / 4)];
    }

    /// <summary>Selects a test size, such as an iteration count, for the current suite.</summary>
    /// <param name="fast">The size in the fast suite.</param>
    /// <param name="all">The size in the long suite.</param>
    public static int Size(int fast, int all) => AreRandom ? all : fast;

    /// <summary>Runs a simulation for each seed, including the seed in any failure message.</summary>
    public static void ForEach(this ulong[] seeds, Action<ulong> simulate)
    {
        foreach (ulong seed in seeds)
        {
            try
            {
                simulate(seed);
            }
            catch (Exception e)
            {
                throw new InvalidOperationException($"Seed {seed} failed. To reproduce it, set SWARM_SEEDS={seed}. {e.Message}", e);
            }
        }
    }

    private static ulong[] ParseRange(string text)
    {
        string[] ends = text.Split('-');
        if (
            ends.Length > 2
            || !ulong.TryParse(ends[0], CultureInfo.InvariantCulture, out ulong first)
            || !ulong.TryParse(ends[^1], CultureInfo.InvariantCulture, out ulong last)
            || last < first
        )
        {
            throw new InvalidOperationException(
                $"SWARM_SEEDS is '{text}'. Set it to a seed such as 1234, a range such as 1-5000, quick or random."
            );
        }

        return [.. Range(first, checked((int)(last - first + 1)))];
    }

    private static IEnumerable<ulong> Range(ulong first, int count) => Enumerable.Range(0, count).Select(i => first + (ulong)i);
}
