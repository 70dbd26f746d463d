// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core.Internal;
using Swarm.Store;
using Level = Swarm.Api.Ext.Protection.Types.Level;

namespace Swarm.Manager;

/// <summary>Works out what a workspace would survive. It is as safe as the weakest of its files, its image and its named volumes.</summary>
internal static class WorkspaceProtection
{
    /// <summary>Adds what depends on other records to a record's status, and returns that.</summary>
    public static SandboxInfo Describe(SandboxRecord record, IStoreReader state)
    {
        if (record.Info.CanSuspend)
        {
            record.Info.Protection = Find(record, state, new SnapshotProtection(state));
            SandboxLifecycle.ReviewHold(record, state);
        }

        return record.Info;
    }

    public static Protection Find(SandboxRecord record, IStoreReader state, SnapshotProtection copies)
    {
        SnapshotRecord? current = record.Info.Exit is null ? WorkspaceFiles.FindCurrent(record, state) : null;
        Protection files = current is null ? DescribeUnsaved(record, state, copies) : copies.Describe(current, "its snapshot");
        IEnumerable<DataLocation> volumes = record.Info.Exit is null ? WorkspaceFiles.GetVolumes(record, state) : [];
        Protection all = SnapshotProtection.Combine([files, .. volumes.Select(volume => DescribeVolume(record, volume, state, copies))]);
        all.Snapshot = files.Snapshot;
        all.IsSnapshotCurrent = files.IsSnapshotCurrent;
        return all;
    }

    /// <summary>Finds the newest of an automatic snapshot and its predecessor that can be read.</summary>
    public static SnapshotRecord? FindLatest(string id, IStoreReader state)
    {
        SnapshotRecord? latest = SnapshotRecords.Find(state, id);
        SnapshotRecord?[] both = [latest, SnapshotRecords.Find(state, latest?.PreviousId)];
        return Array.Find(both, snapshot => snapshot is not null && SnapshotHolders.GetLive(snapshot, state).Length > 0);
    }

    private static Protection DescribeUnsaved(SandboxRecord record, IStoreReader state, SnapshotProtection copies)
    {
        SandboxInfo info = record.Info;
        Node? node = state.Get<Node>(info.NodeId);
        string? obstacle = info switch
        {
            { Exit: not null } => "it was lost, or has stopped for good",
            _ when node is not null && !NodeData.IsSupported(node) =>
                $"node {DataNodes.GetName(state, node.Id)} can't take snapshots, because it runs an older version, or is ephemeral and needs a volume for its state directory",
            _ when node is not null && DataNodes.IsDown(node) =>
                $"node {DataNodes.GetName(state, node.Id)} is down, and has its latest changes",
            _ when !WorkspaceFiles.NeedsSnapshot(record, state) => "it is in use. Its changes are saved when it is suspended",
            _ => null,
        };
        SnapshotRecord? older = FindLatest(record.SnapshotId, state) ?? SnapshotRecords.Find(state, record.SnapshotId);
        Protection protection = copies.DescribeUnsaved(obstacle ?? "", info.Exit is null ? info.NodeId : "", older);
        return obstacle is null ? AddAttempt(protection, record, "its snapshot is being taken") : protection;
    }

    private static Protection DescribeVolume(SandboxRecord record, DataLocation volume, IStoreReader state, SnapshotProtection copies)
    {
        string name = $"its volume {volume.Volume}";
        if (WorkspaceFiles.FindCurrent(volume, state) is { } snapshot)
        {
            return copies.Describe(snapshot, $"the snapshot of {name}");
        }

        string? obstacle = volume switch
        {
            _ when !WorkspaceFiles.CanSnapshot(state.Get<Node>(volume.NodeId)) => $"{name} is on a node that can't take a snapshot now",
            _ when record.Info.State != SandboxInfo.Types.State.Suspended || !WorkspaceFiles.NeedsSnapshot(volume, state) =>
                $"{name} is in use",
            _ => null,
        };
        Protection protection = copies.DescribeUnsaved(obstacle ?? "", volume.NodeId, older: null);
        return obstacle is null ? AddAttempt(protection, record, $"a snapshot of {name} is being taken") : protection;
    }

    private static Protection AddAttempt(Protection protection, SandboxRecord record, string progress)
    {
        protection.SaveError = record.SaveError;
        protection.IsPending = record.SaveError.Length == 0;
        protection.Level = protection.IsPending ? Level.Saving : Level.None;
        protection.Message = protection.IsPending ? progress : $"its snapshot failed: {record.SaveError}";
        return protection;
    }
}
