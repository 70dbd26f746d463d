// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>Limits the memory that custom resources take on every manager.</summary>
/// <remarks>Measuring scans them all, so it happens outside the store's writer. Writes that are in flight can overshoot the limits.</remarks>
internal readonly record struct CustomResourceUsage(int Count, long Bytes)
{
    public const int MaxCount = 10_000;
    public const int MaxMebibytes = 32;

    public static CustomResourceUsage Measure(IStoreReader state)
    {
        CustomResourceUsage usage = default;
        foreach (Resource resource in state.ResourcesByKind(CustomResourceData.StoredKind))
        {
            usage = new(usage.Count + 1, usage.Bytes + (resource.Payload?.Value.Length ?? 0));
        }

        return usage;
    }

    /// <summary>Rejects a write that adds or enlarges a resource once a limit has been reached.</summary>
    public void RequireRoom(bool isNew)
    {
        if ((isNew && Count >= MaxCount) || Bytes >> 20 >= MaxMebibytes)
        {
            throw new SwarmException(
                SwarmErrorCode.ResourceExhausted,
                $"the cluster has {Count} custom resources totaling {Bytes >> 20} MiB, and the limits are {MaxCount} and "
                    + $"{MaxMebibytes} MiB. Remove some resources, or make them smaller"
            );
        }
    }
}
