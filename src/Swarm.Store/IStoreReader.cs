// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;

namespace Swarm.Store;

/// <summary>Provides a consistent, read-only view of the store.</summary>
/// <remarks>
/// Never modify the returned objects or their collections; use the <c>With…</c> methods to create modified copies. Results reflect the
/// state at the time of the call, even if enumerated after later writes, and are in ordinal ID order unless otherwise noted. IDs are
/// case-sensitive and names are case-insensitive.
/// </remarks>
public interface IStoreReader
{
    /// <summary>Gets the index of the last log entry included in this state. For Head, that entry may not have been proposed yet.</summary>
    ulong Index { get; }

    /// <summary>Gets an object by ID.</summary>
    /// <typeparam name="T">The stored object type.</typeparam>
    /// <returns>The object, or null if it does not exist.</returns>
    T? Get<T>(string id)
        where T : class, IStoreObject;

    /// <summary>Gets an object by name. If several objects share the name, returns the one with the lowest ID.</summary>
    /// <typeparam name="T">The stored object type.</typeparam>
    /// <param name="name">The case-insensitive name. For a node, this is its host name.</param>
    /// <returns>The object, or null if it does not exist.</returns>
    /// <exception cref="NotSupportedException">Tasks are not indexed by name.</exception>
    T? GetByName<T>(string name)
        where T : class, IStoreObject;

    /// <summary>Gets the number of objects of the given type.</summary>
    /// <typeparam name="T">The stored object type.</typeparam>
    /// <returns>The number of objects.</returns>
    int Count<T>()
        where T : class, IStoreObject;

    /// <summary>Gets all objects of the given type.</summary>
    /// <typeparam name="T">The stored object type.</typeparam>
    /// <returns>The objects, ordered by the last 8 characters of the ID, then by the full ID. New objects usually come last.</returns>
    IEnumerable<T> All<T>()
        where T : class, IStoreObject;

    /// <summary>
    /// Gets the objects whose ID starts with a prefix. Unless the prefix is a full ID, the first two calls on a state scan every object of
    /// the type. Later calls scan only IDs with the same first character.
    /// </summary>
    /// <typeparam name="T">The stored object type.</typeparam>
    /// <param name="prefix">The prefix. An empty prefix selects all objects.</param>
    /// <returns>The objects, in the same order as in <see cref="All"/>.</returns>
    IEnumerable<T> ByIdPrefix<T>(string prefix)
        where T : class, IStoreObject;

    /// <summary>Gets the objects whose name starts with a prefix.</summary>
    /// <typeparam name="T">The stored object type.</typeparam>
    /// <param name="prefix">The case-insensitive prefix. An empty prefix matches all objects.</param>
    /// <returns>The objects, ordered by lowercase name, then by ID.</returns>
    /// <exception cref="NotSupportedException">Tasks are not indexed by name.</exception>
    IEnumerable<T> ByNamePrefix<T>(string prefix)
        where T : class, IStoreObject;

    /// <summary>Gets a service's tasks.</summary>
    /// <param name="serviceId">The service ID.</param>
    /// <returns>The tasks, ordered by slot, then by ID.</returns>
    IEnumerable<ClusterTask> TasksByService(string serviceId);

    /// <summary>Gets the tasks in a service slot.</summary>
    /// <param name="serviceId">The service ID.</param>
    /// <param name="slot">The slot number, which is 0 for global services.</param>
    IEnumerable<ClusterTask> TasksBySlot(string serviceId, ulong slot);

    /// <summary>Gets the tasks that are assigned to a node.</summary>
    /// <param name="nodeId">The node ID. An empty ID matches no tasks.</param>
    /// <returns>The tasks, ordered by service ID, then by task ID.</returns>
    IEnumerable<ClusterTask> TasksByNode(string nodeId);

    /// <summary>Gets a service's tasks on the given node.</summary>
    /// <param name="serviceId">The service ID.</param>
    /// <param name="nodeId">The node ID.</param>
    IEnumerable<ClusterTask> TasksByServiceAndNode(string serviceId, string nodeId);

    /// <summary>Gets the nodes with the given observed role.</summary>
    IEnumerable<Node> NodesByRole(NodeRole role);

    /// <summary>Gets the nodes with the given membership status.</summary>
    IEnumerable<Node> NodesByMembership(NodeSpec.Types.Membership membership);

    /// <summary>Gets a superset of the nodes that own a host name.</summary>
    IEnumerable<Node> NodesWithHostname(string hostname);

    /// <summary>Gets a superset of the nodes that report a host name owned by the given node.</summary>
    IEnumerable<Node> NodesWithHostnameOf(string ownerId);

    /// <summary>Gets the services whose spec refers to a network.</summary>
    /// <param name="networkId">The network ID.</param>
    IEnumerable<Service> ServicesByNetwork(string networkId);

    /// <summary>Gets the services whose spec refers to a secret.</summary>
    /// <param name="secretId">The secret ID.</param>
    IEnumerable<Service> ServicesBySecret(string secretId);

    /// <summary>Gets the services whose spec refers to a config.</summary>
    /// <param name="configId">The config ID.</param>
    IEnumerable<Service> ServicesByConfig(string configId);

    /// <summary>Gets the services whose spec or endpoint publishes the given port.</summary>
    /// <param name="port">The published port, from 1 to 65535.</param>
    IEnumerable<Service> ServicesByPublishedPort(uint port);

    /// <summary>Gets the resources of the given kind.</summary>
    /// <param name="kind">The case-insensitive name of the extension that defines the kind.</param>
    IEnumerable<Resource> ResourcesByKind(string kind);

    /// <summary>Gets the resources of the given kind whose ID starts with a prefix, in ordinal ID order.</summary>
    IEnumerable<Resource> ResourcesByKind(string kind, string idPrefix) =>
        ResourcesByKind(kind).Where(resource => resource.Id.StartsWith(idPrefix, StringComparison.Ordinal));
}
