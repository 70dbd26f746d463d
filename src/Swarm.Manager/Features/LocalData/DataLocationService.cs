// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Scheduler;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>The gRPC service that lets a user abandon the data that tasks are waiting for, or remove a volume. Thread-safe.</summary>
internal sealed class DataLocationService(StoreWriter writer, VolumeRemoval removal) : DataLocations.DataLocationsBase
{
    public static readonly SpecRule TaskWaits = new(
        "data-task-waits",
        SwarmErrorCode.FailedPrecondition,
        "no {0} is waiting for the node that has its data, so nothing was changed. "
            + "To move a running task with its data, run 'swarmctl volume move'. To leave the data, drain its node first"
    );

    public static readonly SpecRule CopyIsUsable = new(
        "data-copy-usable",
        SwarmErrorCode.FailedPrecondition,
        "cannot use the copy of volume {0}, so nothing was changed. Its node must report it, and exactly one waiting task must need it"
    );

    public static readonly SpecRule CopyIsFree = new(
        "data-copy-free",
        SwarmErrorCode.FailedPrecondition,
        "{0} is using this volume, so nothing was changed. Two tasks must not write to the same volume: restore a snapshot with 'swarmctl volume restore'"
    );

    /// <summary>
    /// Removes the locations of tasks that are waiting for their data, or points them at copies. Running tasks keep theirs.
    /// </summary>
    public static ForgetDataResponse Forget(IStoreTransaction tx, ForgetDataRequest request)
    {
        ServiceSpec spec = tx.Get<Service>(request.ServiceId)?.Spec
            ?? throw new SwarmException(SwarmErrorCode.NotFound, $"service {request.ServiceId} not found");
        string[] ids =
        [
            .. from task in tx.TasksByService(request.ServiceId)
            where request.Slots.Count == 0 || request.Slots.Contains(task.Slot)
            where task.IsActive() && PendingReason.Has(task, PlacementReason.DataNotAvailable)
            from source in LocalVolumes.GetSources(task.Spec)
            select DataLocationRecords.GetId(spec, task, source),
        ];
        var response = new ForgetDataResponse();
        foreach (string id in ids.Distinct())
        {
            if (DataLocationRecords.Read(tx.Get<Resource>(id)) is { } location)
            {
                response.Locations.Add(location);
                Node? node = request.Copies.TryGetValue(location.Volume, out string? nodeId) ? tx.Get<Node>(nodeId) : null;
                CopyIsUsable.Require(
                    nodeId is null || (node is not null && EngineVolumes.Has(node, location.Volume) == true),
                    location.Volume
                );
                if (node is null)
                {
                    tx.Remove<Resource>(id);
                }
                else
                {
                    ReleaseCopy(tx, request.ServiceId, id, location, node);
                    DataLocationController.Move(tx, id, location, node);
                }
            }
        }

        string slots = request.Slots.Count == 0 ? "" : $" in slot {string.Join(" or ", request.Slots)}";
        TaskWaits.Require(response.Locations.Count > 0, $"task of service {spec.Annotations.Name}{slots}");
        foreach (string volume in request.Copies.Keys)
        {
            CopyIsUsable.Require(response.Locations.Count(l => l.Volume == volume) == 1, volume);
        }

        return response;
    }

    public override Task<ForgetDataResponse> Forget(ForgetDataRequest request, ServerCallContext context) =>
        writer.SubmitAsync<ForgetDataResponse>(
            "ForgetData",
            tx =>
            {
                ForgetDataResponse response = Receipts.WriteOnce(tx, context, () => Forget(tx, request));
                return _ => response;
            },
            context.CancellationToken
        );

    public override Task<RemoveLocalVolumeResponse> RemoveVolume(RemoveLocalVolumeRequest request, ServerCallContext context) =>
        removal.RemoveAsync(request, context);

    // The copy may belong to a removed slot, which must not reclaim the volume if it comes back.
    private static void ReleaseCopy(IStoreTransaction tx, string serviceId, string id, DataLocation location, Node node)
    {
        ServiceSpec spec = tx.Get<Service>(serviceId)!.Spec;
        foreach (Resource record in tx.ResourcesByKind(DataLocationRecords.Kind).Where(r => r.Id != id).ToList())
        {
            DataLocation? other = DataLocationRecords.Read(record);
            if (other?.Service == location.Service && other.Volume == location.Volume && other.NodeId == node.Id)
            {
                bool isUsed = tx.TasksByService(serviceId)
                    .Any(t => t.IsActive() && DataLocationRecords.GetId(spec, t, other.Source) == record.Id);
                CopyIsFree.Require(!isUsed, $"{other.Service}.{other.Slot}");
                tx.Remove<Resource>(record.Id);
            }
        }
    }
}
