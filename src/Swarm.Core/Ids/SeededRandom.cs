// SPDX-License-Identifier: Apache-2.0
using System.Numerics;

namespace Swarm.Core;

/// <summary>A pseudorandom number generator. A given seed produces the same sequence on every machine.</summary>
/// <remarks>
/// The algorithm is xoshiro256** (Blackman and Vigna, "Scrambled linear pseudorandom number generators", 2018), seeded by splitmix64. Do
/// not use it for keys, tokens or nonces. Not thread-safe.
/// </remarks>
public sealed class SeededRandom
{
    private ulong _s0,
        _s1,
        _s2,
        _s3;

    /// <summary>Creates a generator from a seed.</summary>
    /// <param name="seed">The seed. Equal seeds produce identical sequences.</param>
    public SeededRandom(ulong seed)
    {
        _s0 = SplitMix64(ref seed);
        _s1 = SplitMix64(ref seed);
        _s2 = SplitMix64(ref seed);
        _s3 = SplitMix64(ref seed);
    }

    /// <summary>Creates a generator from a two-part seed, such as a leadership term and a command number.</summary>
    /// <param name="seed">The first part of the seed.</param>
    /// <param name="stream">The second part. Different pairs produce independent sequences.</param>
    public SeededRandom(ulong seed, ulong stream)
        : this(Mix(seed, stream)) { }

    /// <summary>Gets the next 64 random bits.</summary>
    /// <returns>A random 64-bit value.</returns>
    public ulong NextUInt64()
    {
        ulong result = BitOperations.RotateLeft(_s1 * 5, 7) * 9;
        ulong t = _s1 << 17;
        _s2 ^= _s0;
        _s3 ^= _s1;
        _s1 ^= _s2;
        _s0 ^= _s3;
        _s2 ^= t;
        _s3 = BitOperations.RotateLeft(_s3, 45);
        return result;
    }

    /// <summary>Returns a uniformly distributed random integer, using Lemire's method.</summary>
    /// <param name="bound">The exclusive upper bound. Must be at least 1.</param>
    /// <returns>A value from 0 to <paramref name="bound"/> − 1.</returns>
    /// <exception cref="ArgumentOutOfRangeException">The bound is less than 1.</exception>
    public int Next(int bound)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(bound, 1);
        uint range = (uint)bound;
        uint threshold = (0u - range) % range;
        while (true)
        {
            ulong product = (NextUInt64() >> 32) * range;
            if ((uint)product >= threshold)
            {
                return (int)(product >> 32);
            }
        }
    }

    /// <summary>Returns a random floating-point number with a resolution of 2⁻⁵³.</summary>
    /// <returns>A value in the range [0, 1).</returns>
    public double NextDouble() => (NextUInt64() >> 11) * (1.0 / (1UL << 53));

    /// <summary>Returns a random duration within the specified range.</summary>
    /// <param name="min">The inclusive lower bound.</param>
    /// <param name="max">The upper bound, exclusive unless the bounds are equal.</param>
    /// <returns>A duration with 100 ns resolution.</returns>
    public TimeSpan NextTimeSpan(TimeSpan min, TimeSpan max) =>
        TimeSpan.FromTicks(min.Ticks + (long)((max.Ticks - min.Ticks) * NextDouble()));

    /// <summary>Fills a buffer with random bytes.</summary>
    /// <param name="destination">The buffer to fill.</param>
    public void NextBytes(Span<byte> destination)
    {
        while (!destination.IsEmpty)
        {
            ulong bits = NextUInt64();
            for (int i = 0; i < 8 && !destination.IsEmpty; i++, bits >>= 8)
            {
                destination[0] = (byte)bits;
                destination = destination[1..];
            }
        }
    }

    /// <summary>Creates a new generator seeded with this generator's next value.</summary>
    /// <returns>The new generator.</returns>
    public SeededRandom Fork() => new(NextUInt64());

    private static ulong Mix(ulong seed, ulong stream)
    {
        ulong s = seed;
        ulong a = SplitMix64(ref s);
        s = a ^ stream;
        return SplitMix64(ref s);
    }

    private static ulong SplitMix64(ref ulong state)
    {
        ulong z = state += 0x9E3779B97F4A7C15;
        z = (z ^ (z >> 30)) * 0xBF58476D1CE4E5B9;
        z = (z ^ (z >> 27)) * 0x94D049BB133111EB;
        return z ^ (z >> 31);
    }
}
