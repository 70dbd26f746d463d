// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Client.Internal;
using Swarm.Core;
using Swarm.Core.Internal;
using static Swarm.Client.Internal.ApiCalls;
using Kind = Swarm.Api.Ext.StoredData.Types.Kind;

namespace Swarm.Client;

/// <summary>Asks the leader where data is, and what it would survive. Thread-safe.</summary>
/// <remarks>A rolling upgrade drains nodes under an older leader, so this pieces together what such a leader can tell.</remarks>
internal sealed class DataInventoryReader(ApiCalls calls)
{
    public async Task<List<StoredData>> ListVolumesAsync(CancellationToken cancellationToken) =>
        await TryListAsync(new ListDataRequest { OnlyVolumes = true }, cancellationToken) ?? await FindVolumesAsync(cancellationToken);

    /// <summary>Lists the data that a node has a copy or a snapshot of.</summary>
    public async Task<List<StoredData>> ListOnNodeAsync(string nodeId, CancellationToken cancellationToken) =>
        await TryListAsync(new ListDataRequest { NodeId = nodeId }, cancellationToken) ?? await FindOnNodeAsync(nodeId, cancellationToken);

    private async Task<List<StoredData>?> TryListAsync(ListDataRequest request, CancellationToken cancellationToken)
    {
        List<StoredData> all = [];
        try
        {
            do
            {
                ListDataResponse page = await CallAsync(calls.DataInventory.ListAsync(request, cancellationToken: cancellationToken));
                all.AddRange(page.Data);
                request.PageToken = page.NextPageToken;
            } while (request.PageToken.Length > 0);
        }
        catch (SwarmException e) when (e.Code == SwarmErrorCode.Unimplemented)
        {
            return null;
        }

        return all;
    }

    private async Task<List<StoredData>> FindVolumesAsync(CancellationToken cancellationToken)
    {
        ListNodesResponse nodes = await CallAsync(calls.Control.ListNodesAsync(new(), cancellationToken: cancellationToken));
        IReadOnlyList<DataLocation> locations = await new VolumeOperations(calls).ReadLocationsAsync(null, cancellationToken);
        ListServicesResponse services = await CallAsync(calls.Control.ListServicesAsync(new(), cancellationToken: cancellationToken));
        List<StoredData> volumes = [];
        foreach ((StoredData volume, DataLocation[] here) in VolumePlaces.List(nodes.Nodes, locations, services.Services))
        {
            volume.Protection = new Protection
            {
                Message = "the leader does not report its protection",
                SoleNodeIds = { here.Length > 0 && !volume.IsNodeRemoved ? [volume.NodeId] : Array.Empty<string>() },
            };
            volumes.Add(volume);
        }

        return volumes;
    }

    private async Task<List<StoredData>> FindOnNodeAsync(string nodeId, CancellationToken cancellationToken)
    {
        List<StoredData> all = [.. (await FindVolumesAsync(cancellationToken)).Where(volume => volume.NodeId == nodeId)];
        try
        {
            await AddWorkspacesAsync(all, nodeId, cancellationToken);
            await AddSnapshotsAsync(all, nodeId, cancellationToken);
        }
        catch (SwarmException e) when (e.Code == SwarmErrorCode.Unimplemented)
        {
            // The leader predates those too.
        }

        return all;
    }

    private async Task AddWorkspacesAsync(List<StoredData> all, string nodeId, CancellationToken cancellationToken)
    {
        var request = new ListSandboxesRequest();
        do
        {
            ListSandboxesResponse page = await CallAsync(calls.Sandboxes.ListSandboxesAsync(request, cancellationToken: cancellationToken));
            foreach (SandboxInfo info in page.Sandboxes.Where(static info => info.CanSuspend && info.Exit is null))
            {
                Protection protection = info.Protection ?? new Protection { SoleNodeIds = { info.NodeId } };
                protection.StrandedNodeIds.Add(protection.SoleNodeIds);
                if (
                    info.NodeId == nodeId
                    || protection.SoleNodeIds.Contains(nodeId)
                    || protection.Snapshot?.NodeIds.Contains(nodeId) == true
                )
                {
                    all.Add(
                        new StoredData
                        {
                            Kind = Kind.Workspace,
                            Name = info.Id,
                            NodeId = info.NodeId,
                            IsRunning = info.State is SandboxInfo.Types.State.Running or SandboxInfo.Types.State.Suspending,
                            Protection = protection,
                        }
                    );
                }
            }

            request.PageToken = page.NextPageToken;
        } while (request.PageToken.Length > 0);
    }

    private async Task AddSnapshotsAsync(List<StoredData> all, string nodeId, CancellationToken cancellationToken)
    {
        ListNodesResponse nodes = await CallAsync(calls.Control.ListNodesAsync(new(), cancellationToken: cancellationToken));
        Node[] others = [.. nodes.Nodes.Where(node => node.Id != nodeId && node.Status?.State != NodeStatus.Types.State.Down)];
        foreach (DataSnapshot snapshot in await new SnapshotOperations(calls).ListAsync(cancellationToken: cancellationToken))
        {
            if (snapshot.IsAutomatic || !snapshot.NodeIds.Contains(nodeId))
            {
                continue;
            }

            Node[] holders = Array.FindAll(others, node => snapshot.NodeIds.Contains(node.Id));
            var protection = new Protection
            {
                Snapshot = new SnapshotInfo { Id = snapshot.Id, Size = snapshot.Size },
                SoleNodeIds = { holders.Length == 0 ? [nodeId] : Array.Empty<string>() },
                StrandedNodeIds = { Array.Exists(holders, DrainedSnapshots.IsLasting) ? Array.Empty<string>() : [nodeId] },
            };
            all.Add(
                new StoredData
                {
                    Kind = Kind.Snapshot,
                    Name = snapshot.Id,
                    Protection = protection,
                }
            );
        }
    }
}
