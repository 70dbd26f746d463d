// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Store;
using Kind = Swarm.Api.Ext.StoredData.Types.Kind;

namespace Swarm.Manager;

/// <summary>Works out where each piece of data is, who uses it, and what it would survive. Has no side effects.</summary>
/// <remarks>It reads every record once, so don't call it for each change to the store.</remarks>
internal static class DataProtection
{
    /// <summary>Lists all volumes and workspaces, and the snapshots that aren't part of their protection.</summary>
    public static List<StoredData> List(IStoreReader state)
    {
        var copies = new SnapshotProtection(state);
        SnapshotRecord[] snapshots = [.. SnapshotRecords.ReadAll(state).Where(static snapshot => !snapshot.IsImage)];
        SandboxRecord[] sandboxes = [.. state.ResourcesByKind(SandboxRecords.Kind).Select(SandboxRecords.Read)];
        var volumes = new VolumeProtection(state, copies, snapshots, sandboxes);
        List<StoredData> all = [.. volumes.List()];
        all.AddRange(sandboxes.Where(HasFiles).Select(record => DescribeWorkspace(record, state, copies)));
        all.AddRange(
            from snapshot in snapshots
            where SnapshotProtection.IsKept(snapshot) || volumes.IsOfDeletedVolume(snapshot)
            select new StoredData
            {
                Kind = Kind.Snapshot,
                Name = snapshot.Info.Id,
                Protection = copies.Describe(snapshot),
            }
        );
        return all;
    }

    /// <summary>Gets whether a node has a copy or a snapshot of some data.</summary>
    public static bool Involves(StoredData data, string nodeId) =>
        data.NodeId == nodeId
        || data.Protection.SoleNodeIds.Contains(nodeId)
        || data.Protection.StrandedNodeIds.Contains(nodeId)
        || data.Protection.Snapshot?.NodeIds.Contains(nodeId) == true;

    // A lost workspace can still go back to its snapshot.
    private static bool HasFiles(SandboxRecord record) =>
        SandboxLifecycle.KeepsFiles(record) || (record.Info.CanSuspend && record.SnapshotId.Length > 0);

    private static StoredData DescribeWorkspace(SandboxRecord record, IStoreReader state, SnapshotProtection copies)
    {
        SandboxInfo info = record.Info;
        Node? node = state.Get<Node>(info.NodeId);
        return new StoredData
        {
            Kind = Kind.Workspace,
            Name = info.Id,
            NodeId = info.NodeId,
            NodeName = DataNodes.GetName(state, info.NodeId),
            IsNodeLost = DataNodes.IsDown(node),
            IsNodeRemoved = node is null,
            IsRunning = info.State is SandboxInfo.Types.State.Running or SandboxInfo.Types.State.Suspending,
            Protection = WorkspaceProtection.Find(record, state, copies),
        };
    }
}
