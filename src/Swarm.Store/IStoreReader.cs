// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;

namespace Swarm.Store;

/// <summary>Reads a consistent state of the store.</summary>
/// <remarks>
/// Never modify the returned objects or their collections. Create changed copies with the <c>With…</c> methods. A list contains the state
/// at the time of the call, also if you enumerate it after later writes. Lists are ordered by id (ordinal) unless the method says
/// otherwise. Ids are compared exactly. Names are compared without regard to case.
/// </remarks>
public interface IStoreReader
{
    /// <summary>
    /// Gets the index of the last log entry that this state includes. In Head, this can be the entry that is not proposed yet.
    /// </summary>
    ulong Index { get; }

    /// <summary>Gets the object with an id.</summary>
    /// <typeparam name="T">One of the ten kinds of stored objects.</typeparam>
    /// <returns>The object, or null if it does not exist.</returns>
    T? Get<T>(string id)
        where T : class, IStoreObject;

    /// <summary>Gets the object with a name. If several objects have the name, returns the object with the lowest id.</summary>
    /// <typeparam name="T">One of the ten kinds of stored objects.</typeparam>
    /// <param name="name">The name, in any case. The name of a node is its host name.</param>
    /// <returns>The object, or null if it does not exist.</returns>
    /// <exception cref="NotSupportedException">Tasks have no index of names.</exception>
    T? GetByName<T>(string name)
        where T : class, IStoreObject;

    /// <summary>Gets the number of objects of a kind.</summary>
    /// <typeparam name="T">One of the ten kinds of stored objects.</typeparam>
    /// <returns>The number of objects.</returns>
    int Count<T>()
        where T : class, IStoreObject;

    /// <summary>Gets all objects of a kind.</summary>
    /// <typeparam name="T">One of the ten kinds of stored objects.</typeparam>
    /// <returns>The objects, ordered by the last 8 characters of their ids, then by id. New objects are usually last.</returns>
    IEnumerable<T> All<T>()
        where T : class, IStoreObject;

    /// <summary>
    /// Gets the objects whose id starts with a prefix. The first two calls in a state read all objects of the kind, unless the prefix is a
    /// complete id. Further calls read only the objects with the same first character.
    /// </summary>
    /// <typeparam name="T">One of the ten kinds of stored objects.</typeparam>
    /// <param name="prefix">The prefix. An empty prefix selects all objects.</param>
    /// <returns>The objects, in the same order as in <see cref="All"/>.</returns>
    IEnumerable<T> ByIdPrefix<T>(string prefix)
        where T : class, IStoreObject;

    /// <summary>Gets the objects whose name starts with a prefix.</summary>
    /// <typeparam name="T">One of the ten kinds of stored objects.</typeparam>
    /// <param name="prefix">The prefix, in any case. An empty prefix selects all objects.</param>
    /// <returns>The objects, ordered by name in lower case, then by id.</returns>
    /// <exception cref="NotSupportedException">Tasks have no index of names.</exception>
    IEnumerable<T> ByNamePrefix<T>(string prefix)
        where T : class, IStoreObject;

    /// <summary>Gets the tasks of a service.</summary>
    /// <param name="serviceId">The id of the service.</param>
    /// <returns>The tasks, ordered by slot, then by id.</returns>
    IEnumerable<ClusterTask> TasksByService(string serviceId);

    /// <summary>Gets the tasks of one slot of a service.</summary>
    /// <param name="serviceId">The id of the service.</param>
    /// <param name="slot">The slot. Tasks of a global service have slot 0.</param>
    IEnumerable<ClusterTask> TasksBySlot(string serviceId, ulong slot);

    /// <summary>Gets the tasks that are assigned to a node.</summary>
    /// <param name="nodeId">The id of the node. An empty id returns no tasks.</param>
    /// <returns>The tasks, ordered by the id of their service, then by id.</returns>
    IEnumerable<ClusterTask> TasksByNode(string nodeId);

    /// <summary>Gets the tasks of a service that are assigned to a node.</summary>
    /// <param name="serviceId">The id of the service.</param>
    /// <param name="nodeId">The id of the node.</param>
    IEnumerable<ClusterTask> TasksByServiceAndNode(string serviceId, string nodeId);

    /// <summary>Gets the nodes with an observed role.</summary>
    IEnumerable<Node> NodesByRole(NodeRole role);

    /// <summary>Gets the nodes with a membership.</summary>
    IEnumerable<Node> NodesByMembership(NodeSpec.Types.Membership membership);

    /// <summary>Gets the services whose spec refers to a network.</summary>
    /// <param name="networkId">The id of the network.</param>
    IEnumerable<Service> ServicesByNetwork(string networkId);

    /// <summary>Gets the services whose spec refers to a secret.</summary>
    /// <param name="secretId">The id of the secret.</param>
    IEnumerable<Service> ServicesBySecret(string secretId);

    /// <summary>Gets the services whose spec refers to a config.</summary>
    /// <param name="configId">The id of the config.</param>
    IEnumerable<Service> ServicesByConfig(string configId);

    /// <summary>Gets the services that publish a port, in their spec or in their endpoint.</summary>
    /// <param name="port">The published port: 1 to 65535.</param>
    IEnumerable<Service> ServicesByPublishedPort(uint port);

    /// <summary>Gets the resources of a kind.</summary>
    /// <param name="kind">The name of the extension that defines the kind, in any case.</param>
    IEnumerable<Resource> ResourcesByKind(string kind);

    /// <summary>Gets the resources of a kind whose id starts with a prefix, in the ordinal order of their ids.</summary>
    IEnumerable<Resource> ResourcesByKind(string kind, string idPrefix) =>
        ResourcesByKind(kind).Where(resource => resource.Id.StartsWith(idPrefix, StringComparison.Ordinal));
}
