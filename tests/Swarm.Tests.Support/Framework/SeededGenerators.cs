// SPDX-License-Identifier: Apache-2.0
using CsCheck;

namespace Swarm.Tests;

/// <summary>Makes CsCheck generators deterministic. By default, they produce different values on every run.</summary>
internal static class SeededGenerators
{
    /// <summary>
    /// Returns a deterministic generator, except in the long suite, where values stay random (see <see cref="TestSeeds"/>).
    /// </summary>
    /// <param name="generator">The generator. Call <c>Sample</c> on the result.</param>
    /// <param name="failedBefore">Failing seeds that CsCheck reported in the long suite. The fast suite replays them first.</param>
    public static Gen<T> Seeded<T>(this Gen<T> generator, params string[] failedBefore) =>
        TestSeeds.AreRandom ? generator : new FixedValues<T>(generator, failedBefore);

    private sealed class FixedValues<T>(Gen<T> generator, string[] failedBefore) : Gen<T>
    {
        private int _count;

        // CsCheck calls this concurrently, so derive each value's seed from its index alone.
        public override T Generate(PCG pcg, Size? min, out Size size)
        {
            int number = Interlocked.Increment(ref _count) - 1;
            PCG seeded = number < failedBefore.Length ? PCG.Parse(failedBefore[number]) : new PCG(1, Spread(number));
            return generator.Generate(seeded, min, out size);
        }

        // Scramble the index with the splitmix64 finalizer. PCG's first output comes directly from its seed and would be 0 for all small
        // seeds.
        private static ulong Spread(int number)
        {
            ulong bits = (ulong)(number + 1) * 0x9E3779B97F4A7C15;
            bits = (bits ^ (bits >> 30)) * 0xBF58476D1CE4E5B9;
            bits = (bits ^ (bits >> 27)) * 0x94D049BB133111EB;
            return bits ^ (bits >> 31);
        }
    }
}
