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
    /// <summary>Adds the protection to a record's status, and returns that.</summary>
    public static SandboxInfo Describe(SandboxRecord record, IStoreReader state)
    {
        if (!record.Info.CanSuspend)
        {
            return record.Info;
        }

        SnapshotRecord? current = record.Info.Exit is null ? WorkspaceFiles.FindCurrent(record, state) : null;
        List<Protection> parts = [current is null ? DescribeUnsaved(record, state) : DescribeCopies(current, "its snapshot", state)];
        if (SnapshotRecords.Find(state, current?.ImageRecordId) is { } image)
        {
            parts.Add(DescribeCopies(image, "its image", state));
        }

        parts.AddRange(WorkspaceFiles.GetVolumes(record, state).Select(volume => DescribeVolume(record, volume, state)));
        Protection weakest = parts.MinBy(static part => part.Level)!;
        record.Info.Protection = new Protection
        {
            Level = weakest.Level,
            Message = weakest.Message,
            Snapshot = (current ?? FindLatest(record.SnapshotId, state))?.Info,
            IsPending = parts.Exists(static part => part.IsPending),
            SoleNodeIds = { parts.SelectMany(static part => part.SoleNodeIds).Distinct() },
        };
        return record.Info;
    }

    /// <summary>Finds the newest of an automatic snapshot and its predecessor that can be read.</summary>
    public static SnapshotRecord? FindLatest(string id, IStoreReader state)
    {
        SnapshotRecord? latest = SnapshotRecords.Find(state, id);
        SnapshotRecord?[] both = [latest, SnapshotRecords.Find(state, latest?.PreviousId)];
        return Array.Find(both, snapshot => snapshot is not null && SnapshotHolders.GetLive(snapshot, state).Length > 0);
    }

    /// <summary>Names the workspaces that would lose files with a node, or returns null if there are none.</summary>
    public static string? DescribeDependents(IStoreReader state, string nodeId)
    {
        const int MaxNamed = 10;
        string[] ids =
        [
            .. state
                .ResourcesByKind(SandboxRecords.Kind)
                .Select(SandboxRecords.Read)
                .Where(record => SandboxLifecycle.KeepsFiles(record) && Describe(record, state).Protection.SoleNodeIds.Contains(nodeId))
                .Select(static record => $"'{record.Info.Id}'")
                .Order(StringComparer.Ordinal),
        ];
        string more = ids.Length > MaxNamed ? $" and {ids.Length - MaxNamed} more" : "";
        return ids.Length == 0 ? null : string.Join(", ", ids.Take(MaxNamed)) + more;
    }

    private static Protection DescribeUnsaved(SandboxRecord record, IStoreReader state)
    {
        SandboxInfo info = record.Info;
        Node? node = state.Get<Node>(info.NodeId);
        string? problem = info switch
        {
            { Exit: not null } => "it has stopped for good",
            _ when node is not null && !NodeData.IsSupported(node) =>
                $"node {DataNodes.GetName(state, node.Id)} can't take snapshots, because it runs an older version or has no state directory",
            _ when node is not null && DataNodes.IsDown(node) =>
                $"node {DataNodes.GetName(state, node.Id)} is down, and has its latest changes",
            _ when !WorkspaceFiles.NeedsSnapshot(record, state) => "it is in use. Its changes are saved when it is suspended",
            _ when record.SaveError.Length > 0 => $"its snapshot failed: {record.SaveError}",
            _ => null,
        };
        return Unsaved(problem, "its snapshot is being taken", info.NodeId);
    }

    private static Protection DescribeVolume(SandboxRecord record, DataLocation volume, IStoreReader state)
    {
        string name = $"its volume {volume.Volume}";
        if (WorkspaceFiles.FindCurrent(volume, state) is { } snapshot)
        {
            return DescribeCopies(snapshot, $"the snapshot of {name}", state);
        }

        string? problem = volume switch
        {
            _ when !WorkspaceFiles.CanSnapshot(state.Get<Node>(volume.NodeId)) => $"{name} is on a node that can't take a snapshot now",
            _ when !WorkspaceFiles.NeedsSnapshot(volume, state) || record.Info.State != SandboxInfo.Types.State.Suspended =>
                $"{name} is in use",
            _ when record.SaveError.Length > 0 => $"its snapshot failed: {record.SaveError}",
            _ => null,
        };
        return Unsaved(problem, $"a snapshot of {name} is being taken", volume.NodeId);
    }

    private static Protection Unsaved(string? problem, string progress, string nodeId) =>
        new()
        {
            Level = problem is null ? Level.Saving : Level.None,
            Message = problem ?? progress,
            IsPending = problem is null,
            SoleNodeIds = { nodeId.Length > 0 ? [nodeId] : Array.Empty<string>() },
        };

    private static Protection DescribeCopies(SnapshotRecord snapshot, string name, IStoreReader state)
    {
        string[] live = SnapshotHolders.GetLive(snapshot, state);
        bool needsCopy = SnapshotHolders.NeedsCopy(snapshot, state);
        var protection = new Protection
        {
            Level = live.Length >= SnapshotHolders.Copies ? Level.Replicated : Level.Local,
            IsPending = needsCopy && snapshot.CopyError.Length == 0,
        };
        if (protection.Level == Level.Local)
        {
            protection.SoleNodeIds.Add(live.Length > 0 ? live : snapshot.Info.NodeIds);
            string reason = (needsCopy, snapshot.CopyError) switch
            {
                (false, _) => "no other node can hold a copy",
                (_, "") => "a second copy is being made",
                (_, string error) => $"the second copy failed: {error}",
            };
            protection.Message = live is [string only]
                ? $"only node {DataNodes.GetName(state, only)} has {name}, and {reason}"
                : $"no node that has {name} is up";
        }

        return protection;
    }
}
