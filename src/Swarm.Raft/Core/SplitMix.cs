// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft;

/// <summary>
/// A seeded splitmix64 generator for election timeouts (Steele, Lea, Flood, "Fast splittable pseudorandom number generators", 2014).
/// </summary>
internal sealed class SplitMix(ulong seed)
{
    private ulong _state = seed;

    /// <summary>Returns a number in [0, bound). The modulo bias is negligible for small bounds.</summary>
    internal int Next(int bound) => (int)(NextUInt64() % (ulong)bound);

    internal ulong NextUInt64() => Mix(_state += 0x9e3779b97f4a7c15);

    /// <summary>
    /// Scrambles the bits of a number. Mix seeds before use: related seeds can yield shifted copies of one sequence, so members could keep
    /// drawing the same timeouts.
    /// </summary>
    internal static ulong Mix(ulong z)
    {
        z = (z ^ (z >> 30)) * 0xbf58476d1ce4e5b9;
        z = (z ^ (z >> 27)) * 0x94d049bb133111eb;
        return z ^ (z >> 31);
    }
}
