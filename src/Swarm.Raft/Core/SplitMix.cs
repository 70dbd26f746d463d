// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft;

/// <summary>
/// A random generator with a seed, for election timeouts: splitmix64 (Steele, Lea, Flood, "Fast splittable pseudorandom number generators",
/// 2014).
/// </summary>
internal sealed class SplitMix(ulong seed)
{
    private ulong _state = seed;

    /// <summary>Returns a number from 0 to bound − 1. The result has a small bias, which does not matter for small bounds.</summary>
    internal int Next(int bound) => (int)(NextUInt64() % (ulong)bound);

    internal ulong NextUInt64() => Mix(_state += 0x9e3779b97f4a7c15);

    /// <summary>
    /// Mixes all bits of a number. Generators with similar seeds return the same sequence, only shifted. So seeds must be mixed first.
    /// Otherwise several members could draw the same timeouts forever.
    /// </summary>
    internal static ulong Mix(ulong z)
    {
        z = (z ^ (z >> 30)) * 0xbf58476d1ce4e5b9;
        z = (z ^ (z >> 27)) * 0x94d049bb133111eb;
        return z ^ (z >> 31);
    }
}
