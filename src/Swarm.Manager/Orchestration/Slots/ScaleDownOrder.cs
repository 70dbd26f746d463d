// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Core.Internal;

namespace Swarm.Manager;

/// <summary>Selects the slots to remove when a service has too many.</summary>
internal static class ScaleDownOrder
{
    /// <summary>
    /// Selects the slots to remove. If tasks are pinned to their data, the highest slots go first, as in a Kubernetes StatefulSet.
    /// </summary>
    /// <remarks>Otherwise, a slot waiting for its data could be removed in favor of a newer one with an empty volume.</remarks>
    public static List<SlotKey> Choose(
        ServiceSpec service,
        SortedDictionary<SlotKey, SlotInfo> slots,
        int excess,
        IReadOnlySet<ulong> busy
    ) =>
        LocalVolumes.GetSources(service.Task).Any(source => LocalVolumes.IsPinned(service, source))
            ? [.. slots.Keys.Reverse().Take(excess)]
            : Choose(slots, excess, busy);

    /// <summary>
    /// Selects the slots to remove, starting with the nodes that run the most replicas so that the rest stay evenly spread.
    /// </summary>
    /// <remarks>
    /// As in Kubernetes, unassigned slots go first, followed by those whose task isn't running. Busy slots go last. Ties go to the higher
    /// slot number.
    /// </remarks>
    /// <param name="slots">The slots in use, in order.</param>
    /// <param name="excess">The number of slots to remove. It must not exceed the number of slots.</param>
    /// <param name="busy">The numbers of the slots that are serving clients or doing work, or null if unknown.</param>
    /// <returns>The slots, in removal order.</returns>
    public static List<SlotKey> Choose(IEnumerable<KeyValuePair<SlotKey, SlotInfo>> slots, int excess, IReadOnlySet<ulong>? busy = null)
    {
        // Number each node's tasks by retention priority (running, then busy, then lowest slot), and remove the highest numbers first.
        var copies = new Dictionary<string, int>(StringComparer.Ordinal);
        var ranked = new List<(bool IsStopped, bool IsIdle, int Copy, SlotKey Key)>();
        var kept = slots.OrderByDescending(static s => s.Value.IsRunning).ThenBy(s => IsIdle(s.Key)).ThenBy(static s => s.Key);
        foreach ((SlotKey key, SlotInfo info) in kept)
        {
            int copy = int.MaxValue;
            if (info.NodeId.Length > 0)
            {
                copy = copies[info.NodeId] = copies.GetValueOrDefault(info.NodeId) + 1;
            }

            ranked.Add((!info.IsRunning, IsIdle(key), copy, key));
        }

        ranked.Sort();
        ranked.Reverse();
        return [.. ranked.Take(excess).Select(static r => r.Key)];

        bool IsIdle(SlotKey key) => busy?.Contains(key.Slot) != true;
    }
}
