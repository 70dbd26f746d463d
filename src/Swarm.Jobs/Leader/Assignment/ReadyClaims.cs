// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Jobs;

/// <summary>The claims of one work that only wait for capacity or a limit. Its queue updates it. Not thread-safe.</summary>
internal sealed class ReadyClaims
{
    public int Count { get; set; }

    /// <summary>Gets the lanes whose partitions are below their limits, in the order in which they are served.</summary>
    public SortedSet<QueueIndex.Lane> Permitted { get; } = new(QueueIndex.Lane.ByRank);

    /// <summary>Gets the claim that starts next. Null if there is none, or partition limits hold up all of them.</summary>
    public ClaimEntry? First => Permitted.Min?.Claims.Min;
}
