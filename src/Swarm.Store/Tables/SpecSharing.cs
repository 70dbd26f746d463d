// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf.Collections;
using Swarm.Api;
using Swarm.Api.Objects;

namespace Swarm.Store.Tables;

/// <summary>Deduplicates the specs, annotations, networks and IDs held by tasks, services and nodes to save memory.</summary>
/// <remarks>
/// Tasks created on the leader already share these instances, but objects deserialized from the log or a snapshot carry separate copies.
/// This class swaps those for the instances already in the store. It is not thread-safe.
/// </remarks>
internal sealed class SpecSharing
{
    private const int MaxComparisons = 4096;

    // Caches successful comparisons, because many tasks in a log entry reference the same copy.
    private Dictionary<object, object>? _equal;

    /// <summary>Returns the object, or an equal one that reuses instances from the store.</summary>
    /// <param name="root">The state.</param>
    /// <param name="old">The stored version of the object, or null if it is new.</param>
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

        // Reuse the ID strings that the table keys already hold from the first version.
        task.Id = old?.Id ?? task.Id;
        task.ServiceId = service?.Id ?? task.ServiceId;
        task.NodeId = old?.NodeId == task.NodeId ? old.NodeId : root.Find(ObjectKind.Node, task.NodeId)?.Id ?? task.NodeId;
        task.Spec = Select(task.Spec, old?.Spec ?? spec?.Task);
        task.ServiceAnnotations = Select(task.ServiceAnnotations, old?.ServiceAnnotations ?? spec?.Annotations);
        task.LogDriver = Select(task.LogDriver, old?.LogDriver ?? spec?.Task?.LogDriver);
        task.Endpoint = Select(task.Endpoint, service?.Endpoint);
        return task;
    }

    // Each attachment embeds the whole network so that agents don't have to look it up. Returns null if there is nothing to share.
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

    // Prefers the stored instance when it equals the copy.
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

        _equal = _equal?.Count < MaxComparisons ? _equal : new(ReferenceEqualityComparer.Instance);
        _equal[copy] = stored;
        return stored;
    }
}
