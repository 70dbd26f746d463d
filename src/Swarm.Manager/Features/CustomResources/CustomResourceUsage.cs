// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>Limits the memory that custom resources take on every manager. Use it only inside a transaction.</summary>
/// <remarks>As a controller, it sees each write before the next transaction runs, so its totals include uncommitted writes.</remarks>
internal sealed class CustomResourceUsage : IController
{
    public const int MaxCount = 10_000;
    public const int MaxMebibytes = 32;

    private int _count;
    private long _bytes;

    public string Name => "custom-resource-usage";

    public void Initialize(IControllerInitContext context)
    {
        _count = 0;
        _bytes = 0;
        foreach (Resource resource in context.Head.ResourcesByKind(CustomResourceData.StoredKind))
        {
            Add(resource, 1);
        }
    }

    public void OnChanged(in StoreChange change, IStoreReader head)
    {
        Add(change.Old, -1);
        Add(change.New, 1);
    }

    public bool Reconcile(IControllerContext context) => false;

    /// <summary>Rejects a write that adds or enlarges a resource once a limit has been reached.</summary>
    public void RequireCapacity(bool isNew)
    {
        if ((isNew && _count >= MaxCount) || _bytes >> 20 >= MaxMebibytes)
        {
            throw new SwarmException(
                SwarmErrorCode.ResourceExhausted,
                $"the cluster has {_count} custom resources totaling {_bytes >> 20} MiB, and the limits are {MaxCount} and "
                    + $"{MaxMebibytes} MiB. Remove some resources, or make them smaller"
            );
        }
    }

    private void Add(IStoreObject? o, int sign)
    {
        if (o is Resource { Kind: CustomResourceData.StoredKind } resource)
        {
            _count += sign;
            _bytes += sign * (resource.Payload?.Value.Length ?? 0);
        }
    }
}
