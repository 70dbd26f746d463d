// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>Brings a workspace's named volumes to the node that restores it. Runs only in the switchboard's mailbox.</summary>
internal sealed class WorkspaceVolumes(SnapshotContext context, ClusterTask model, CancellationToken stop)
{
    // The volumes that can't stay, each with the snapshot that stands in for it if it is lost.
    private readonly List<(DataLocation Volume, string? SnapshotId)> _leaving = [];

    /// <summary>Finds out which volumes still exist. Returns the node of those that stay, if any do.</summary>
    /// <exception cref="SwarmException">A volume can neither stay nor be brought elsewhere.</exception>
    public async Task<string?> InspectAsync()
    {
        StoreView state = context.State;
        string? required = null;
        foreach (string name in LocalVolumes.GetFollowedSources(model))
        {
            if (DataLocationRecords.FindFollowed(model, name, state.All<Service>(), state.Get<Resource>) is not { } recorded)
            {
                continue;
            }

            DataLocation volume = recorded.WithNodeId(VolumeUsers.FindNodeId(state, recorded));
            if (DataOperationRecords.FindLock(state, volume.NodeId, name) is not null)
            {
                throw new SwarmException(SwarmErrorCode.Unavailable, $"volume {name} is being copied");
            }

            Node? node = state.Get<Node>(volume.NodeId);
            string place = $"its volume {name} is on node {UntrustedText.Sanitize(volume.Hostname)}";
            bool exists = !DataNodes.IsDown(node) && await ExistsAsync(volume);
            if (exists && !DataNodes.IsDrained(node!))
            {
                required = volume.NodeId;
            }
            else if (state.All<Service>().FirstOrDefault(s => LocalVolumes.GetSources(s.Spec?.Task).Contains(name)) is { } service)
            {
                throw new SwarmException(SwarmErrorCode.Unavailable, $"{place}, and belongs to service {service.Spec.Annotations.Name}");
            }
            else
            {
                _leaving.Add((volume, exists ? null : (WorkspaceFiles.FindCurrent(volume, state) ?? throw Stale(volume, node)).Info.Id));
            }
        }

        return required;
    }

    public async Task BringAsync(string nodeId)
    {
        foreach ((DataLocation volume, string? snapshotId) in _leaving)
        {
            // A move takes along the volumes that share a task.
            DataLocation? current = DataLocationRecords.Read(
                context.State.Get<Resource>(DataLocationRecords.GetStandaloneId(volume.Volume))
            );
            if (current?.Identity != volume.Identity)
            {
                continue;
            }

            var reference = new VolumeReference { Name = volume.Volume, NodeId = volume.NodeId };
            var spec = new DataOperationSpec { Id = context.Manager.Ids.NewId(), TargetNodeId = nodeId };
            if (snapshotId is null)
            {
                spec.MoveVolumes = new VolumeSelection { Volumes = { reference } };
            }
            else
            {
                spec.RestoreVolume = reference;
                spec.SnapshotId = snapshotId;
            }

            await RunAsync(spec);
        }
    }

    private async Task RunAsync(DataOperationSpec spec)
    {
        try
        {
            await context.UpdateAsync("volume.follow", tx => DataOperationPlanner.Start(tx, spec, "", context, isRecovery: true), stop);
        }
        catch (SwarmException e) when (SnapshotTransfers.IsFailure(e))
        {
            // Another workspace may be bringing the same volume.
            throw new SwarmException(SwarmErrorCode.Unavailable, e.Message, e);
        }

        DataOperation? status = null;
        await context.UntilAsync(
            state =>
            {
                status = DataOperationRecords.Find(state, spec.Id)?.Status;
                return status is null or { Step: >= DataOperation.Types.Step.Cleaning };
            },
            stop
        );
        if (status is { ErrorCode.Length: > 0 })
        {
            throw new SwarmException(Enum.Parse<SwarmErrorCode>(status.ErrorCode), status.Error);
        }
    }

    private async Task<bool> ExistsAsync(DataLocation volume)
    {
        if (!NodeData.IsSupported(context.State.Get<Node>(volume.NodeId)!))
        {
            return true;
        }

        try
        {
            var files = new FileSet { Volume = volume.Volume, Identity = volume.Identity };
            await context.Nodes.CallAsync(volume.NodeId, () => new NodeDataRequest { Describe = files }, report: null, stop);
            return true;
        }
        catch (SwarmException e) when (e.Code == SwarmErrorCode.NotFound)
        {
            return false;
        }
    }

    private SwarmException Stale(DataLocation volume, Node? node)
    {
        bool mayReturn = node is not null && DataNodes.IsDown(node);
        string loss = mayReturn ? $"is on node {DataNodes.GetName(context.State, volume.NodeId)}, which is down" : "is gone";
        string remedy = WorkspaceProtection.FindLatest(volume.SnapshotId, context.State)?.Info is { } latest
            ? $"Its snapshot {latest.Id} from {latest.CreatedAt.ToDateTimeOffset():u} is older than its last use. "
                + "To go back to it, call Volumes.RestoreAsync"
            : "To start with an empty volume, call Volumes.RemoveLocalAsync";
        return new SwarmException(
            mayReturn ? SwarmErrorCode.Unavailable : SwarmErrorCode.FailedPrecondition,
            $"its volume {volume.Volume} {loss}. {remedy}"
        );
    }
}
