// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf.WellKnownTypes;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;

namespace Swarm.Manager;

// Reads need no admission.
internal sealed partial class AdmittedTransaction
{
    public ulong Index => tx.Index;

    public ulong EntryIndex => tx.EntryIndex;

    public Timestamp Now => tx.Now;

    public SeededRandom Random => tx.Random;

    public T? Get<T>(string id)
        where T : class, IStoreObject
    {
        T? found = tx.Get<T>(id);
        _lastRead = found as Resource;
        return found;
    }

    public T? GetByName<T>(string name)
        where T : class, IStoreObject => FindOwnedKind(name) as T ?? tx.GetByName<T>(name);

    public int Count<T>()
        where T : class, IStoreObject => tx.Count<T>();

    public IEnumerable<T> All<T>()
        where T : class, IStoreObject => tx.All<T>();

    public IEnumerable<T> ByIdPrefix<T>(string prefix)
        where T : class, IStoreObject => tx.ByIdPrefix<T>(prefix);

    public IEnumerable<T> ByNamePrefix<T>(string prefix)
        where T : class, IStoreObject => tx.ByNamePrefix<T>(prefix);

    public IEnumerable<ClusterTask> TasksByService(string serviceId) => tx.TasksByService(serviceId);

    public IEnumerable<ClusterTask> TasksBySlot(string serviceId, ulong slot) => tx.TasksBySlot(serviceId, slot);

    public IEnumerable<ClusterTask> TasksByNode(string nodeId) => tx.TasksByNode(nodeId);

    public IEnumerable<ClusterTask> TasksByServiceAndNode(string serviceId, string nodeId) => tx.TasksByServiceAndNode(serviceId, nodeId);

    public IEnumerable<Node> NodesByRole(NodeRole role) => tx.NodesByRole(role);

    public IEnumerable<Node> NodesByMembership(NodeSpec.Types.Membership membership) => tx.NodesByMembership(membership);

    public IEnumerable<Node> NodesWithHostname(string hostname) => tx.NodesWithHostname(hostname);

    public IEnumerable<Node> NodesWithHostnameOf(string ownerId) => tx.NodesWithHostnameOf(ownerId);

    public IEnumerable<Service> ServicesByNetwork(string networkId) => tx.ServicesByNetwork(networkId);

    public IEnumerable<Service> ServicesBySecret(string secretId) => tx.ServicesBySecret(secretId);

    public IEnumerable<Service> ServicesByConfig(string configId) => tx.ServicesByConfig(configId);

    public IEnumerable<Service> ServicesByPublishedPort(uint port) => tx.ServicesByPublishedPort(port);

    public IEnumerable<Resource> ResourcesByKind(string kind) => tx.ResourcesByKind(kind);

    public IEnumerable<Resource> ResourcesByKind(string kind, string idPrefix) => tx.ResourcesByKind(kind, idPrefix);
}
