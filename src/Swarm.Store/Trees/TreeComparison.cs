// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Store.Trees;

/// <summary>Compares two versions of a tree.</summary>
internal static class TreeComparison
{
    /// <summary>
    /// Finds the keys whose values differ, in order. Shared nodes are skipped, so the cost depends on the number of changed nodes rather
    /// than the tree size.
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

            // Advance whichever cursor is behind until both reach the same key. Descend as late as possible, because the other cursor may
            // yet reach the same shared subtree.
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

    // Descends with the cursor that is behind. On a tie, descends into the taller subtree, or both if their heights match. Returns false if
    // entries should be compared next.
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
/// <param name="Before">The value in the first tree, or null if the key is absent.</param>
/// <param name="After">The value in the second tree, or null if the key is absent.</param>
internal readonly record struct TreeDifference<TKey, TValue>(TKey Key, TValue? Before, TValue? After)
    where TKey : struct, ITreeKey<TKey>
    where TValue : class;
