// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf.Collections;
using Swarm.Api;
using Swarm.Api.Objects;

namespace Swarm.Store.Tables;

/// <summary>Shares the equal parts of tasks, services and nodes in memory: specs, annotations, networks and ids.</summary>
/// <remarks>
/// On the leader, tasks share these parts from the start. Objects from the log or a snapshot have their own copies. This class replaces
/// these copies with the parts that the state already contains. Not thread-safe.
/// </remarks>
internal sealed class SpecSharing
{
    private const int MaxComparisons = 4096;

    // The copies that were equal to a stored part. Many tasks of a log entry have the same copy.
    private Dictionary<object, object>? _equal;

    /// <summary>Returns the object, or an equal object that uses parts of the state.</summary>
    /// <param name="root">The state.</param>
    /// <param name="old">The stored version of the object. Null for a new object.</param>
    /// <param name="o">The object from the log or a snapshot.</param>
    public IStoreObject Share(StoreRoot root, IStoreObject? old, IStoreObject o) =>
        o switch
        {
            ClusterTask task => ShareTask(root, old as ClusterTask, task),
            Node node when ShareNetworks(root, node.Attachments) is { } shared => node.WithAttachments(shared),
            _ => o,
        };

    private ClusterTask ShareTask(StoreRoot root, ClusterTask? old, ClusterTask read)
    {
        var service = (Service?)root.Find(ObjectKind.Service, read.ServiceId);
        ServiceSpec? spec =
            service?.PreviousSpecVersion is { } previous && previous.Equals(read.SpecVersion) ? service.PreviousSpec : service?.Spec;
        ClusterTask task = ShareNetworks(root, read.Networks) is { } networks ? read.WithNetworks(networks) : read.ShallowCopy();

        // The keys of the tables keep the ids of the first version.
        task.Id = old?.Id ?? task.Id;
        task.ServiceId = service?.Id ?? task.ServiceId;
        task.NodeId = old?.NodeId == task.NodeId ? old.NodeId : root.Find(ObjectKind.Node, task.NodeId)?.Id ?? task.NodeId;
        task.Spec = Select(task.Spec, old?.Spec ?? spec?.Task);
        task.ServiceAnnotations = Select(task.ServiceAnnotations, old?.ServiceAnnotations ?? spec?.Annotations);
        task.LogDriver = Select(task.LogDriver, old?.LogDriver ?? spec?.Task?.LogDriver);
        task.Endpoint = Select(task.Endpoint, service?.Endpoint);
        return task;
    }

    // Each attachment contains the complete network, so that agents need no other object. Returns null if there is nothing to share.
    private NetworkAttachment[]? ShareNetworks(StoreRoot root, RepeatedField<NetworkAttachment> attachments)
    {
        NetworkAttachment[]? shared = null;
        for (int i = 0; i < attachments.Count; i++)
        {
            if (attachments[i].Network is not { } own)
            {
                continue;
            }

            Network? known = Select(own, (Network?)root.Find(ObjectKind.Network, own.Id));
            if (!ReferenceEquals(own, known))
            {
                shared ??= [.. attachments];
                shared[i] = attachments[i].WithNetwork(known);
            }
        }

        return shared;
    }

    // Returns the stored part if it is equal to the copy. Otherwise returns the copy.
    private T? Select<T>(T? copy, T? stored)
        where T : class, IEquatable<T>
    {
        if (copy is null || stored is null || ReferenceEquals(copy, stored))
        {
            return copy;
        }

        if (ReferenceEquals(_equal?.GetValueOrDefault(copy), stored))
        {
            return stored;
        }

        if (!stored.Equals(copy))
        {
            return copy;
        }

        _equal = _equal is { Count: < MaxComparisons } ? _equal : new(ReferenceEqualityComparer.Instance);
        _equal[copy] = stored;
        return stored;
    }
}
