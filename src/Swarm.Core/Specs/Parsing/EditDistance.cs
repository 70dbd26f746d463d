// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Core;

/// <summary>Measures string similarity for "did you mean" suggestions. Thread-safe.</summary>
internal static class EditDistance
{
    /// <summary>
    /// Counts the insertions, deletions, substitutions and transpositions between two strings (optimal string alignment distance).
    /// </summary>
    /// <param name="first">The first string.</param>
    /// <param name="second">The second string.</param>
    /// <returns>A value from 0, for equal strings, up to the length of the longer string.</returns>
    internal static int Between(string first, string second)
    {
        int[] beforeLast = [],
            last = [.. Enumerable.Range(0, second.Length + 1)];
        for (int i = 1; i <= first.Length; i++)
        {
            int[] row = new int[second.Length + 1];
            row[0] = i;
            for (int j = 1; j <= second.Length; j++)
            {
                int replaced = last[j - 1] + (first[i - 1] == second[j - 1] ? 0 : 1);
                row[j] = Math.Min(replaced, Math.Min(last[j], row[j - 1]) + 1);
                if (i > 1 && j > 1 && first[i - 1] == second[j - 2] && first[i - 2] == second[j - 1])
                {
                    row[j] = Math.Min(row[j], beforeLast[j - 2] + 1);
                }
            }

            beforeLast = last;
            last = row;
        }

        return last[^1];
    }
}
