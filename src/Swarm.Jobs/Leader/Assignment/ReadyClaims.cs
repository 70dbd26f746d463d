// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Jobs;

/// <summary>One kind's claims that are blocked only by capacity or a limit. Maintained by its queue. Not thread-safe.</summary>
internal sealed class ReadyClaims
{
    public int Count { get; set; }

    /// <summary>Gets the lanes whose partitions are below their limits, in the order in which they are served.</summary>
    public SortedSet<QueueIndex.Lane> Permitted { get; } = new(QueueIndex.Lane.ByRank);

    /// <summary>Gets the next claim to start, or null if there is none or all are blocked by partition limits.</summary>
    public ClaimEntry? First => Permitted.Min?.Claims.Min;
}
