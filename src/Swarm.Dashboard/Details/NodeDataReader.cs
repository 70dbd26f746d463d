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
        LocalVolume[] volumes = [.. (await client.Volumes.ListLocalAsync(cancel)).Where(volume => volume.NodeId == nodeId)];
        DataSnapshot[] snapshots =
        [
            .. (await client.Snapshots.ListAsync(cancellationToken: cancel)).Where(s => s.NodeIds.Contains(nodeId)),
        ];
        string[] losses =
        [
            .. DescribeLoss("service volume", [.. volumes.Where(static v => v.Slots.Count > 0).Select(static v => v.Name)]),
            .. DescribeLoss("workspace", await ListDependentWorkspacesAsync(cancel)),
            .. DescribeLoss(
                "snapshot",
                [.. snapshots.Where(static s => s is { IsAutomatic: false, NodeIds.Count: 1 }).Select(static s => s.Id)]
            ),
        ];

        // A volume that is arriving is not listed yet.
        IEnumerable<string> names = volumes.Select(static volume => volume.Name).Union(operations.Keys).Order(StringComparer.Ordinal);
        return new NodeDataPage(
            [
                .. names.Select(name => new LocalVolumeRow(
                    name,
                    Array.Find(volumes, v => v.Name == name)?.Slots ?? [],
                    operations.GetValueOrDefault(name)
                )),
            ],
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

    private static string[] DescribeLoss(string noun, IReadOnlyList<string> names) =>
        names.Count == 0
            ? []
            :
            [
                $"{names.Count} {noun}{(names.Count == 1 ? "" : "s")}: {string.Join(", ", names.Take(MaxNamed))}{(names.Count > MaxNamed ? ", …" : "")}",
            ];

    private async Task<List<string>> ListDependentWorkspacesAsync(CancellationToken cancel)
    {
        var sandboxes = new Sandboxes.SandboxesClient(client.Invoker);
        List<string> ids = [];
        string token = "";
        do
        {
            ListSandboxesResponse page = await sandboxes.ListSandboxesAsync(new() { PageToken = token }, cancellationToken: cancel);
            ids.AddRange(
                page.Sandboxes.Where(s => s.Exit is null && s.Protection?.SoleNodeIds.Contains(nodeId) == true).Select(static s => s.Id)
            );
            token = page.NextPageToken;
        } while (token.Length > 0);
        return ids;
    }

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
            rows[volume] = new(kind, step, RowText.OrNull(operation.Spec.TargetNodeId), operation.DoneBytes, operation.TotalBytes);
        }

        return rows;
    }
}
