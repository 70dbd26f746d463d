// SPDX-License-Identifier: Apache-2.0
using CsCheck;
using Swarm.Store.Trees;

namespace Swarm.Store.Tests.Trees;

public sealed class TreeTests
{
    // A small key space causes many replacements and removals; a large one causes deep trees.
    private static readonly Gen<(int Keys, (int Kind, int Key)[] Operations)> Histories = Gen.Int[1, 3000]
        .SelectMany(keys => Gen.Select(Gen.Int[0, 9], Gen.Int[0, keys]).Array[0, 4000].Select(ops => (keys, ops)));

    [Fact]
    public void Tree_AnyHistory_EqualsASortedDictionaryAndKeepsOldSnapshots() =>
        Histories
            .Seeded()
            .Sample(
                history =>
                {
                    var model = new SortedDictionary<string, int>(StringComparer.Ordinal);
                    var tree = default(Tree<IdKey, int>);
                    object owner = new();
                    var snapshots = new List<(Tree<IdKey, int> Tree, KeyValuePair<string, int>[] Model)>();
                    int step = 0;
                    foreach ((int kind, int number) in history.Operations)
                    {
                        string key = Key(number);
                        step++;
                        if (kind == 0)
                        {
                            // A new owner freezes the tree: later writes must not modify the existing nodes.
                            owner = new();
                            if (snapshots.Count < 20)
                            {
                                snapshots.Add((tree, [.. model]));
                            }
                        }
                        else if (kind <= 5)
                        {
                            tree = tree.Set(new(key), step, owner);
                            model[key] = step;
                        }
                        else
                        {
                            tree = tree.Remove(new(key), owner);
                            model.Remove(key);
                        }
                    }

                    AssertEqual(model, tree);
                    foreach ((Tree<IdKey, int> old, KeyValuePair<string, int>[] expected) in snapshots)
                    {
                        AssertEqual(expected, old);
                    }
                },
                iter: 150
            );

    [Fact]
    public void From_AnyKey_StartsAtTheFirstKeyNotBelow() =>
        Gen.Select(Gen.Int[0, 500].Array[0, 600], Gen.Int[0, 500])
            .Seeded()
            .Sample(
                (numbers, context) =>
                {
                    var tree = default(Tree<IdKey, int>);
                    object owner = new();
                    foreach (int number in numbers)
                    {
                        tree = tree.Set(new(Key(number)), number, owner);
                    }

                    var found = new List<int>();
                    foreach ((IdKey _, int value) in tree.From(new(Key(context))))
                    {
                        found.Add(value);
                    }

                    Assert.Equal(numbers.Where(n => n >= context).Distinct().Order(), found);
                },
                iter: 300
            );

    [Fact]
    public void Remove_EverythingInAnyOrder_LeavesAnEmptyTree() =>
        Gen.Shuffle(Enumerable.Range(0, 2000).ToArray())
            .Seeded()
            .Sample(
                order =>
                {
                    var tree = default(Tree<IdKey, int>);
                    object owner = new();
                    for (int i = 0; i < order.Length; i++)
                    {
                        tree = tree.Set(new(Key(i)), i, owner);
                    }

                    foreach (int number in order)
                    {
                        Assert.True(tree.TryGet(new(Key(number)), out int value));
                        Assert.Equal(number, value);
                        tree = tree.Remove(new(Key(number)), owner);
                        Assert.False(tree.TryGet(new(Key(number)), out _));
                    }

                    Assert.Equal(0, tree.Count);
                    Assert.False(tree.GetEnumerator().MoveNext());
                },
                iter: 10
            );

    [Theory]
    [InlineData(1_000, 3)]
    [InlineData(20_000, 4)]
    public void Set_ExistingKeyOfAFrozenTree_CopiesOneNodeOfEachLevelWithoutItsKeys(int entries, int levels)
    {
        const int arrayOfReferences = 24 + (8 * TreeNode<IdKey, string>.Capacity);
        var tree = default(Tree<IdKey, string>);
        object owner = new();
        for (int i = 0; i < entries; i++)
        {
            tree = tree.Set(new(Key(i)), "old", owner);
        }

        var key = new IdKey(Key(entries / 2));
        object next = new();
        long before = GC.GetAllocatedBytesForCurrentThread();
        Tree<IdKey, string> changed = tree.Set(key, "new", next);
        long bytes = GC.GetAllocatedBytesForCurrentThread() - before;

        Assert.True(changed.TryGet(key, out string? value) && value == "new");
        Assert.InRange(bytes, levels * arrayOfReferences, levels * (arrayOfReferences + 100));
    }

    [Fact]
    public void IndexKey_Compares_PartByPartOrdinally()
    {
        IndexKey[] ordered =
        [
            new("", "", 0, "b"),
            new("", "", 9, "a"),
            new("", "A", 0, "a"),
            new("A", "", 0, "z"),
            new("Z", "", 0, "a"),
            new("a", "", 0, "a"),
        ];
        for (int i = 0; i < ordered.Length; i++)
        {
            for (int j = 0; j < ordered.Length; j++)
            {
                Assert.Equal(i.CompareTo(j), Math.Sign(IndexKey.Compare(ordered[i], ordered[j])));
            }
        }
    }

    private static string Key(int number) => number.ToString("x8", System.Globalization.CultureInfo.InvariantCulture);

    private static void AssertEqual(IReadOnlyCollection<KeyValuePair<string, int>> expected, Tree<IdKey, int> tree)
    {
        Assert.Equal(expected.Count, tree.Count);
        var all = new List<KeyValuePair<string, int>>();
        foreach ((IdKey key, int value) in tree)
        {
            all.Add(new(key.Id, value));
        }

        Assert.Equal(expected, all);
        foreach ((string key, int value) in expected)
        {
            Assert.True(tree.TryGet(new(key), out int found));
            Assert.Equal(value, found);
        }
    }
}
