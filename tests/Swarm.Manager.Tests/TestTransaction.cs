// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf.WellKnownTypes;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Store;
using Swarm.Testing;

namespace Swarm.Manager.Tests;

/// <summary>A transaction that writes directly to a <see cref="TestState"/>.</summary>
internal sealed class TestTransaction(TestState state) : IStoreTransaction
{
    public ulong Index => state.View.Index;

    public ulong EntryIndex => Index + 1;

    public Timestamp Now => Timestamp.FromDateTimeOffset(state.Now);

    public SeededRandom Random => state.Random;

    public IIdGenerator Ids { get; } = new SeededIdGenerator(state.Random);

    public void Create<T>(T o)
        where T : class, IStoreObject => state.Put(o);

    public void Restore<T>(T o)
        where T : class, IStoreObject => state.Put(o);

    public void Update<T>(T o)
        where T : class, IStoreObject => state.Put(o);

    public void Remove<T>(string id)
        where T : class, IStoreObject => state.Remove<T>(id);

    public T? Get<T>(string id)
        where T : class, IStoreObject => state.View.Get<T>(id);

    public T? GetByName<T>(string name)
        where T : class, IStoreObject => state.View.GetByName<T>(name);

    public int Count<T>()
        where T : class, IStoreObject => state.View.Count<T>();

    public IEnumerable<T> All<T>()
        where T : class, IStoreObject => state.View.All<T>();

    public IEnumerable<T> ByIdPrefix<T>(string prefix)
        where T : class, IStoreObject => state.View.ByIdPrefix<T>(prefix);

    public IEnumerable<T> ByNamePrefix<T>(string prefix)
        where T : class, IStoreObject => state.View.ByNamePrefix<T>(prefix);

    public IEnumerable<ClusterTask> TasksByService(string serviceId) => state.View.TasksByService(serviceId);

    public IEnumerable<ClusterTask> TasksBySlot(string serviceId, ulong slot) => state.View.TasksBySlot(serviceId, slot);

    public IEnumerable<ClusterTask> TasksByNode(string nodeId) => state.View.TasksByNode(nodeId);

    public IEnumerable<ClusterTask> TasksByServiceAndNode(string serviceId, string nodeId) =>
        state.View.TasksByServiceAndNode(serviceId, nodeId);

    public IEnumerable<Node> NodesByRole(NodeRole role) => state.View.NodesByRole(role);

    public IEnumerable<Node> NodesByMembership(NodeSpec.Types.Membership membership) => state.View.NodesByMembership(membership);

    public IEnumerable<Service> ServicesByNetwork(string networkId) => state.View.ServicesByNetwork(networkId);

    public IEnumerable<Service> ServicesBySecret(string secretId) => state.View.ServicesBySecret(secretId);

    public IEnumerable<Service> ServicesByConfig(string configId) => state.View.ServicesByConfig(configId);

    public IEnumerable<Service> ServicesByPublishedPort(uint port) => state.View.ServicesByPublishedPort(port);

    public IEnumerable<Resource> ResourcesByKind(string kind) => state.View.ResourcesByKind(kind);

    public IEnumerable<Node> NodesWithHostname(string hostname) => state.View.NodesWithHostname(hostname);

    public IEnumerable<Node> NodesWithHostnameOf(string ownerId) => state.View.NodesWithHostnameOf(ownerId);
}
