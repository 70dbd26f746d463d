// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>The named volumes that only one workspace writes to. They are part of its snapshots, and go back with it.</summary>
internal static class OwnVolumes
{
    /// <summary>Gets the ID of the workspace that a task belongs to, or an empty string.</summary>
    public static string GetWriter(ClusterTask task) =>
        TaskSettings.IsSuspendable(task) ? task.Spec.Container.Labels.GetValueOrDefault(OrphanedWorkspace.IdLabel, "") : "";

    public static DataLocation? FindLocation(IStoreReader state, string volume) =>
        DataLocationRecords.Read(state.Get<Resource>(DataLocationRecords.GetStandaloneId(volume)));

    /// <summary>Gets the mounts of a workspace's own volumes. Everyone who claims from a pool shares that pool's volumes.</summary>
    /// <param name="model">The workspace's task.</param>
    public static Mount[] GetMounts(SandboxRecord record, ClusterTask model, IStoreReader state)
    {
        string[] written =
            record.Info.Pool.Length > 0 ? [] : [.. LocalVolumes.GetFollowedSources(model).Intersect(LocalVolumes.GetSources(model.Spec))];
        return [.. model.Spec.Container.Mounts.Where(mount => written.Contains(mount.Source) && IsWhole(mount) && !IsShared(mount.Source))];

        static bool IsWhole(Mount mount) => !mount.Readonly && string.IsNullOrEmpty(mount.VolumeOptions?.Subpath);

        bool IsShared(string name) =>
            state.All<Service>().Any(service => LocalVolumes.GetSources(service.Spec?.Task).Contains(name))
            || state
                .TasksByServiceAndNode("", FindLocation(state, name)?.NodeId ?? "")
                .Any(task =>
                    LocalVolumes.GetSources(task.Spec).Contains(name)
                    && GetWriter(task) != record.Info.Id
                    && (task.HoldsResources() || (TaskSettings.KeepsFiles(task) && task.DesiredState != TaskState.Remove))
                );
    }

    /// <summary>Gets whether nothing but a workspace has written to a volume since a snapshot. A snapshot of another volume can't tell.</summary>
    public static bool MayGoBack(DataLocation? location, SnapshotVolume saved, string workspaceId) =>
        location?.Lineage != saved.Lineage || (location.Owner == workspaceId && location.Era == saved.Era);

    /// <summary>Replaces the volumes of a workspace's snapshot, and lists those that it then lacks. The caller saves it.</summary>
    public static void Set(IStoreReader state, SnapshotRecord snapshot, IEnumerable<SnapshotVolume> volumes)
    {
        SnapshotVolume[] all = [.. volumes];
        SnapshotInfo info = snapshot.Info;
        IReadOnlyList<string> written = LocalVolumes.GetSources(snapshot.Task.Spec);
        IEnumerable<string> filled = snapshot.Task.Spec.Container.Mounts.Where(m => Find(all, m) is not null).Select(static m => m.Source);
        snapshot.Volumes.Clear();
        snapshot.Volumes.Add(all);
        info.Volumes.Clear();
        info.Volumes.Add(written.Intersect(filled));
        info.OmittedVolumes.Clear();
        info.OmittedVolumes.Add(written.Except(info.Volumes));
        info.Size =
            SnapshotRecords.GetLayers(snapshot).Sum(static layer => layer.Size)
            + all.DistinctBy(static volume => volume.SnapshotId).Sum(v => SnapshotRecords.Find(state, v.SnapshotId)?.Info.Size ?? 0);
    }

    /// <summary>Finds the files that a snapshot has for a mount. They go by path, so that they also fit another workspace's volumes.</summary>
    public static SnapshotVolume? Find(IEnumerable<SnapshotVolume> volumes, Mount mount) =>
        mount is { Type: Mount.Types.Type.Volume, Readonly: false } ? volumes.FirstOrDefault(v => v.Target == mount.Target) : null;

    /// <summary>Gets the volumes that a task has anonymous ones for, as a fork does. They are restored as a part of its container.</summary>
    public static SnapshotVolume[] GetAnonymous(SnapshotRecord snapshot) =>
        [
            .. snapshot
                .Task.Spec.Container.Mounts.Where(static mount => mount.Source.Length == 0)
                .Select(mount => Find(snapshot.Volumes, mount))
                .OfType<SnapshotVolume>(),
        ];

    /// <summary>Makes another record for a workspace's snapshot, which no longer depends on automatic ones. The caller saves it.</summary>
    public static SnapshotRecord Share(IStoreTransaction tx, SnapshotRecord snapshot, string id, bool isAutomatic)
    {
        SnapshotRecord shared = SnapshotRecords.Share(snapshot, id, isAutomatic);
        foreach (SnapshotVolume volume in shared.Volumes)
        {
            SnapshotRecord files = SnapshotRecords.Require(tx, volume.SnapshotId);
            if (!files.IsPart || SnapshotRecords.IsTemporary(files))
            {
                SnapshotRecord part = SnapshotRecords.Share(files, tx.Ids.NewId(), isAutomatic: false).WithIsPart(true);
                SnapshotRecords.Save(tx, part);
                volume.SnapshotId = part.Info.Id;
            }
        }

        return shared;
    }
}
