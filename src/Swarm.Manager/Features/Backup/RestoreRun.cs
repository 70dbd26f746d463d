// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Scheduler;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>
/// Writes a backup's objects to the store, in a single transaction if they fit in one log entry. Otherwise, the first entry labels the
/// cluster with the backup ID, subsequent entries create the objects in order, and the last writes the cluster settings and removes the
/// label. An interrupted restore can be resumed. User-created objects are never modified. Objects that a new cluster creates automatically,
/// such as shards and declared services, receive the backup's data only if they have none yet.
/// </summary>
internal sealed class RestoreRun(StoreWriter writer, ServiceAdmission admission, RestoreSet set, bool merge, int maxEntryBytes)
{
    private const string UnfinishedLabel = ClusterStateLabels.UnfinishedRestoreLabel;
    private const int MaxDifferences = 100;

    // Space for the cluster label and whatever features write in the last entry.
    private const int CompletionBytes = 512;
    private const string NoCluster = "the cluster is not initialized yet. Try again in a moment";

    /// <summary>Executes the restore.</summary>
    /// <exception cref="SwarmException">The restore failed. The message says how many objects were restored.</exception>
    public async Task<RestoreResponse> ExecuteAsync(StoreView state)
    {
        Cluster cluster = state.All<Cluster>().FirstOrDefault() ?? throw new SwarmException(SwarmErrorCode.Unavailable, NoCluster);
        bool resumes = GetUnfinishedBackupId(cluster) == set.BackupId;
        var response = new RestoreResponse { Resumed = resumes };
        (IEnumerable<IStoreObject> missing, int count) = FindMissing(state, cluster, response);
        if (count == 0 && set.Objects.Any() && !resumes)
        {
            await writer.SubmitAsync("restore", Complete);
            return response;
        }

        RequireRestoreAllowed(state, cluster);
        RequireValidObjects(state, missing);

        bool withSettings = resumes || !merge;
        int settingsBytes = CompletionBytes + cluster.CalculateSize() + (withSettings ? set.Settings?.CalculateSize() ?? 0 : 0);
        IStoreObject[] first = Chunks(missing).FirstOrDefault([]);
        if (first.Length == count && settingsBytes + first.Sum(RestoreObjects.SizeInEntry) <= maxEntryBytes)
        {
            response.Restored = await WriteAsync(first, isFirst: true, withSettings, isLast: true);
            return response;
        }

        return await ExecuteInChunksAsync(response, Chunks(missing), count, withSettings);
    }

    /// <summary>Checks the whole restore, decides where the files go, and writes only the objects that they need.</summary>
    /// <remarks>
    /// Services and pools follow after the files, so that none can start on an empty volume. Until then, the locations hold back runs and
    /// sandboxes, and the workspaces are lost ones.
    /// </remarks>
    public async Task<RestoreResponse> PrepareDataAsync(StoreView state, PlacementOptions placement, bool allowsPartial)
    {
        Cluster cluster = state.All<Cluster>().FirstOrDefault() ?? throw new SwarmException(SwarmErrorCode.Unavailable, NoCluster);
        (IEnumerable<IStoreObject> missing, int count) = FindMissing(state, cluster, new RestoreResponse());
        if (count > 0)
        {
            RequireRestoreAllowed(state, cluster);
            RequireValidObjects(state, missing);
        }

        RestorePlan plan = null!;
        await writer.SubmitAsync("restore", tx => plan = new RestorePlan(tx, set, placement));
        var response = new RestoreResponse { Resumed = GetUnfinishedBackupId(cluster) == set.BackupId, Targets = { plan.Targets } };
        if (!allowsPartial && plan.Targets.Any(static target => target.Problem.Length > 0))
        {
            return response;
        }

        if (count > 0)
        {
            await WriteAsync([], isFirst: true, withSettings: !merge, isLast: false);
        }

        foreach (IStoreObject[] chunk in Chunks(missing.Where(PrecedesData)))
        {
            response.Restored += await WriteAsync(chunk, isFirst: false, withSettings: false, isLast: false);
        }

        await writer.SubmitAsync("restore", plan.AlignLocations);
        return response;

        static bool PrecedesData(IStoreObject o) =>
            o is Resource resource ? resource.Kind is DataLocationRecords.Kind or SandboxRecords.Kind : o is not Service;
    }

    // Returns the objects that are fully or partly missing, and counts the rest. The result is lazy because a backup can have millions of
    // resources.
    private (IEnumerable<IStoreObject> Objects, int Count) FindMissing(StoreView state, Cluster cluster, RestoreResponse response)
    {
        var isMissing = new List<bool>();
        foreach (IStoreObject o in set.Objects)
        {
            RestoreMerge? existing = RestoreObjects.Exists(state, admission.Kinds, o) ? Merge(state, cluster, o) : null;
            isMissing.Add(existing is not { Write: null });
            if (existing?.Difference is { } difference && ++response.Skipped <= MaxDifferences)
            {
                response.Differences.Add(difference);
            }

            response.Present += existing is { Write: null, Difference: null } ? 1UL : 0;
        }

        return (set.Objects.Where((_, i) => isMissing[i]), isMissing.Count(static missing => missing));
    }

    private RestoreMerge Merge(IStoreReader state, Cluster cluster, IStoreObject o)
    {
        RestoreMerge result = RestoreMerge.None;
        if (DeclaredServices.FindSuccessor(state, o) is { } successor)
        {
            result = DeclaredServices.Merge(successor, (Service)o, admission);
        }
        else if (set.HasData && o is Resource { Kind: DataLocationRecords.Kind })
        {
            // The location has followed its volume, or the caller has been told why not.
            return result;
        }
        else if (o is Resource resource && admission.Kinds.FindFeature(resource) is { } feature)
        {
            result = admission.Kinds.Hooks.Merge(feature, state, resource, admission);
        }
        else if (o is Secret { Internal: true } secret && state.GetByName<Secret>(o.Name)?.Spec.Data != secret.Spec.Data)
        {
            result = new RestoreMerge(difference: $"the managers have created a different secret named {o.Name}");
        }

        // Fill in missing data only in a new cluster. Anywhere else, an operator may have removed it deliberately.
        return result.Write is not null && (cluster.Id == set.ClusterId || state.IsRestored())
            ? new RestoreMerge(difference: $"{o.Id} has changed since the backup")
            : result;
    }

    private void Complete(IStoreTransaction tx)
    {
        foreach (ManagerFeature feature in admission.Kinds.Features)
        {
            admission.Kinds.Hooks.OnRestored(feature, tx, set.State!, admission);
        }

        if (!tx.IsRestored() && tx.All<Cluster>().FirstOrDefault() is { } cluster)
        {
            tx.Update(cluster.WithSpec(WithLabel(cluster.Spec ?? new ClusterSpec(), ClusterStateLabels.RestoredLabel)));
        }
    }

    private async Task<RestoreResponse> ExecuteInChunksAsync(
        RestoreResponse response,
        IEnumerable<IStoreObject[]> chunks,
        int total,
        bool withSettings
    )
    {
        await WriteAsync([], isFirst: true, withSettings, isLast: false);
        try
        {
            foreach (IStoreObject[] chunk in chunks)
            {
                response.Restored += await WriteAsync(chunk, isFirst: false, withSettings: false, isLast: false);
            }

            await WriteAsync([], isFirst: false, withSettings, isLast: true);
            return response;
        }
        catch (SwarmException e)
        {
            throw new SwarmException(
                e.Code,
                $"the restore stopped after {response.Restored} of {total} objects: {e.Message}. Restore the same file again to continue. "
                    + "Existing objects will not be changed",
                e
            );
        }
    }

    private Task<ulong> WriteAsync(IStoreObject[] objects, bool isFirst, bool withSettings, bool isLast) =>
        writer.SubmitAsync<ulong>("restore", tx =>
        {
            Cluster cluster = tx.All<Cluster>().FirstOrDefault() ?? throw new SwarmException(SwarmErrorCode.Unavailable, NoCluster);
            if (isFirst)
            {
                RequireRestoreAllowed(tx, cluster);
            }

            ulong made = 0;
            foreach (IStoreObject o in objects)
            {
                if (!RestoreObjects.Exists(tx, admission.Kinds, o))
                {
                    Create(tx, o);
                    made++;
                }
                else if (Merge(tx, cluster, o).Write is { } write)
                {
                    write(tx);
                    made++;
                }
            }

            if (withSettings)
            {
                ClusterSpec own = cluster.Spec ?? new ClusterSpec();
                ClusterSpec changed = isLast ? MergeSettings(own) : WithLabel(own, UnfinishedLabel);
                tx.Update(CertificateBlacklist.ChangeSpec(cluster, changed, tx.Now.ToDateTimeOffset()));
            }

            if (isLast)
            {
                Complete(tx);
            }

            return _ => made;
        });

    private void Create(IStoreTransaction tx, IStoreObject restored)
    {
        if (restored is Service service)
        {
            admission.Write(tx, ToChange(service));
        }
        else
        {
            RestoreObjects.Create(tx, restored);
        }
    }

    private SpecRequest ToChange(Service service) => new(SpecCause.Restore, service, service.Spec) { Backup = set.State };

    // Splits the objects into chunks that each fit in one log entry, preserving order.
    private IEnumerable<IStoreObject[]> Chunks(IEnumerable<IStoreObject> objects)
    {
        var chunk = new List<IStoreObject>();
        int bytes = 0;
        foreach (IStoreObject o in objects)
        {
            int size = RestoreObjects.SizeInEntry(o);
            if (chunk.Count > 0 && bytes + size > maxEntryBytes)
            {
                yield return [.. chunk];
                chunk.Clear();
                bytes = 0;
            }

            chunk.Add(o);
            bytes += size;
        }

        if (chunk.Count > 0)
        {
            yield return [.. chunk];
        }
    }

    private void RequireRestoreAllowed(IStoreReader state, Cluster cluster)
    {
        string mark = GetUnfinishedBackupId(cluster);
        if (merge || mark == set.BackupId)
        {
            return;
        }

        if (mark.Length > 0)
        {
            throw new SwarmException(
                SwarmErrorCode.FailedPrecondition,
                $"this cluster contains an incomplete restore of another backup (label {UnfinishedLabel}). "
                    + "Restore that backup again, or add this backup (--merge, in C#: RestoreBackupOptions.Merge)"
            );
        }

        if (state.All<Service>().Count(static service => !DeclaredServices.IsDeclared(service)) is > 0 and var services)
        {
            throw new SwarmException(
                SwarmErrorCode.FailedPrecondition,
                $"the cluster already has {services} service{(services == 1 ? "" : "s")}. "
                    + "Restore into a new cluster, or add only the missing objects (--merge, in C#: RestoreBackupOptions.Merge)"
            );
        }
    }

    // Does a dry run against a copy of the state, to catch errors before the first write.
    private void RequireValidObjects(StoreView state, IEnumerable<IStoreObject> missing)
    {
        StoreView merged = state;
        var services = new List<Service>();
        foreach (IStoreObject[] chunk in Chunks(missing))
        {
            if (Array.Find(chunk, o => RestoreObjects.SizeInEntry(o) > maxEntryBytes) is { } large)
            {
                throw new SwarmException(
                    SwarmErrorCode.ResourceExhausted,
                    $"{RestoreObjects.Describe(large)} is {RestoreObjects.SizeInEntry(large)} bytes, which exceeds the log entry limit of "
                        + $"{maxEntryBytes} bytes. Nothing was restored"
                );
            }

            IStoreObject[] created = Array.FindAll(chunk, o => !RestoreObjects.Exists(state, admission.Kinds, o));
            IEnumerable<StoreAction> removals = created
                .Select(o => RestoreObjects.FindReplaced(state, o))
                .OfType<Network>()
                .Select(static n => new StoreAction { Action = StoreActionKind.StoreActionRemove, Network = n });
            merged = merged.Apply(
                merged.Index + 1,
                new InternalRaftRequest { Action = { removals.Concat(created.Select(RestoreObjects.ToAction)) } },
                out string? rejection
            );
            if (rejection is not null)
            {
                throw new SwarmException(
                    SwarmErrorCode.FailedPrecondition,
                    $"the backup cannot be merged into this cluster: {rejection}. Nothing was restored"
                );
            }

            services.AddRange(created.OfType<Service>());
        }

        foreach (Service service in services)
        {
            RequireAdmitted(merged, service);
        }
    }

    private void RequireAdmitted(StoreView merged, Service service)
    {
        try
        {
            admission.Admit(merged, ToChange(service));
        }
        catch (SwarmException e)
        {
            throw new SwarmException(
                SwarmErrorCode.FailedPrecondition,
                $"service {service.Spec.Annotations.Name} in the backup conflicts with this cluster ({e.Message}). "
                    + "Resolve the conflict first, or restore into a new cluster. Nothing was restored",
                e
            );
        }
    }

    private static string GetUnfinishedBackupId(Cluster cluster) =>
        cluster.Spec?.Annotations is { } annotations && annotations.Labels.TryGetValue(UnfinishedLabel, out string? mark) ? mark : "";

    private ClusterSpec WithLabel(ClusterSpec own, string label)
    {
        Annotations annotations = own.Annotations ?? new Annotations();
        return own.WithAnnotations(annotations.WithLabels([.. annotations.Labels.Where(l => l.Key != label), new(label, set.BackupId)]));
    }

    // The cluster keeps its name, signing settings, manager lock and Raft ticks, because they aren't part of the workload.
    private ClusterSpec MergeSettings(ClusterSpec own)
    {
        Annotations annotations = own.Annotations ?? new Annotations();
        if (set.Settings is not { } desired)
        {
            return own.WithAnnotations(annotations.WithLabels(annotations.Labels.Where(static l => l.Key != UnfinishedLabel)));
        }

        IEnumerable<KeyValuePair<string, string>> labels = annotations
            .Labels.Where(static l => ClusterStateLabels.IsStateLabel(l.Key) && l.Key != UnfinishedLabel)
            .Concat((desired.Annotations?.Labels ?? []).Where(static l => !ClusterStateLabels.IsStateLabel(l.Key)));
        ClusterSpec spec = desired.WithAnnotations(annotations.WithLabels(labels)).WithEncryptionConfig(own.EncryptionConfig);
        spec.CaConfig = desired.CaConfig?.NodeCertExpiry is { } expiry
            ? (own.CaConfig ?? new CAConfig()).WithNodeCertExpiry(expiry)
            : own.CaConfig;
        if (desired.Raft is { } raft && own.Raft is { } ownRaft)
        {
            spec.Raft = raft.WithHeartbeatTick(ownRaft.HeartbeatTick).WithElectionTick(ownRaft.ElectionTick);
        }

        return spec;
    }
}
