// SPDX-License-Identifier: Apache-2.0
using CsCheck;
using Swarm.Store.Trees;

namespace Swarm.Store.Tests.Trees;

public sealed class TreeComparisonTests
{
    private const int Large = 100_000;

    // A small key space causes many replacements and removals; a large one causes deep trees.
    private static readonly Gen<(int Kind, int Key)[]> Histories = Gen.Int[1, 3000]
        .SelectMany(keys => Gen.Select(Gen.Int[0, 9], Gen.Int[0, keys]).Array[0, 3000]);

    [Fact]
    public void Compare_AnyTwoVersions_FindsExactlyTheDifferences() =>
        Gen.Select(Histories, Histories)
            .Seeded()
            .Sample(
                (first, second) =>
                {
                    var tree = default(Tree<CountedKey, string>);
                    var model = new SortedDictionary<int, string>();
                    Apply(first, "a", ref tree, model);
                    Tree<CountedKey, string> before = tree;
                    var modelBefore = new SortedDictionary<int, string>(model);
                    Apply(second, "b", ref tree, model);

                    Assert.Equal(Expected(modelBefore, model), Found(before, tree));
                    Assert.Equal(Expected(model, modelBefore), Found(tree, before));
                    Assert.Empty(TreeComparison.Compare(tree, tree));
                },
                iter: 200
            );

    [Fact]
    public void Compare_ValuesOfFewKeysChanged_ReadsOnlyTheirNodes()
    {
        Tree<CountedKey, string> before = Fill();
        Tree<CountedKey, string> after = before;
        object owner = new();
        for (int i = 0; i < 10; i++)
        {
            after = after.Set(new(i * 9_999), "new", owner);
        }

        Assert.Equal(10, CountComparisons(before, after, max: 1_000));
    }

    [Fact]
    public void Compare_FewKeysAddedAndRemoved_ReadsOnlyTheirNodes()
    {
        Tree<CountedKey, string> before = Fill();
        Tree<CountedKey, string> after = before;
        object owner = new();
        for (int i = 0; i < 100; i++)
        {
            after = after.Set(new(Large + i), "new", owner).Remove(new(50_000 + i), owner);
        }

        Assert.Equal(200, CountComparisons(before, after, max: 3_000));
        Assert.Equal(200, CountComparisons(after, before, max: 3_000));
    }

    private static Tree<CountedKey, string> Fill()
    {
        var tree = default(Tree<CountedKey, string>);
        object owner = new();
        for (int i = 0; i < Large; i++)
        {
            tree = tree.Set(new(i), "old", owner);
        }

        return tree;
    }

    private static int CountComparisons(Tree<CountedKey, string> before, Tree<CountedKey, string> after, int max)
    {
        CountedKey.Comparisons = 0;
        int differences = TreeComparison.Compare(before, after).Count();
        Assert.InRange(CountedKey.Comparisons, 1, max);
        return differences;
    }

    private static void Apply(
        (int Kind, int Key)[] history,
        string prefix,
        ref Tree<CountedKey, string> tree,
        SortedDictionary<int, string> model
    )
    {
        object owner = new();
        foreach ((int kind, int key) in history)
        {
            if (kind <= 5)
            {
                string value = prefix + kind;
                tree = tree.Set(new(key), value, owner);
                model[key] = value;
            }
            else
            {
                tree = tree.Remove(new(key), owner);
                model.Remove(key);
            }
        }
    }

    private static IEnumerable<(int Key, string? Before, string? After)> Expected(
        SortedDictionary<int, string> before,
        SortedDictionary<int, string> after
    ) =>
        before
            .Keys.Union(after.Keys)
            .Order()
            .Select(key => (key, before.GetValueOrDefault(key), after.GetValueOrDefault(key)))
            .Where(found => found.Item2 != found.Item3);

    private static IEnumerable<(int Key, string? Before, string? After)> Found(
        Tree<CountedKey, string> before,
        Tree<CountedKey, string> after
    ) => TreeComparison.Compare(before, after).Select(found => (found.Key.Number, found.Before, found.After));

    private readonly record struct CountedKey(int Number) : ITreeKey<CountedKey>
    {
        // Tests in a class run sequentially. CsCheck samples use multiple threads, so they do not read this counter.
        public static int Comparisons { get; set; }

        public static int Compare(in CountedKey a, in CountedKey b)
        {
            Comparisons++;
            return a.Number.CompareTo(b.Number);
        }
    }
}
