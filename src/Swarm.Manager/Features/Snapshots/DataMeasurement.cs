// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>Asks nodes for the sizes of workspaces and volumes. Runs only in the switchboard's mailbox.</summary>
internal static class DataMeasurement
{
    private const int MaxConcurrent = 8;

    public static async Task RunAsync(
        SnapshotContext context,
        MeasureDataRequest request,
        IServerStreamWriter<DataUsage> results,
        CancellationToken cancellationToken
    )
    {
        StoreView state = context.State;
        var running = new Queue<Task<DataUsage>>();
        foreach ((DataUsage usage, FileSet? files) in GetWorkspaces(state, request).Concat(GetVolumes(state, request)))
        {
            string[] ids = await SnapshotService.InspectAsync(context.Manager.Writer, index =>
                index.OfSource(usage.SandboxId, usage.Volume)
            );
            IEnumerable<Layer> layers = ids.Select(id => SnapshotRecords.Find(state, id))
                .OfType<SnapshotRecord>()
                .SelectMany(SnapshotRecords.GetLayers);
            usage.SnapshotSize = layers.DistinctBy(static layer => layer.Id).Sum(static layer => layer.Size);
            running.Enqueue(files is null ? Task.FromResult(usage) : MeasureAsync(usage, files));
            if (running.Count == MaxConcurrent)
            {
                await results.WriteAsync(await running.Dequeue(), CancellationToken.None);
            }
        }

        foreach (Task<DataUsage> rest in running)
        {
            await results.WriteAsync(await rest, CancellationToken.None);
        }

        async Task<DataUsage> MeasureAsync(DataUsage usage, FileSet files)
        {
            try
            {
                using NodeDataClient.Call call = await context.Nodes.OpenAsync(usage.NodeId, new() { Measure = files }, cancellationToken);
                usage.Size = Math.Max(0, (await call.ReadResultAsync()).Size);
            }
            catch (SwarmException e)
            {
                usage.Error = e.Message;
            }

            return usage;
        }
    }

    private static IEnumerable<(DataUsage, FileSet?)> GetWorkspaces(StoreView state, MeasureDataRequest request) =>
        from record in request.HasVolume ? [] : state.ResourcesByKind(SandboxRecords.Kind).Select(SandboxRecords.Read)
        let info = record.Info
        where SandboxLifecycle.KeepsFiles(record) && IsSelected(request.SandboxId, info.Id) && IsSelected(request.NodeId, info.NodeId)
        orderby info.Id
        select (
            new DataUsage { SandboxId = info.Id, NodeId = info.NodeId },
            info.NodeId.Length == 0 ? null : new FileSet { TaskId = info.TaskId }
        );

    private static IEnumerable<(DataUsage, FileSet?)> GetVolumes(StoreView state, MeasureDataRequest request)
    {
        // A node reports a new volume only after a while.
        IEnumerable<(string Name, string NodeId)> recorded =
            from location in state.ResourcesByKind(DataLocationRecords.Kind).Select(DataLocationRecords.Read)
            where location is not null && state.Get<Node>(location.NodeId) is { } node && !DataLocationRecords.IsDeleted(location, node)
            select (location.Volume, location.NodeId);
        IEnumerable<(string Name, string NodeId)> reported =
            from node in state.All<Node>()
            from name in EngineVolumes.GetNames(node)
            select (name, node.Id);
        return from volume in recorded.Union(reported).Order()
            where !request.HasSandboxId && IsSelected(request.Volume, volume.Name) && IsSelected(request.NodeId, volume.NodeId)
            select (new DataUsage { Volume = volume.Name, NodeId = volume.NodeId }, (FileSet?)new FileSet { Volume = volume.Name });
    }

    private static bool IsSelected(string filter, string value) => filter.Length == 0 || filter == value;
}
