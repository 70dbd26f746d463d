// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Globalization;
using System.Security.Cryptography;
using System.Text;
using Google.Protobuf;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Internal;
using Swarm.Api.Objects;

namespace Swarm.Core.Internal;

/// <summary>Reads where the data of slots is. The managers store one resource for each slot and local volume. Thread-safe.</summary>
/// <remarks>The id of a resource has the name of the service. So a stack that is removed and deployed again finds its data.</remarks>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class DataLocationRecords
{
    /// <summary>The kind of the resources, and the name of the extension that defines this kind.</summary>
    public const string Kind = "swarm.ext.v1.data-location";

    // The label of a task with the volumes that must exist before it starts, separated by spaces.
    private const string ExpectedLabel = "swarm.ext.v1.expected-volumes";

    // The label with NAME=IDENTITY for the same volumes.
    private const string ExpectedIdentitiesLabel = "swarm.ext.v1.expected-volume-identities";

    /// <summary>Gets the volumes that the node of a task must not create: if one is missing, the node rejects the task.</summary>
    /// <remarks>The leader knows only the last report of the node. Since then, the machine can have started without the disk of its engine.</remarks>
    public static string[] GetExpectedVolumes(ClusterTask task) => LabelValues.Find(task.Annotations, ExpectedLabel)?.Split(' ') ?? [];

    /// <summary>Gets the identity that an expected volume must have. Empty if it is unknown.</summary>
    public static string GetExpectedIdentity(ClusterTask task, string volume) =>
        VolumeIdentity.Find(LabelValues.Find(task.Annotations, ExpectedIdentitiesLabel)?.Split(' ') ?? [], volume);

    /// <summary>Creates a copy of a task that expects the volumes of some locations.</summary>
    public static ClusterTask WithExpectedVolumes(ClusterTask task, IReadOnlyList<DataLocation> locations)
    {
        Annotations annotations = task.Annotations?.Clone() ?? new Annotations();
        annotations.Labels[ExpectedLabel] = string.Join(' ', locations.Select(static l => l.Volume));
        annotations.Labels[ExpectedIdentitiesLabel] = string.Join(' ', locations.Select(static l => $"{l.Volume}={l.Identity}"));
        return task.WithAnnotations(annotations);
    }

    /// <summary>Finds the location of a volume that a task only reads: that of the services that write to it.</summary>
    /// <param name="source">The name of the volume in the spec.</param>
    /// <param name="services">All services.</param>
    /// <param name="find">Finds a resource by its id.</param>
    /// <returns>Null if no service stays with this volume, or if they stay on several nodes.</returns>
    public static DataLocation? FindWritten(ClusterTask task, string source, IEnumerable<Service> services, Func<string, Resource?> find)
    {
        DataLocation[] locations =
        [
            .. from service in services
            where LocalVolumes.GetSources(service.Spec?.Task).Contains(source) && LocalVolumes.MustStay(service.Spec!, source)
            where LocalVolumes.HasTemplate(source) || LocalVolumes.HasOneReplica(service.Spec!)
            let slot = LocalVolumes.HasTemplate(source) ? task.Slot : GetFirstSlot(service.Spec!)
            let location = Read(find(GetId(service.Spec!.Annotations.Name, slot, source)))
            where location is not null
            select location,
        ];
        return locations.DistinctBy(static l => l.NodeId).Count() == 1 ? locations[0] : null;
    }

    /// <summary>Gets the slot of a service or a batch job with one replica.</summary>
    public static ulong GetFirstSlot(ServiceSpec service) => service.ReplicatedJob is null ? 1UL : 0;

    /// <summary>Gets the start of the ids and names of all resources of a service. Null selects all services.</summary>
    public static string GetPrefix(string? service) => service is null ? "data/" : $"data/{service}/";

    /// <summary>Gets the id of a resource. It is also its name.</summary>
    public static string GetId(ServiceSpec service, ClusterTask task, string source) =>
        GetId(service.Annotations.Name, GetSlot(service, task, source), source);

    /// <summary>Gets the id of the resource for a slot of the service with a name.</summary>
    public static string GetId(string name, ulong slot, string source)
    {
        // Names in the store ignore case, but names of volumes do not.
        string volume = Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes($"{name}/{source}")).AsSpan(0, 8));
        return string.Create(CultureInfo.InvariantCulture, $"{GetPrefix(name)}{slot}/{volume}");
    }

    /// <summary>Gets the slot under which the location of a task is stored. The only replica of a service can have any number.</summary>
    public static ulong GetSlot(ServiceSpec service, ClusterTask task, string source) =>
        service.Replicated?.Replicas == 1 && !LocalVolumes.HasTemplate(source) ? 1 : task.Slot;

    /// <summary>Gets the content of a resource. Null if there is no such content.</summary>
    public static DataLocation? Read(Resource? resource)
    {
        try
        {
            return resource is { Kind: Kind, Payload: { } payload } && payload.TryRead(out DataLocation? location) ? location : null;
        }
        catch (InvalidProtocolBufferException)
        {
            return null; // Another program can have written the resource.
        }
    }

    /// <summary>Gets whether a node with another id is the machine of a location, for example after a restore.</summary>
    /// <remarks>The id of the engine is not enough: all machines from one disk image have the same id.</remarks>
    public static bool HasJoinedAgainAs(DataLocation location, Node node)
    {
        bool hasSameName = location.Hostname == node.Description?.Hostname;
        if (location.EngineId.Length == 0)
        {
            // The former node had Docker's own agent.
            return hasSameName && EngineVolumes.Has(node, location.Volume) == true;
        }

        return location.EngineId == EngineVolumes.GetEngineId(node)
            && (hasSameName || !location.HasTwin)
            && !IsReplaced(location, node)
            && (EngineVolumes.Has(node, location.Volume) ?? hasSameName);
    }

    /// <summary>Gets whether the node of a location has reported that the volume no longer exists.</summary>
    public static bool IsDeleted(DataLocation location, Node node)
    {
        bool hasOtherEngine = location.EngineId.Length > 0 && location.EngineId != EngineVolumes.GetEngineId(node);
        bool isMissing = EngineVolumes.Has(node, location.Volume) == false || IsReplaced(location, node);
        return isMissing && (location.WasReported || hasOtherEngine);
    }

    /// <summary>Gets whether a node reports another volume with the name of a location.</summary>
    public static bool IsReplaced(DataLocation location, Node node) =>
        VolumeIdentity.Differ(location.Identity, EngineVolumes.GetIdentity(node, location.Volume));
}
