// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf.Collections;
using Swarm.Api;
using Swarm.Api.Objects;

namespace Swarm.Store.Tables;

/// <summary>Shares one spec in memory between the tasks of a service that have the same spec version.</summary>
/// <remarks>
/// On the leader, these tasks share their spec from the start. Tasks from the log or a snapshot have their own copies. This class replaces
/// these copies with the shared spec. Not thread-safe.
/// </remarks>
internal sealed class SpecSharing
{
    // The last comparison. The tasks of a log entry often have the same specs.
    private (TaskSpec? Known, TaskSpec? Spec, bool AreEqual) _last;

    /// <summary>Returns the object. If the state already contains an equal spec, the returned object uses that spec.</summary>
    /// <param name="root">The state.</param>
    /// <param name="old">The stored version of the object. Null for a new object.</param>
    /// <param name="o">The object from the log or a snapshot.</param>
    public IStoreObject Share(StoreRoot root, IStoreObject? old, IStoreObject o) => NetworkSharing.Share(root, ShareSpec(root, old, o));

    private IStoreObject ShareSpec(StoreRoot root, IStoreObject? old, IStoreObject o)
    {
        if (o is not ClusterTask { Spec: { } spec, SpecVersion: { } version } task)
        {
            return o;
        }

        TaskSpec? known = old is ClusterTask before && before.SpecVersion?.Index == version.Index
            ? before.Spec
            : FindServiceSpec(root, task.ServiceId, version);
        return known is not null && !ReferenceEquals(known, spec) && AreEqual(known, spec) ? task.WithSpec(known) : o;
    }

    private static TaskSpec? FindServiceSpec(StoreRoot root, string serviceId, ObjectVersion version)
    {
        if (root.Find(ObjectKind.Service, serviceId) is not Service service)
        {
            return null;
        }

        return service.SpecVersion?.Index == version.Index
            ? service.Spec?.Task
            : service.PreviousSpecVersion?.Index == version.Index ? service.PreviousSpec?.Task : null;
    }

    private bool AreEqual(TaskSpec known, TaskSpec spec)
    {
        if (!ReferenceEquals(known, _last.Known) || !ReferenceEquals(spec, _last.Spec))
        {
            _last = (known, spec, known.Equals(spec));
        }

        return _last.AreEqual;
    }
}

/// <summary>Shares networks and endpoints in memory between the tasks and nodes that use them.</summary>
/// <remarks>
/// Each attachment contains the complete network, so that agents need no other object. On the leader, all attachments share it from the
/// start. Objects from the log or a snapshot have their own copies. This class replaces equal copies with the stored network.
/// </remarks>
internal static class NetworkSharing
{
    /// <summary>Returns the object, or a copy that uses the networks of the state.</summary>
    /// <param name="root">The state.</param>
    /// <param name="o">The object from the log or a snapshot.</param>
    public static IStoreObject Share(StoreRoot root, IStoreObject o) => o switch
    {
        ClusterTask { Networks.Count: > 0 } task =>
            ShareEndpoint(root, Replace(root, task.Networks) is { } shared ? task.WithNetworks(shared) : task),
        Node { Attachments.Count: > 0 } node => Replace(root, node.Attachments) is { } shared ? node.WithAttachments(shared) : node,
        _ => o,
    };

    private static ClusterTask ShareEndpoint(StoreRoot root, ClusterTask task) =>
        root.Find(ObjectKind.Service, task.ServiceId) is Service { Endpoint: { } known }
        && !ReferenceEquals(known, task.Endpoint)
        && known.Equals(task.Endpoint)
            ? task.WithEndpoint(known)
            : task;

    // Returns null if there is nothing to share.
    private static NetworkAttachment[]? Replace(StoreRoot root, RepeatedField<NetworkAttachment> attachments)
    {
        NetworkAttachment[]? shared = null;
        for (int i = 0; i < attachments.Count; i++)
        {
            if (attachments[i].Network is { } own
                && root.Find(ObjectKind.Network, own.Id) is Network known
                && !ReferenceEquals(own, known)
                && own.Equals(known))
            {
                shared ??= [.. attachments];
                shared[i] = attachments[i].WithNetwork(known);
            }
        }

        return shared;
    }
}
