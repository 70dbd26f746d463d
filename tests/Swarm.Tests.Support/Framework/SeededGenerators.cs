// SPDX-License-Identifier: Apache-2.0
using CsCheck;

namespace Swarm.Tests;

/// <summary>Makes the values of CsCheck the same in each run. By itself, CsCheck selects new random values each time.</summary>
internal static class SeededGenerators
{
    /// <summary>Gets a generator with fixed values. In the long level, the values are random: see <see cref="TestSeeds"/>.</summary>
    /// <param name="generator">The generator. Call <c>Sample</c> on the result.</param>
    /// <param name="failedBefore">Seeds that CsCheck has printed in the long level. Their values come first in the fast level.</param>
    public static Gen<T> Seeded<T>(this Gen<T> generator, params string[] failedBefore) =>
        TestSeeds.AreRandom ? generator : new FixedValues<T>(generator, failedBefore);

    private sealed class FixedValues<T>(Gen<T> generator, string[] failedBefore) : Gen<T>
    {
        private int _count;

        // CsCheck calls this from several threads. So each value has its own seed, which depends only on its number.
        public override T Generate(PCG pcg, Size? min, out Size size)
        {
            int number = Interlocked.Increment(ref _count) - 1;
            PCG seeded = number < failedBefore.Length ? PCG.Parse(failedBefore[number]) : new PCG(1, Spread(number));
            return generator.Generate(seeded, min, out size);
        }

        // The first output of PCG comes directly from its seed, and small seeds would all give 0. This is the last step of splitmix64.
        private static ulong Spread(int number)
        {
            ulong bits = (ulong)(number + 1) * 0x9E3779B97F4A7C15;
            bits = (bits ^ (bits >> 30)) * 0xBF58476D1CE4E5B9;
            bits = (bits ^ (bits >> 27)) * 0x94D049BB133111EB;
            return bits ^ (bits >> 31);
        }
    }
}
