// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Core.Internal;

namespace Swarm.Manager;

/// <summary>Selects the slots to remove when a service has too many.</summary>
internal static class ScaleDownOrder
{
    /// <summary>Selects slots of a service. If its tasks stay with their data, the highest slots are first, as in a StatefulSet of Kubernetes.</summary>
    /// <remarks>Otherwise a slot that waits for its data would be removed, and a newer slot with an empty volume would take its place.</remarks>
    public static List<SlotKey> Choose(
        ServiceSpec service,
        SortedDictionary<SlotKey, SlotInfo> slots,
        int excess,
        IReadOnlySet<ulong> busy
    ) =>
        LocalVolumes.GetSources(service.Task).Any(source => LocalVolumes.MustStay(service, source))
            ? [.. slots.Keys.Reverse().Take(excess)]
            : Choose(slots, excess, busy);

    /// <summary>Selects slots on the nodes with the most tasks of the service first, so that the remaining tasks are well spread.</summary>
    /// <remarks>
    /// As in Kubernetes, slots without a node are before all others, and then slots whose task does not run. Busy slots are last. On equal nodes, slots with a higher
    /// number are first.
    /// </remarks>
    /// <param name="slots">The slots in use, in order.</param>
    /// <param name="excess">The number of slots to remove. It must not exceed the number of slots.</param>
    /// <param name="busy">The numbers of the slots that have clients or work. Null if that is unknown.</param>
    /// <returns>The slots, in the order of removal.</returns>
    public static List<SlotKey> Choose(IEnumerable<KeyValuePair<SlotKey, SlotInfo>> slots, int excess, IReadOnlySet<ulong>? busy = null)
    {
        // Number the tasks on each node in the order in which they would be kept: running tasks first, then low slots. Tasks with the
        // highest numbers are removed.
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
