// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Store;

namespace Swarm.Manager.Tests.Orchestration.Support;

/// <summary>A store reader that counts the objects read.</summary>
internal class CountingReader(IStoreReader inner, ReadCounter reads) : IStoreReader
{
    public ulong Index => inner.Index;

    public int TasksByNodeCalls { get; private set; }

    public T? Get<T>(string id)
        where T : class, IStoreObject => reads.Lookup(inner.Get<T>(id));

    public T? GetByName<T>(string name)
        where T : class, IStoreObject => reads.Lookup(inner.GetByName<T>(name));

    public int Count<T>()
        where T : class, IStoreObject => reads.Lookup(inner.Count<T>());

    public IEnumerable<T> All<T>()
        where T : class, IStoreObject => reads.List(inner.All<T>());

    public IEnumerable<T> ByIdPrefix<T>(string prefix)
        where T : class, IStoreObject => reads.List(inner.ByIdPrefix<T>(prefix));

    public IEnumerable<T> ByNamePrefix<T>(string prefix)
        where T : class, IStoreObject => reads.List(inner.ByNamePrefix<T>(prefix));

    public IEnumerable<ClusterTask> TasksByService(string serviceId) => reads.List(inner.TasksByService(serviceId));

    public IEnumerable<ClusterTask> TasksBySlot(string serviceId, ulong slot) => reads.List(inner.TasksBySlot(serviceId, slot));

    public IEnumerable<ClusterTask> TasksByNode(string nodeId)
    {
        TasksByNodeCalls++;
        return reads.List(inner.TasksByNode(nodeId));
    }

    public IEnumerable<ClusterTask> TasksByServiceAndNode(string serviceId, string nodeId) =>
        reads.List(inner.TasksByServiceAndNode(serviceId, nodeId));

    public IEnumerable<Node> NodesByRole(NodeRole role) => reads.List(inner.NodesByRole(role));

    public IEnumerable<Node> NodesByMembership(NodeSpec.Types.Membership membership) => reads.List(inner.NodesByMembership(membership));

    public IEnumerable<Service> ServicesByNetwork(string networkId) => reads.List(inner.ServicesByNetwork(networkId));

    public IEnumerable<Service> ServicesBySecret(string secretId) => reads.List(inner.ServicesBySecret(secretId));

    public IEnumerable<Service> ServicesByConfig(string configId) => reads.List(inner.ServicesByConfig(configId));

    public IEnumerable<Service> ServicesByPublishedPort(uint port) => reads.List(inner.ServicesByPublishedPort(port));

    public IEnumerable<Resource> ResourcesByKind(string kind) => reads.List(inner.ResourcesByKind(kind));

    public IEnumerable<Node> NodesWithHostname(string hostname) => reads.List(inner.NodesWithHostname(hostname));

    public IEnumerable<Node> NodesWithHostnameOf(string ownerId) => reads.List(inner.NodesWithHostnameOf(ownerId));
}
