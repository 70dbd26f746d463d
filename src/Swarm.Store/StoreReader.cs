// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core.Internal;
using Swarm.Store.Internal;
using Swarm.Store.Tables;
using Swarm.Store.Trees;

namespace Swarm.Store;

/// <summary>The base class for store readers.</summary>
public abstract class StoreReader : IStoreReader
{
    private protected StoreReader() { }

    /// <inheritdoc/>
    public abstract ulong Index { get; }

    // The state used for point lookups. Later writes may mutate it.
    private protected abstract StoreRoot Current { get; }

    // Whether later writes mutate Current in place. If so, calling Freeze slows them down by forcing them to copy tree nodes again.
    private protected virtual bool IsEditable => false;

    /// <inheritdoc/>
    public T? Get<T>(string id)
        where T : class, IStoreObject => (T?)Current.Find(ObjectKinds.Of<T>(), id);

    /// <inheritdoc/>
    public T? GetByName<T>(string name)
        where T : class, IStoreObject => (T?)Named<T>(Current).FindByName(name);

    /// <inheritdoc/>
    public int Count<T>()
        where T : class, IStoreObject => Current.Table(ObjectKinds.Of<T>()).Objects.Count;

    /// <inheritdoc/>
    public IEnumerable<T> All<T>()
        where T : class, IStoreObject => Freeze().Table(ObjectKinds.Of<T>()).ReadAll().Cast<T>();

    /// <inheritdoc/>
    public IEnumerable<T> ByIdPrefix<T>(string prefix)
        where T : class, IStoreObject
    {
        ArgumentNullException.ThrowIfNull(prefix);
        if (prefix.Length >= SwarmId.Length)
        {
            return Get<T>(prefix) is { } found ? [found] : [];
        }

        return Freeze().Table(ObjectKinds.Of<T>()).FindByIdPrefix(prefix).Cast<T>();
    }

    /// <inheritdoc/>
    public IEnumerable<T> ByNamePrefix<T>(string prefix)
        where T : class, IStoreObject => Named<T>(Freeze()).FindByNamePrefix(TableSchema.Fold(prefix)).Cast<T>();

    /// <inheritdoc/>
    public IEnumerable<ClusterTask> TasksByService(string serviceId) =>
        Lookup<ClusterTask>(TableSchema.TaskByService, new(serviceId, ""), IndexDepth.First, canBeLong: true);

    /// <inheritdoc/>
    public IEnumerable<ClusterTask> TasksBySlot(string serviceId, ulong slot) =>
        Lookup<ClusterTask>(TableSchema.TaskByService, new(serviceId, "", slot, ""), IndexDepth.Number);

    /// <inheritdoc/>
    public IEnumerable<ClusterTask> TasksByNode(string nodeId) =>
        Lookup<ClusterTask>(TableSchema.TaskByNode, new(nodeId, ""), IndexDepth.First);

    /// <inheritdoc/>
    public IEnumerable<ClusterTask> TasksByServiceAndNode(string serviceId, string nodeId) =>
        Lookup<ClusterTask>(TableSchema.TaskByNode, new(nodeId, serviceId, 0, ""), IndexDepth.Second);

    /// <inheritdoc/>
    public IEnumerable<Node> NodesByRole(NodeRole role) =>
        Lookup<Node>(TableSchema.NodeByRole, new("", "", (ulong)role, ""), IndexDepth.Number);

    /// <inheritdoc/>
    public IEnumerable<Node> NodesByMembership(NodeSpec.Types.Membership membership) =>
        Lookup<Node>(TableSchema.NodeByMembership, new("", "", (ulong)membership, ""), IndexDepth.Number);

    /// <inheritdoc/>
    public IEnumerable<Service> ServicesByNetwork(string networkId) =>
        Lookup<Service>(TableSchema.ServiceByNetwork, new(networkId, ""), IndexDepth.First);

    /// <inheritdoc/>
    public IEnumerable<Service> ServicesBySecret(string secretId) =>
        Lookup<Service>(TableSchema.ServiceBySecret, new(secretId, ""), IndexDepth.First);

    /// <inheritdoc/>
    public IEnumerable<Service> ServicesByConfig(string configId) =>
        Lookup<Service>(TableSchema.ServiceByConfig, new(configId, ""), IndexDepth.First);

    /// <inheritdoc/>
    public IEnumerable<Service> ServicesByPublishedPort(uint port) =>
        Lookup<Service>(TableSchema.ServiceByPublishedPort, new("", "", port, ""), IndexDepth.Number);

    /// <inheritdoc/>
    public IEnumerable<Resource> ResourcesByKind(string kind) =>
        Lookup<Resource>(TableSchema.ResourceByKind, new(TableSchema.Fold(kind), ""), IndexDepth.First, canBeLong: true);

    /// <summary>
    /// Gets the resources of the given kind whose ID starts with a prefix, in ordinal ID order, without scanning other resources.
    /// </summary>
    /// <param name="kind">The case-insensitive resource kind.</param>
    public IEnumerable<Resource> ResourcesByKind(string kind, string idPrefix) => ResourcesByKind(kind, idPrefix, idPrefix);

    /// <summary>Gets the resources that match a kind and ID prefix, starting at the given ID. Use this overload for paging.</summary>
    /// <param name="kind">The case-insensitive resource kind.</param>
    /// <param name="firstId">The inclusive lower bound. It need not be an existing ID.</param>
    public IEnumerable<Resource> ResourcesByKind(string kind, string idPrefix, string firstId) =>
        Lookup<Resource>(
                TableSchema.ResourceByKind,
                new(TableSchema.Fold(kind), string.CompareOrdinal(firstId, idPrefix) > 0 ? firstId : idPrefix),
                IndexDepth.First,
                canBeLong: true
            )
            .TakeWhile(resource => resource.Id.StartsWith(idPrefix, StringComparison.Ordinal));

    /// <inheritdoc/>
    public IEnumerable<Node> NodesWithHostname(string hostname) =>
        Lookup<Node>(TableSchema.NodeByHostname, new("", hostname.ToUpperInvariant(), 0, ""), IndexDepth.Second);

    /// <inheritdoc/>
    public IEnumerable<Node> NodesWithHostnameOf(string ownerId) =>
        Lookup<Node>(TableSchema.NodeByHostname, new(ownerId, ""), IndexDepth.Second);

    // Returns an immutable state for lazy enumeration, which may overlap with later writes.
    private protected virtual StoreRoot Freeze() => Current;

    private static TableState Named<T>(StoreRoot root)
        where T : class, IStoreObject
    {
        TableState table = root.Table(ObjectKinds.Of<T>());
        return table.Schema.HasNames ? table : throw new NotSupportedException("Tasks cannot be found by name. Use TasksBySlot.");
    }

    // Most results are small (the tasks in a slot or on a node), so copying them is cheaper than freezing the state.
    private IEnumerable<T> Lookup<T>(int index, IndexKey start, IndexDepth depth, bool canBeLong = false)
        where T : class, IStoreObject
    {
        if (!IsEditable || canBeLong)
        {
            return Scan<T>(Freeze().Table(ObjectKinds.Of<T>()), index, start, depth);
        }

        TableState table = Current.Table(ObjectKinds.Of<T>());
        var found = new List<T>(capacity: 2);
        foreach ((IndexKey key, _) in table.Index(index).From(start))
        {
            if (!IsEqual(key, start, depth))
            {
                break;
            }

            found.Add((T)table.Find(key.Id)!);
        }

        return found;
    }

    private static IEnumerable<T> Scan<T>(TableState table, int index, IndexKey start, IndexDepth depth)
        where T : class, IStoreObject
    {
        foreach ((IndexKey key, _) in table.Index(index).From(start))
        {
            if (!IsEqual(key, start, depth))
            {
                yield break;
            }

            yield return (T)table.Find(key.Id)!;
        }
    }

    private static bool IsEqual(in IndexKey key, in IndexKey start, IndexDepth depth) =>
        key.First == start.First
        && (depth < IndexDepth.Second || key.Second == start.Second)
        && (depth < IndexDepth.Number || key.Number == start.Number);

    // How much of an index key must match in a lookup.
    private enum IndexDepth
    {
        First,
        Second,
        Number,
    }
}
