// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>Finds the local volumes that must already exist for a task to start on its node. Has no side effects.</summary>
internal static class ExpectedData
{
    public static DataLocation[] Find(IStoreReader state, ServiceSpec service, ClusterTask task, Node node)
    {
        // Ignore records from an earlier service, which a user may have just removed along with its volume.
        IEnumerable<DataLocation> written =
            from source in LocalVolumes.GetSources(task.Spec)
            let location = DataLocationRecords.Read(state.Get<Resource>(DataLocationRecords.GetId(service, task, source)))
            where location?.ServiceId == task.ServiceId && LocalVolumes.IsPinned(service, source)
            select location;
        bool IsListed(DataLocation location) => EngineVolumes.Has(node, location.Volume) == true;
        return
        [
            .. written.Where(l => IsListed(l) || (l.Identity.Length > 0 && l.NodeId == node.Id)),
            .. FindRead(state, service, task).Where(l => IsListed(l) || l.NodeId == node.Id),
        ];
    }

    /// <summary>Gets whether a placed task can run only on its node, and that node's agent knows what this means.</summary>
    public static bool IsPinned(ServiceSpec service, ClusterTask task, Node node)
    {
        if (node.Description?.Engine?.Labels.ContainsKey(NodeCapabilities.Label(NodeCapabilities.Supervision)) != true)
        {
            return false;
        }

        bool hasDataOnEachNode = service.Global is not null && !LocalVolumes.MayLoseData(service.Annotations);
        return LocalVolumes.GetPinningVolumes(service, task, node).Count > 0
            || (hasDataOnEachNode && LocalVolumes.GetSources(task.Spec).Any(source => !EngineVolumes.IsRemote(node, source)));
    }

    /// <summary>Gets whether a task would write to a volume that pins it, although no location names its node yet.</summary>
    public static bool IsUnrecorded(IStoreReader state, Service service, ClusterTask task, Node node) =>
        task.HasSlotNumber(service)
        && LocalVolumes
            .GetSources(task.Spec)
            .Where(source => LocalVolumes.IsPinned(service.Spec, source))
            .Any(source =>
                DataLocationRecords.Read(state.Get<Resource>(DataLocationRecords.GetId(service.Spec, task, source)))?.NodeId != node.Id
            );

    /// <summary>Finds the locations of the volumes that a task reads and other services write.</summary>
    public static IEnumerable<DataLocation> FindRead(IStoreReader state, ServiceSpec service, ClusterTask task) =>
        LocalVolumes
            .GetColocatedSources(service, task.Spec)
            .Select(source => DataLocationRecords.FindWritten(task, source, state.All<Service>(), state.Get<Resource>))
            .OfType<DataLocation>();
}
