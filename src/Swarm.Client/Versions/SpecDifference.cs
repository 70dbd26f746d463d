// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;

namespace Swarm.Client;

/// <summary>Produces a human-readable, field-by-field diff of two specs. Thread-safe.</summary>
/// <remarks>
/// List items have no key, so a changed item appears as a removal and an addition. Secrets and configs are keyed by their original name, so
/// a version change appears as a single difference.
/// </remarks>
public static class SpecDifference
{
    private static readonly Dictionary<string, string> NoNames = [];

    /// <summary>Gets the differences between two specs.</summary>
    /// <param name="before">The old spec.</param>
    /// <param name="after">The new spec.</param>
    /// <param name="names">
    /// Maps secret, config and volume IDs to names, because process specs contain only IDs. Default: null, which shows the IDs.
    /// </param>
    /// <returns>The differences in field order, or an empty list if the specs are equal.</returns>
    public static IReadOnlyList<SpecChange> Between(
        ServiceSpec before,
        ServiceSpec after,
        IReadOnlyDictionary<string, string>? names = null
    )
    {
        ArgumentNullException.ThrowIfNull(before);
        ArgumentNullException.ThrowIfNull(after);
        var old = new SpecValues(before, names ?? NoNames);
        var now = new SpecValues(after, names ?? NoNames);
        ILookup<string, string> oldValues = old.GetValues(now);
        ILookup<string, string> newValues = now.GetValues(old);
        var changes = new List<SpecChange>();
        foreach (string path in oldValues.Concat(newValues).Select(static v => v.Key).Distinct(StringComparer.Ordinal))
        {
            string[] removed = Without(oldValues[path], newValues[path]);
            string[] added = Without(newValues[path], oldValues[path]);
            if (removed.Length == 1 && added.Length == 1 && oldValues[path].Count() == 1 && newValues[path].Count() == 1)
            {
                changes.Add(new SpecChange(path, removed[0], added[0]));
                continue;
            }

            changes.AddRange(removed.Select(value => new SpecChange(path, value, null)));
            changes.AddRange(added.Select(value => new SpecChange(path, null, value)));
        }

        return changes;
    }

    // Multiset difference: each value in others cancels only one occurrence, so duplicates count.
    private static string[] Without(IEnumerable<string> values, IEnumerable<string> others)
    {
        List<string> left = [.. others];
        return [.. values.Where(value => !left.Remove(value))];
    }
}
