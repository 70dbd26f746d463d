// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Store.Trees;

/// <summary>Compares two versions of a tree.</summary>
internal static class TreeComparison
{
    /// <summary>
    /// Finds the keys with different values, in order. Skips the nodes that both trees share. So the time depends on the number of changed
    /// nodes, not on the size of the trees.
    /// </summary>
    public static IEnumerable<TreeDifference<TKey, TValue>> Compare<TKey, TValue>(Tree<TKey, TValue> before, Tree<TKey, TValue> after)
        where TKey : struct, ITreeKey<TKey>
        where TValue : class
    {
        var old = new TreeCursor<TKey, TValue>(before);
        var current = new TreeCursor<TKey, TValue>(after);
        while (!old.IsAtEnd || !current.IsAtEnd)
        {
            if (old.Subtree is not null && ReferenceEquals(old.Subtree, current.Subtree))
            {
                old.Skip();
                current.Skip();
                continue;
            }

            // The cursor with the lower position goes on, until both are at the same key. A subtree is entered as late as possible, because
            // the other tree can contain the same subtree at a later position.
            int order = old.CompareTo(current);
            if (TryEnter(old, current, order))
            {
                continue;
            }

            TValue? oldValue = order <= 0 ? old.Value : null;
            TValue? newValue = order >= 0 ? current.Value : null;
            if (!Equals(oldValue, newValue))
            {
                yield return new(order <= 0 ? old.Key : current.Key, oldValue, newValue);
            }

            if (order <= 0)
            {
                old.Skip();
            }

            if (order >= 0)
            {
                current.Skip();
            }
        }
    }

    // Enters the subtree at the lower position. At equal positions, enters the higher subtree, or both. Returns false if the next step is
    // to read entries.
    private static bool TryEnter<TKey, TValue>(TreeCursor<TKey, TValue> old, TreeCursor<TKey, TValue> current, int order)
        where TKey : struct, ITreeKey<TKey>
    {
        bool enterOld = old.Subtree is not null && (order < 0 || (order == 0 && old.Height >= current.Height));
        bool enterCurrent = current.Subtree is not null && (order > 0 || (order == 0 && current.Height >= old.Height));
        if (enterOld)
        {
            old.Enter();
        }

        if (enterCurrent)
        {
            current.Enter();
        }

        return enterOld || enterCurrent;
    }
}

/// <summary>A key with different values in two trees.</summary>
/// <param name="Before">The value in the first tree. Null if the first tree does not contain the key.</param>
/// <param name="After">The value in the second tree. Null if the second tree does not contain the key.</param>
internal readonly record struct TreeDifference<TKey, TValue>(TKey Key, TValue? Before, TValue? After)
    where TKey : struct, ITreeKey<TKey>
    where TValue : class;
