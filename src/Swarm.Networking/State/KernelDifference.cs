// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Networking.State;

/// <summary>One change from the current state to the desired state.</summary>
/// <param name="Before">The current entry, or null for an addition.</param>
/// <param name="After">The desired entry, or null for a removal.</param>
internal readonly record struct KernelChange(KernelEntry? Before, KernelEntry? After)
{
    /// <summary>The desired entry, or the current one for a removal.</summary>
    public KernelEntry Entry => After ?? Before!;

    public override string ToString() =>
        (Before, After) switch
        {
            (null, _) => $"add {After}",
            (_, null) => $"remove {Before}",
            _ => $"set {After} (was {Before})",
        };
}

/// <summary>Computes the difference between two lists of entries, without any I/O.</summary>
internal static class KernelDifference
{
    /// <summary>
    /// Gets the changes in the order to apply them: removals, then additions and updates. Entries are removed before their dependencies and
    /// added after them. Removals implied by a parent's removal are omitted.
    /// </summary>
    /// <returns>The changes, or an empty list if both sides have the same entries, regardless of order.</returns>
    public static List<KernelChange> Between(IEnumerable<KernelEntry> present, IEnumerable<KernelEntry> desired)
    {
        var before = new Dictionary<object, KernelEntry>();
        foreach (KernelEntry entry in present)
        {
            before[entry.Key] = entry;
        }

        var made = new List<KernelChange>();
        foreach (KernelEntry entry in desired)
        {
            if (!before.Remove(entry.Key, out KernelEntry? old))
            {
                made.Add(new KernelChange(null, entry));
            }
            else if (!old.Equals(entry))
            {
                made.Add(new KernelChange(old, entry));
            }
        }

        var changes = new List<KernelChange>();
        if (before.Count > 0)
        {
            changes.AddRange(
                before
                    .Values.Where(e => e.Parent is not { } parent || !before.ContainsKey(parent))
                    .OrderByDescending(static e => e.Order)
                    .Select(static e => new KernelChange(e, null))
            );
        }

        changes.AddRange(made.OrderBy(static c => c.Entry.Order));
        return changes;
    }
}
