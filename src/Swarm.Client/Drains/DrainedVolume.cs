// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;

namespace Swarm.Client;

/// <summary>What a drain that moves data does with a volume.</summary>
internal enum VolumeFate
{
    /// <summary>A service or a sandbox needs these very files.</summary>
    Moves,

    /// <summary>Nothing will wait for it, but its files may matter.</summary>
    Stays,

    /// <summary>Its files don't matter.</summary>
    Disposable,
}

/// <summary>A local volume on a node that is being drained. Immutable.</summary>
/// <param name="Reason">Why it doesn't move. For one that should, why its move will be refused, or an empty string.</param>
/// <param name="Users">The tasks that mount it, and that a move stops.</param>
internal sealed record DrainedVolume(Node Node, string Name, VolumeFate Fate, string Reason, ClusterTask[] Users)
{
    /// <summary>Lists the volumes of some nodes, without side effects.</summary>
    public static DrainedVolume[] Find(
        IEnumerable<Node> nodes,
        IReadOnlyCollection<LocalVolume> volumes,
        IReadOnlyCollection<DataLocation> locations,
        IReadOnlyCollection<Service> services,
        IReadOnlyCollection<ClusterTask> tasks
    ) =>
        [
            .. from node in nodes
            from volume in volumes
            where volume.NodeId == node.Id && !EngineVolumes.IsRemote(node, volume.Name)
            select Classify(
                node,
                volume.Name,
                [.. locations.Where(l => l.Volume == volume.Name)],
                services,
                [.. tasks.Where(t => t.NodeId == node.Id && LocalVolumes.GetNames(t, node).Contains(volume.Name))]
            ),
        ];

    private static DrainedVolume Classify(
        Node node,
        string name,
        DataLocation[] locations,
        IReadOnlyCollection<Service> services,
        ClusterTask[] tasks
    )
    {
        ClusterTask[] users = [.. tasks.Where(static t => t.MustRun())];
        DataLocation[] here = [.. locations.Where(l => l.NodeId == node.Id || DataLocationRecords.HasRejoinedAs(l, node))];
        (ServiceSpec Spec, string Source)[] writers =
        [
            .. from service in services
            from source in LocalVolumes.GetSources(service.Spec.Task)
            where
                source == name
                || here.Any(l => l.Service == service.Spec.Annotations.Name && l.Source == source)
                || tasks.Any(t => t.ServiceId == service.Id && LocalVolumes.GetName(source, t, node) == name)
            select (service.Spec, source),
        ];
        (VolumeFate Fate, string Reason)[] claims =
        [
            .. writers.Select(writer => Judge(writer.Spec, writer.Source, IsHeldBy(writer.Spec))),
            .. here.Where(l => !writers.Any(writer => writer.Spec.Annotations.Name == l.Service)).Select(JudgeUnclaimed),
        ];
        (VolumeFate, string) unclaimed = (
            VolumeFate.Stays,
            $"no service or sandbox is known to use it. To keep it, run 'swarmctl volume move {name}'"
        );
        (VolumeFate fate, string reason) = claims.DefaultIfEmpty(unclaimed).MinBy(static claim => claim.Item1);
        return new DrainedVolume(node, name, fate, reason, users);

        bool IsHeldBy(ServiceSpec service) =>
            here.Any(l => l.Service == service.Annotations.Name) || users.Any(t => t.ServiceAnnotations?.Name == service.Annotations.Name);

        // Sandboxes find their volume by its name, and a service that was removed finds its data when it is deployed again.
        (VolumeFate, string) JudgeUnclaimed(DataLocation location) =>
            locations.Any(other => other.Service == location.Service && other.NodeId != location.NodeId)
                ? (VolumeFate.Stays, $"the former replicas of {location.Service} had a separate one on each node")
                : (VolumeFate.Moves, "");
    }

    private static (VolumeFate Fate, string Reason) Judge(ServiceSpec service, string source, bool isHeld)
    {
        string name = service.Annotations.Name;
        return service switch
        {
            _ when LocalVolumes.MayLoseData(service.Annotations) => (
                VolumeFate.Disposable,
                $"{name} has the label {LocalVolumes.StayLabel.Name}=false"
            ),
            { Global: not null } or { GlobalJob: not null } => (VolumeFate.Stays, $"{name} is global, and has its own on each node"),
            _ when source.Contains(".Node.", StringComparison.Ordinal) => (VolumeFate.Stays, $"{name} names it after its node"),
            _ when !LocalVolumes.IsPinned(service, source) => (
                VolumeFate.Stays,
                $"the replicas of {name} have a separate one on each node"
            ),
            _ when !isHeld => (VolumeFate.Stays, $"{name} is not using this copy"),
            _ => (VolumeFate.Moves, ""),
        };
    }
}
