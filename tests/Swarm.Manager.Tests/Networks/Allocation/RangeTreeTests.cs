// SPDX-License-Identifier: Apache-2.0
using CsCheck;

namespace Swarm.Manager.Tests.Orchestration.Allocation;

public sealed class RangeTreeTests
{
    private const int Bits = 6;
    private const int Size = 1 << Bits;

    // Each operation adds or removes a range, given as a number and a length.
    private static readonly Gen<(bool Adds, int Number, int Length)[]> Histories = Gen.Select(
        Gen.Bool,
        Gen.Int[0, Size - 1],
        Gen.Int[0, Bits]
    ).Array[0, 60];

    [Fact]
    public void Tree_AnyHistory_EqualsAListOfNumbers() =>
        Histories
            .Seeded()
            .Sample(
                history =>
                {
                    var tree = new RangeTree(Bits);
                    int[] uses = new int[Size];
                    var added = new List<(int First, int Length)>();
                    foreach ((bool adds, int number, int length) in history)
                    {
                        (int First, int Length) part = (number & -(Size >> length), length);
                        if (!adds && added.Count > 0)
                        {
                            part = added[number % added.Count];
                            added.Remove(part);
                            tree.Remove((uint)part.First, part.Length);
                            Count(uses, part, -1);
                        }
                        else if (length > 1)
                        {
                            added.Add(part);
                            tree.Add((uint)part.First, part.Length);
                            Count(uses, part, 1);
                        }

                        AssertEqual(uses, tree, number);
                    }
                },
                iter: 300
            );

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    [InlineData(128)]
    public void Tree_OfAnySize_FindsItsLastNumber(int bits)
    {
        UInt128 last = bits == 0 ? UInt128.Zero : UInt128.MaxValue >> (128 - bits);
        var tree = new RangeTree(bits);
        Assert.Equal(last, tree.FindFree(bits, last));

        tree.Add(last, bits);

        Assert.Null(tree.FindFree(bits, last));
        Assert.True(tree.Overlaps(last, bits));
        tree.Remove(last, bits);
        Assert.False(tree.Overlaps(UInt128.Zero, 0));
    }

    private static void Count(int[] uses, (int First, int Length) part, int change)
    {
        for (int i = 0; i < Size >> part.Length; i++)
        {
            uses[part.First + i] += change;
        }
    }

    private static void AssertEqual(int[] uses, RangeTree tree, int from)
    {
        for (int length = 0; length <= Bits; length++)
        {
            int size = Size >> length;
            UInt128? free = null;
            for (int first = Size - size; first >= 0; first -= size)
            {
                bool isUsed = uses.AsSpan(first, size).ContainsAnyExcept(0);
                Assert.Equal(isUsed, tree.Overlaps((uint)first, length));
                free = !isUsed && first >= from ? (UInt128)(uint)first : free;
            }

            Assert.Equal(free, tree.FindFree(length, (uint)from));
        }
    }
}
