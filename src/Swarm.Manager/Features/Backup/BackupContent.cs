// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Store;
using Extension = Swarm.Api.Objects.Extension;

namespace Swarm.Manager;

/// <summary>
/// Selects what goes into a backup: everything that users configured. Excludes tasks (which the cluster recreates), CA keys, join tokens,
/// unlock keys, certificates, clients and leases. Node names and labels are included for reference only.
/// </summary>
internal static class BackupContent
{
    /// <summary>Returns the objects in dependency order.</summary>
    public static IEnumerable<IStoreObject> GetObjects(IStoreReader state, ReservedKinds kinds) =>
        GetObjects(state, kinds, state.All<Resource>());

    /// <summary>Returns the objects in restore order. Each enumeration rereads them from the state.</summary>
    public static IEnumerable<IStoreObject> GetInRestoreOrder(IStoreReader state, ReservedKinds kinds)
    {
        string[] ids =
        [
            .. state
                .All<Resource>()
                .Where(static r => r.Kind != CustomResourceData.StoredKind)
                .Select(r => (r.Id, Order: GetOrder(r)))
                .OrderBy(static r => r.Order)
                .Select(static r => r.Id),
        ];

        // Custom resources come last. Otherwise their reconcilers would recreate objects that are about to be restored.
        return GetObjects(state, kinds, ids.Select(id => state.Get<Resource>(id)!))
            .Concat(state.ResourcesByKind(CustomResourceData.StoredKind));

        long GetOrder(Resource resource) => kinds.FindFeature(resource) is { } feature ? kinds.Hooks.GetRestoreOrder(feature, resource) : 0;
    }

    /// <summary>Returns the objects in chunks.</summary>
    /// <param name="kinds">The features' backup rules.</param>
    /// <param name="maxBytes">The approximate maximum size of a chunk in bytes.</param>
    public static IEnumerable<StoreSnapshot> GetChunks(IStoreReader state, ReservedKinds kinds, int maxBytes)
    {
        var chunk = new StoreSnapshot();
        int bytes = 0;
        foreach (IStoreObject o in GetObjects(state, kinds))
        {
            int size = o.CalculateSize();
            if (bytes > 0 && bytes + size > maxBytes)
            {
                yield return chunk;
                chunk = new StoreSnapshot();
                bytes = 0;
            }

            Add(chunk, o);
            bytes += size;
        }

        if (bytes > 0)
        {
            yield return chunk;
        }
    }

    /// <summary>Returns the restorable objects in a chunk, in no particular order.</summary>
    public static IEnumerable<IStoreObject> GetRestorable(StoreSnapshot chunk) =>
        Enumerable
            .Empty<IStoreObject>()
            .Concat(chunk.Extensions)
            .Concat(chunk.Resources)
            .Concat(chunk.Networks)
            .Concat(chunk.Secrets)
            .Concat(chunk.Configs)
            .Concat(chunk.Volumes)
            .Concat(chunk.Services);

    public static BackupHeader CreateHeader(StoreView state, DateTimeOffset now, string program)
    {
        Cluster? cluster = state.All<Cluster>().FirstOrDefault();
        return new BackupHeader
        {
            ContentVersion = BackupValidator.ContentVersion,
            ClusterId = cluster?.Id ?? "",
            ClusterName = cluster?.Spec?.Annotations?.Name ?? "",
            Index = state.Index,
            CreatedAt = Google.Protobuf.WellKnownTypes.Timestamp.FromDateTimeOffset(now),
            Program = program,
        };
    }

    private static IEnumerable<IStoreObject> GetObjects(IStoreReader state, ReservedKinds kinds, IEnumerable<Resource> resources) =>
        Enumerable
            .Empty<IStoreObject>()
            .Concat(state.All<Cluster>().Select(GetClusterSettings))
            .Concat(state.All<Node>().Select(GetNodeSummary))
            .Concat(state.All<Extension>().Select(o => kinds.ToBackup(state, o)).OfType<IStoreObject>())
            .Concat(resources.Select(o => kinds.ToBackup(state, o)).OfType<IStoreObject>())
            .Concat(state.All<Network>())
            .Concat(state.All<Secret>())
            .Concat(state.All<Config>())
            .Concat(state.All<Volume>())
            .Concat(state.All<Service>().Select(s => GetService(s, state)));

    private static void Add(StoreSnapshot chunk, IStoreObject o)
    {
        switch (o)
        {
            case Cluster x:
                chunk.Clusters.Add(x);
                break;
            case Node x:
                chunk.Nodes.Add(x);
                break;
            case Extension x:
                chunk.Extensions.Add(x);
                break;
            case Resource x:
                chunk.Resources.Add(x);
                break;
            case Network x:
                chunk.Networks.Add(x);
                break;
            case Secret x:
                chunk.Secrets.Add(x);
                break;
            case Config x:
                chunk.Configs.Add(x);
                break;
            case Volume x:
                chunk.Volumes.Add(x);
                break;
            case Service x:
                chunk.Services.Add(x);
                break;
        }
    }

    private static Cluster GetClusterSettings(Cluster cluster)
    {
        ClusterSpec? spec = cluster.Spec?.WithCaConfig(
            cluster.Spec.CaConfig?.NodeCertExpiry is { } expiry ? new CAConfig { NodeCertExpiry = expiry } : null
        );
        return new Cluster
        {
            Id = cluster.Id,
            Meta = cluster.Meta,
            Spec = spec,
        };
    }

    // Completion is derived from tasks, which aren't backed up, so save a completed batch job as waiting for its next run.
    private static Service GetService(Service service, IStoreReader state) =>
        service.IsBatchJob() && BatchJobRuns.HasStarted(service) && BatchJobProgress.Of(service, state).HasSucceeded
            ? service.WithJobStatus(BatchJobRuns.CreateWaiting(service.GetRun() + 1))
            : service;

    private static Node GetNodeSummary(Node node) =>
        new()
        {
            Id = node.Id,
            Meta = node.Meta,
            Spec = node.Spec,
            Role = node.Role,
            Description = new NodeDescription { Hostname = node.Description?.Hostname ?? "" },
        };
}
