// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Client;
using Swarm.Core.Internal;
using Swarm.Dashboard.Contract;
using Swarm.Dashboard.Rows;
using Swarm.Rpc;

namespace Swarm.Dashboard.Details;

/// <summary>Reads a node's volumes and snapshots. Nothing is stopped or resumed. Thread-safe.</summary>
internal sealed class NodeDataReader(SwarmClient client, string nodeId)
{
    private const int MaxSnapshots = 100;
    private const int MaxNamed = 5;

    public Task<NodeDataPage> ReadAsync(CancellationToken cancel) => TranslateAsync(ReadPageAsync(cancel), cancel);

    public Task<IReadOnlyList<DiskUsageRow>> MeasureAsync(CancellationToken cancel) => TranslateAsync(ReadUsageAsync(cancel), cancel);

    private static async Task<T> TranslateAsync<T>(Task<T> calls, CancellationToken cancel)
    {
        try
        {
            return await calls;
        }
        catch (RpcException e)
        {
            cancel.ThrowIfCancellationRequested();
            throw RpcErrors.ToSwarmException(e);
        }
    }

    private async Task<NodeDataPage> ReadPageAsync(CancellationToken cancel)
    {
        Dictionary<string, DataOperationRow> operations = await ReadOperationsAsync(cancel);
        Dictionary<string, VolumeCopy> volumes = (await client.Volumes.ListLocalAsync(cancel))
            .Where(volume => volume.NodeId == nodeId)
            .DistinctBy(static volume => volume.Name)
            .ToDictionary(static volume => volume.Name, VolumeRows.Create);
        DataSnapshot[] snapshots =
        [
            .. (await client.Snapshots.ListAsync(cancellationToken: cancel)).Where(s => s.NodeIds.Contains(nodeId)),
        ];
        string[] losses =
        [
            .. (await client.Nodes.ListLastCopiesAsync(nodeId, cancel))
                .GroupBy(static copy => copy.Kind, static copy => copy.Name)
                .Select(static names => DescribeLoss(RowText.Of(names.Key), [.. names])),
        ];

        // A volume that is arriving is not listed yet.
        IEnumerable<string> names = volumes.Keys.Union(operations.Keys).Order(StringComparer.Ordinal);
        return new NodeDataPage(
            [.. names.Select(name => new LocalVolumeRow(name, volumes.GetValueOrDefault(name), operations.GetValueOrDefault(name)))],
            [.. snapshots.TakeLast(MaxSnapshots).Reverse().Select(CreateRow)],
            snapshots.Length,
            losses
        );
    }

    private async Task<IReadOnlyList<DiskUsageRow>> ReadUsageAsync(CancellationToken cancel)
    {
        using AsyncServerStreamingCall<DataUsage> call = new Snapshots.SnapshotsClient(client.Invoker).MeasureData(
            new MeasureDataRequest { NodeId = nodeId },
            cancellationToken: cancel
        );
        return await call
            .ResponseStream.ReadAllAsync(cancel)
            .OrderByDescending(static usage => usage.Size)
            .Select(static u => new DiskUsageRow(NameSource(u.SandboxId, u.Volume), u.Size, u.SnapshotSize, RowText.OrNull(u.Error)))
            .ToListAsync(cancel);
    }

    private static string NameSource(string? sandboxId, string? volume) =>
        string.IsNullOrEmpty(volume) ? $"workspace {sandboxId}" : $"volume {volume}";

    private static SnapshotRow CreateRow(DataSnapshot s) =>
        new(s.Id, s.Name, NameSource(s.SandboxId, s.Volume), s.IsAutomatic, s.CreatedAt, s.Size, s.NodeIds);

    private static string DescribeLoss(string noun, string[] names) =>
        $"{PhraseFormatter.Count(names.Length, noun)}: {string.Join(", ", names.Take(MaxNamed))}{(names.Length > MaxNamed ? ", …" : "")}";

    private async Task<Dictionary<string, DataOperationRow>> ReadOperationsAsync(CancellationToken cancel)
    {
        var request = new ListResourcesRequest { Filters = new() { IdPrefixes = { VolumeLockRecords.GetId(nodeId) } } };
        ListResourcesResponse stored = await new Control.ControlClient(client.Invoker).ListResourcesAsync(
            request,
            cancellationToken: cancel
        );
        var snapshots = new Snapshots.SnapshotsClient(client.Invoker);
        var rows = new Dictionary<string, DataOperationRow>(StringComparer.Ordinal);
        foreach ((string volume, string id) in stored.Resources.SelectMany(static r => VolumeLockRecords.Read(r)?.Operations ?? []))
        {
            DataOperation operation = await snapshots.GetOperationAsync(new() { Id = id }, cancellationToken: cancel);
            string kind = operation.Spec switch
            {
                { MoveVolumes: not null } => "move",
                { RestoreVolume: not null } => "restore",
                _ => "snapshot",
            };

            // A finished operation keeps its lock until it has deleted what it left behind.
            string step = operation.Step >= DataOperation.Types.Step.Cleaning ? "cleaning" : RowText.Of(operation.Step);
            rows[volume] = new(
                kind,
                step,
                RowText.OrNull(operation.Spec.TargetNodeId),
                operation.DoneBytes,
                operation.TotalBytes,
                RowText.OrNull(operation.Error)
            );
        }

        return rows;
    }
}
