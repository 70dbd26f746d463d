// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf.Collections;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Store.Trees;

namespace Swarm.Store.Tables;

/// <summary>
/// Describes a table's secondary indexes and whether its names are unique. The first index is always the name index, which is empty for
/// tasks.
/// </summary>
internal sealed class TableSchema
{
    public const int ByName = 0;

    // Task indexes. TaskByService also serves lookups by slot, and TaskByNode serves lookups by node and service. TaskByNode omits
    // unassigned tasks so that each new task is inserted only once.
    public const int TaskByService = 1;
    public const int TaskByNode = 2;

    // Node indexes. NodeByHostname is keyed by host name or, if another node owns that name, by the owner's ID.
    public const int NodeByRole = 1;
    public const int NodeByMembership = 2;
    public const int NodeByHostname = 3;

    // Service indexes.
    public const int ServiceByNetwork = 1;
    public const int ServiceBySecret = 2;
    public const int ServiceByConfig = 3;
    public const int ServiceByPublishedPort = 4;

    // Resource indexes.
    public const int ResourceByKind = 1;

    private TableSchema(ObjectKind kind, bool uniqueNames, params IndexDefinition[] indexes)
    {
        Kind = kind;
        UniqueNames = uniqueNames;
        Indexes = indexes;
    }

    /// <summary>Gets whether objects can be looked up by name. Tasks cannot, because the index would use too much memory.</summary>
    public bool HasNames => Kind != ObjectKind.Task;

    /// <summary>Gets the schemas of all ten tables, ordered by kind.</summary>
    public static IReadOnlyList<TableSchema> All { get; } = CreateAll();

    public ObjectKind Kind { get; }

    public bool UniqueNames { get; }

    public IReadOnlyList<IndexDefinition> Indexes { get; }

    /// <summary>Normalizes a name for case-insensitive indexing.</summary>
    public static string Fold(string name) => name.ToLowerInvariant();

    /// <summary>Determines whether a resource can be left out of the name index because its normalized name equals its ID.</summary>
    public static bool IsFoundById(IStoreObject resource) => resource.Name == resource.Id && Fold(resource.Id) == resource.Id;

    private static TableSchema[] CreateAll()
    {
        TableSchema[] schemas =
        [
            Nodes(),
            Services(),
            Tasks(),
            Named(ObjectKind.Network),
            Named(ObjectKind.Cluster),
            Named(ObjectKind.Secret),
            Named(ObjectKind.Config),
            Resources(),
            Named(ObjectKind.Extension),
            Named(ObjectKind.Volume),
        ];
        return schemas;
    }

    private static TableSchema Named(ObjectKind kind, params IndexDefinition[] more) =>
        new(kind, uniqueNames: true, [NameIndex(), .. more]);

    private static IndexDefinition<IStoreObject> NameIndex() =>
        new(
            static (o, keys) => keys.Add(new(Fold(o.Name), o.Id)),
            static (a, b) => string.Equals(a.Name, b.Name, StringComparison.Ordinal)
        );

    private static TableSchema Resources() =>
        new(
            ObjectKind.Resource,
            uniqueNames: true,
            new IndexDefinition<IStoreObject>(
                static (r, keys) =>
                {
                    if (!IsFoundById(r))
                    {
                        keys.Add(new(Fold(r.Name), r.Id));
                    }
                },
                static (a, b) => a.Name == b.Name
            ),
            new IndexDefinition<Resource>(static (r, keys) => keys.Add(new(Fold(r.Kind), r.Id)), static (a, b) => a.Kind == b.Kind)
        );

    private static TableSchema Nodes() =>
        new(
            ObjectKind.Node,
            uniqueNames: false,
            new IndexDefinition<Node>(
                static (n, keys) => keys.Add(new(Fold(ObjectNaming.GetName(n)), n.Id)),
                static (a, b) => ObjectNaming.GetName(a) == ObjectNaming.GetName(b)
            ),
            new IndexDefinition<Node>(static (n, keys) => keys.Add(new("", "", (ulong)n.Role, n.Id)), static (a, b) => a.Role == b.Role),
            new IndexDefinition<Node>(
                static (n, keys) => keys.Add(new("", "", (ulong)(n.Spec?.Membership ?? 0), n.Id)),
                static (a, b) => a.Spec?.Membership == b.Spec?.Membership
            ),
            new IndexDefinition<Node>(AddHostname, static (a, b) => ReferenceEquals(a.Description, b.Description))
        );

    private static void AddHostname(Node node, List<IndexKey> keys)
    {
        if (node.Description?.Engine?.Labels.GetValueOrDefault(NodeReports.HostnameOwnerLabel) is { Length: > 0 } owner)
        {
            keys.Add(new(owner.Split(' ')[0], "", new IdKey(node.Id).End, node.Id));
        }
        else if (node.Description?.Hostname is { Length: > 0 } hostname)
        {
            keys.Add(new("", hostname.ToUpperInvariant(), new IdKey(node.Id).End, node.Id));
        }
    }

    private static TableSchema Services() =>
        Named(
            ObjectKind.Service,
            new IndexDefinition<Service>(
                static (s, keys) =>
                {
                    AddNetworks(s.Spec?.Task?.Networks, s.Id, keys);
#pragma warning disable CS0612 // Old clients still set this field.
                    AddNetworks(s.Spec?.Networks, s.Id, keys);
#pragma warning restore CS0612
                },
                static (a, b) => ReferenceEquals(a.Spec, b.Spec)
            ),
            new IndexDefinition<Service>(
                static (s, keys) => AddReferences(s.Spec?.Task, ResourceType.Secret, s.Id, keys),
                static (a, b) => ReferenceEquals(a.Spec, b.Spec)
            ),
            new IndexDefinition<Service>(
                static (s, keys) => AddReferences(s.Spec?.Task, ResourceType.Config, s.Id, keys),
                static (a, b) => ReferenceEquals(a.Spec, b.Spec)
            ),
            new IndexDefinition<Service>(
                static (s, keys) =>
                {
                    AddPorts(s.Spec?.Endpoint?.Ports, s.Id, keys);
                    AddPorts(s.Endpoint?.Ports, s.Id, keys);
                },
                static (a, b) => ReferenceEquals(a.Spec, b.Spec) && ReferenceEquals(a.Endpoint, b.Endpoint)
            )
        );

    private static TableSchema Tasks() =>
        new(
            ObjectKind.Task,
            uniqueNames: false,
            new IndexDefinition<ClusterTask>(static (_, _) => { }, static (_, _) => true),
            new IndexDefinition<ClusterTask>(
                static (t, keys) => keys.Add(new(t.ServiceId, "", t.Slot, t.Id)),
                static (a, b) => a.ServiceId == b.ServiceId && a.Slot == b.Slot
            ),
            new IndexDefinition<ClusterTask>(
                static (t, keys) =>
                {
                    if (t.NodeId.Length > 0)
                    {
                        keys.Add(new(t.NodeId, t.ServiceId, 0, t.Id));
                    }
                },
                static (a, b) => a.NodeId == b.NodeId && a.ServiceId == b.ServiceId
            )
        );

    // These methods run on every service write. They avoid foreach, which allocates an enumerator per repeated field.
    private static void AddNetworks(RepeatedField<NetworkAttachmentConfig>? networks, string id, List<IndexKey> keys)
    {
        for (int i = 0; i < networks?.Count; i++)
        {
            keys.Add(new(networks[i].Target, id));
        }
    }

    private static void AddPorts(RepeatedField<PortConfig>? ports, string id, List<IndexKey> keys)
    {
        for (int i = 0; i < ports?.Count; i++)
        {
            var key = new IndexKey("", "", ports[i].PublishedPort, id);
            if (ports[i].PublishedPort != 0 && !keys.Contains(key))
            {
                keys.Add(key);
            }
        }
    }

    // Container specs list secrets and configs directly; other runtimes use resource references.
    private static void AddReferences(TaskSpec? spec, ResourceType type, string id, List<IndexKey> keys)
    {
        if (spec is null)
        {
            return;
        }

        RepeatedField<SecretReference>? secrets = type == ResourceType.Secret ? spec.Container?.Secrets : null;
        for (int i = 0; i < secrets?.Count; i++)
        {
            keys.Add(new(secrets[i].SecretId, id));
        }

        RepeatedField<ConfigReference>? configs = type == ResourceType.Config ? spec.Container?.Configs : null;
        for (int i = 0; i < configs?.Count; i++)
        {
            keys.Add(new(configs[i].ConfigId, id));
        }

        for (int i = 0; i < spec.ResourceReferences.Count; i++)
        {
            if (spec.ResourceReferences[i].ResourceType == type)
            {
                keys.Add(new(spec.ResourceReferences[i].ResourceId, id));
            }
        }
    }
}
