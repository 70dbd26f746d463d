// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Core;

/// <summary>Compares names, to suggest the right one after a spelling mistake. Thread-safe.</summary>
internal static class EditDistance
{
    /// <summary>
    /// Gets the number of missing, additional, wrong and exchanged characters between two texts (optimal string alignment distance).
    /// </summary>
    /// <param name="first">A text.</param>
    /// <param name="second">Another text.</param>
    /// <returns>0 for equal texts. At most the length of the longer text.</returns>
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
