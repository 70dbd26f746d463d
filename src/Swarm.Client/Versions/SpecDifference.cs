// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;

namespace Swarm.Client;

/// <summary>Compares specs field by field, for people. Thread-safe.</summary>
/// <remarks>
/// A value in a list has no name. So a changed value of a list is two differences: the old value is missing, and there is a new value.
/// Secrets and configs have the name of their first version, so another version is one difference.
/// </remarks>
public static class SpecDifference
{
    private static readonly Dictionary<string, string> NoNames = [];

    /// <summary>Gets the differences between two specs.</summary>
    /// <param name="before">The old spec.</param>
    /// <param name="after">The new spec.</param>
    /// <param name="names">
    /// The names of secrets, configs and volumes by their ids. The specs of processes contain only the ids. Default: null, which shows the ids.
    /// </param>
    /// <returns>The differences, in the order of the fields. Empty if the specs are equal.</returns>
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

    // Removes each value once, so that a value that a list contains twice counts twice.
    private static string[] Without(IEnumerable<string> values, IEnumerable<string> others)
    {
        List<string> left = [.. others];
        return [.. values.Where(value => !left.Remove(value))];
    }
}
