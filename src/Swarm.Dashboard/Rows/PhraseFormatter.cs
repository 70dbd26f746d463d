// SPDX-License-Identifier: Apache-2.0
using System.Globalization;

namespace Swarm.Dashboard.Rows;

/// <summary>Formats counts and lists for user-facing messages.</summary>
internal static class PhraseFormatter
{
    // Keeps sentences to a readable length.
    private const int MaxNames = 4;

    /// <summary>Formats a count, such as "1 task" or "2 tasks".</summary>
    public static string Count(long number, string noun) =>
        string.Create(CultureInfo.InvariantCulture, $"{number:N0} {noun}{(number == 1 ? "" : "s")}");

    /// <summary>Formats a list, such as "a, b and c". Long lists are truncated with "and N others".</summary>
    public static string List(IReadOnlyList<string> items, int limit = MaxNames)
    {
        string[] shown =
            items.Count <= limit
                ? [.. items]
                : [.. items.Take(limit - 1), string.Create(CultureInfo.InvariantCulture, $"{items.Count - limit + 1} others")];
        return shown.Length < 2 ? string.Concat(shown) : $"{string.Join(", ", shown[..^1])} and {shown[^1]}";
    }

    /// <summary>Formats a count per name, most frequent first, such as "2 on node-1 and 1 on node-3".</summary>
    public static string CountBy(IEnumerable<string> names, string preposition)
    {
        (string Name, int Count)[] groups =
        [
            .. names
                .GroupBy(static n => n, StringComparer.Ordinal)
                .Select(static g => (g.Key, g.Count()))
                .OrderByDescending(static g => g.Item2)
                .ThenBy(static g => g.Key, StringComparer.Ordinal),
        ];
        int listed = groups.Length <= MaxNames ? groups.Length : MaxNames - 1;
        List<string> parts =
        [
            .. groups.Take(listed).Select(g => string.Create(CultureInfo.InvariantCulture, $"{g.Count} {preposition} {g.Name}")),
        ];
        if (listed < groups.Length)
        {
            int others = groups.Skip(listed).Sum(static g => g.Count);
            parts.Add(string.Create(CultureInfo.InvariantCulture, $"{others} {preposition} {groups.Length - listed} other nodes"));
        }

        return List(parts);
    }
}
