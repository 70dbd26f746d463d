// SPDX-License-Identifier: Apache-2.0
using System.Runtime.CompilerServices;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>Gives extension code deep copies of stored objects, so that modifying one cannot corrupt the store or skip admission.</summary>
internal class CopyingReader(IStoreReader state) : IStoreReader
{
    // All writes in one log entry share a version, so within an entry the store detects stale updates by Meta instance.
    // This maps a copy's Meta back to that instance.
    private static readonly ConditionalWeakTable<Meta, Meta> StoredMetas = [];

    public ulong Index => state.Index;

    /// <summary>Wraps a reader, unless the feature that will use it has opted out.</summary>
    public static IStoreReader For(IStoreReader reader, ManagerFeature? owner) =>
        owner is { Declared.CopiesObjects: false } ? reader : new CopyingReader(reader);

    /// <summary>Passes a change to a controller, as copies unless its feature has opted out.</summary>
    public static void Notify(IController controller, in StoreChange change, IStoreReader head, ManagerFeature? owner)
    {
        if (owner is { Declared.CopiesObjects: false })
        {
            controller.OnChanged(change, head);
            return;
        }

        var reader = new CopyingReader(head);
        controller.OnChanged(new StoreChange(change.Action, reader.Copy(change.Old), reader.Copy(change.New)), reader);
    }

    public T? Get<T>(string id)
        where T : class, IStoreObject => Copy(state.Get<T>(id));

    public T? GetByName<T>(string name)
        where T : class, IStoreObject => Copy(state.GetByName<T>(name));

    public int Count<T>()
        where T : class, IStoreObject => state.Count<T>();

    public IEnumerable<T> All<T>()
        where T : class, IStoreObject => CopyAll(state.All<T>());

    public IEnumerable<T> ByIdPrefix<T>(string prefix)
        where T : class, IStoreObject => CopyAll(state.ByIdPrefix<T>(prefix));

    public IEnumerable<T> ByNamePrefix<T>(string prefix)
        where T : class, IStoreObject => CopyAll(state.ByNamePrefix<T>(prefix));

    public IEnumerable<ClusterTask> TasksByService(string serviceId) => CopyAll(state.TasksByService(serviceId));

    public IEnumerable<ClusterTask> TasksBySlot(string serviceId, ulong slot) => CopyAll(state.TasksBySlot(serviceId, slot));

    public IEnumerable<ClusterTask> TasksByNode(string nodeId) => CopyAll(state.TasksByNode(nodeId));

    public IEnumerable<ClusterTask> TasksByServiceAndNode(string serviceId, string nodeId) =>
        CopyAll(state.TasksByServiceAndNode(serviceId, nodeId));

    public IEnumerable<Node> NodesByRole(NodeRole role) => CopyAll(state.NodesByRole(role));

    public IEnumerable<Node> NodesByMembership(NodeSpec.Types.Membership membership) => CopyAll(state.NodesByMembership(membership));

    public IEnumerable<Node> NodesWithHostname(string hostname) => CopyAll(state.NodesWithHostname(hostname));

    public IEnumerable<Node> NodesWithHostnameOf(string ownerId) => CopyAll(state.NodesWithHostnameOf(ownerId));

    public IEnumerable<Service> ServicesByNetwork(string networkId) => CopyAll(state.ServicesByNetwork(networkId));

    public IEnumerable<Service> ServicesBySecret(string secretId) => CopyAll(state.ServicesBySecret(secretId));

    public IEnumerable<Service> ServicesByConfig(string configId) => CopyAll(state.ServicesByConfig(configId));

    public IEnumerable<Service> ServicesByPublishedPort(uint port) => CopyAll(state.ServicesByPublishedPort(port));

    public IEnumerable<Resource> ResourcesByKind(string kind) => CopyAll(state.ResourcesByKind(kind));

    public IEnumerable<Resource> ResourcesByKind(string kind, string idPrefix) => CopyAll(state.ResourcesByKind(kind, idPrefix));

    /// <summary>Copies an object on its way into the store, keeping track of the version it was read from.</summary>
    protected static T CopyForWrite<T>(T o)
        where T : class, IStoreObject
    {
        ArgumentNullException.ThrowIfNull(o);
        Meta? meta = o.Meta is { } copied && StoredMetas.TryGetValue(copied, out Meta? stored) ? stored : o.Meta;
        return (T)Clone(o).WithMeta(meta);
    }

    private static IStoreObject Clone(IStoreObject o) =>
        o switch
        {
            Resource resource => resource.Clone(),
            ClusterTask task => task.Clone(),
            Service service => service.Clone(),
            Node node => node.Clone(),
            Network network => network.Clone(),
            Cluster cluster => cluster.Clone(),
            Secret secret => secret.Clone(),
            Config config => config.Clone(),
            Volume volume => volume.Clone(),
            Extension extension => extension.Clone(),
            _ => throw new ArgumentException($"{o.GetType().Name} cannot be stored. Use a Resource for your own data.", nameof(o)),
        };

    private IEnumerable<T> CopyAll<T>(IEnumerable<T> stored)
        where T : class, IStoreObject => stored.Select(o => Copy(o)!);

    private T? Copy<T>(T? stored)
        where T : class, IStoreObject
    {
        if (stored is null)
        {
            return null;
        }

        var copy = (T)Clone(stored);
        if (stored.Meta is { } meta && meta.Version?.Index == state.Index)
        {
            StoredMetas.Add(copy.Meta!, meta);
        }

        return copy;
    }
}
