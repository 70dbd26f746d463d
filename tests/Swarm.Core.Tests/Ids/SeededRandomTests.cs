// SPDX-License-Identifier: Apache-2.0
using CsCheck;

namespace Swarm.Core.Tests;

public sealed class SeededRandomTests
{
    [Fact]
    public void SameSeed_SameNumbers_OnEveryMachine()
    {
        // Do not change these numbers: they determine what each recorded seed does.
        var random = new SeededRandom(42);
        ulong[] first = [random.NextUInt64(), random.NextUInt64(), random.NextUInt64()];

        Assert.Equal([1546998764402558742UL, 6990951692964543102UL, 12544586762248559009UL], first);
    }

    [Fact]
    public void Next_StaysBelowTheBound() =>
        Gen.Select(Gen.ULong, Gen.Int[1, int.MaxValue])
            .Seeded()
            .Sample(
                (seed, bound) =>
                {
                    var random = new SeededRandom(seed);
                    for (int i = 0; i < 50; i++)
                    {
                        Assert.InRange(random.Next(bound), 0, bound - 1);
                    }
                }
            );

    [Fact]
    public void Next_IsEven()
    {
        var random = new SeededRandom(7);
        int[] counts = new int[10];
        for (int i = 0; i < 100_000; i++)
        {
            counts[random.Next(10)]++;
        }

        // With nine degrees of freedom, a chi-square above 27.9 has a probability of 1 in 1000. The seed is fixed.
        Assert.InRange(counts.Sum(c => Math.Pow(c - 10_000, 2) / 10_000), 0, 27.9);
    }

    [Fact]
    public void Next_BoundZero_IsRejected() => Assert.Throws<ArgumentOutOfRangeException>(() => new SeededRandom(1).Next(0));

    [Fact]
    public void NextTimeSpan_StaysBetweenItsBounds() =>
        Gen.Select(Gen.ULong, Gen.Int[0, 1000], Gen.Int[0, 1000])
            .Seeded()
            .Sample(
                (seed, min, more) =>
                {
                    TimeSpan from = TimeSpan.FromMilliseconds(min);
                    TimeSpan to = from + TimeSpan.FromMilliseconds(more);
                    Assert.InRange(new SeededRandom(seed).NextTimeSpan(from, to), from, to);
                }
            );

    [Fact]
    public void Streams_OfPairs_HaveNothingInCommon()
    {
        var seen = new HashSet<ulong>();
        for (ulong term = 0; term < 30; term++)
        {
            for (ulong command = 0; command < 30; command++)
            {
                Assert.True(seen.Add(new SeededRandom(term, command).NextUInt64()));
            }
        }
    }

    [Fact]
    public void NextBytes_AnyLength_IsFilledByTheSameStream()
    {
        byte[] long1 = new byte[37];
        byte[] long2 = new byte[37];
        new SeededRandom(9).NextBytes(long1);
        new SeededRandom(9).NextBytes(long2);

        Assert.Equal(long1, long2);
        Assert.NotEqual(new byte[37], long1);
    }
}
