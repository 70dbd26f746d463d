// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>Finds local volumes, and what uses them.</summary>
internal static class VolumeUsers
{
    /// <summary>Gets the location records of a volume, on all nodes or on one.</summary>
    public static (string Id, DataLocation Location)[] GetLocations(IStoreReader state, string name, string? nodeId = null) =>
        [
            .. from resource in state.ResourcesByKind(DataLocationRecords.Kind)
            let location = DataLocationRecords.Read(resource)
            where location?.Volume == name && (nodeId is null || FindNodeId(state, location) == nodeId)
            orderby resource.Id
            select (resource.Id, location),
        ];

    /// <summary>Finds the undo snapshots of a volume on a node, including those from a node where it was given up.</summary>
    public static SnapshotRecord[] FindUndo(IStoreReader state, string name, string nodeId) =>
        Array.FindAll(SnapshotRecords.FindUndo(state, "", name), undo =>
            undo.VolumeNodeId == nodeId
            || (GetLocations(state, name, undo.VolumeNodeId).Length == 0 && GetLocations(state, name, nodeId).Length > 0)
        );

    /// <summary>Gets the node that has a volume or had it last, or null if none is known to.</summary>
    /// <exception cref="SwarmException">Several do, and the caller has not chosen one.</exception>
    public static string? FindNodeId(IStoreReader state, string name, string nodeId)
    {
        SwarmException.Require(UntrustedText.IsPrintable(name, 255), "a volume name must have 1 to 255 printable characters");
        string[] recorded = [.. GetLocations(state, name).Select(found => FindNodeId(state, found.Location)).Distinct()];
        string[] reported = [.. state.All<Node>().Where(node => EngineVolumes.Has(node, name) == true).Select(static node => node.Id)];
        if (nodeId.Length > 0)
        {
            return recorded.Contains(nodeId) || state.Get<Node>(nodeId) is not null ? nodeId : null;
        }

        // A report lags behind a move, and may list a copy that was given up.
        string[] nodes = recorded.Length > 0 ? recorded : reported;
        return nodes.Length <= 1
            ? nodes.FirstOrDefault()
            : throw new SwarmException(
                SwarmErrorCode.FailedPrecondition,
                $"several nodes have a volume named {name}. Choose one: {string.Join(", ", nodes.Take(10).Select(id => DataNodes.GetName(state, id)))}"
            );
    }

    /// <summary>Gets the tasks on a node that mount any of the volumes, in any state.</summary>
    public static ClusterTask[] GetTasks(IStoreReader state, string nodeId, IEnumerable<string> names) =>
        state.Get<Node>(nodeId) is { } node
            ? [.. state.TasksByNode(nodeId).Where(task => LocalVolumes.GetNames(task, node).Intersect(names).Any())]
            : [];

    /// <summary>Gets the workspaces that any of the tasks belongs to.</summary>
    public static SandboxRecord[] GetWorkspaces(IStoreReader state, IEnumerable<ClusterTask> tasks)
    {
        HashSet<string> ids = [.. tasks.Where(TaskSettings.KeepsFiles).Select(static task => task.Id)];
        IEnumerable<Resource> all = ids.Count == 0 ? [] : state.ResourcesByKind(SandboxRecords.Kind);
        return
        [
            .. all.Select(SandboxRecords.Read)
                .Where(r => SandboxLifecycle.KeepsFiles(r) && ids.Overlaps([r.Info.TaskId, r.RestoringTaskId])),
        ];
    }

    /// <summary>Names the run, the sandbox or the pool that one of some tasks belongs to.</summary>
    public static string Describe(IStoreReader state, IReadOnlyCollection<string> taskIds)
    {
        SandboxInfo? user = state
            .ResourcesByKind(SandboxRecords.Kind)
            .Select(static resource => SandboxRecords.Read(resource).Info)
            .FirstOrDefault(info => taskIds.Contains(info.TaskId));
        return user switch
        {
            null => $"task {taskIds.Min(StringComparer.Ordinal)}",
            { Id.Length: 0 } => $"pool '{user.Pool}'",
            { IsRun: true } => $"run '{user.Id}'",
            _ => $"sandbox '{user.Id}'",
        };
    }

    /// <summary>Gets a location's node. Its machine may have rejoined under another ID.</summary>
    public static string FindNodeId(IStoreReader state, DataLocation location) =>
        DataNodes.IsDown(state.Get<Node>(location.NodeId))
        && state.All<Node>().FirstOrDefault(n => !DataNodes.IsDown(n) && DataLocationRecords.HasRejoinedAs(location, n)) is { } rejoined
            ? rejoined.Id
            : location.NodeId;
}
