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

/// <summary>
/// Reads the records of which node holds each slot's data. Managers store one resource per slot and local volume. Thread-safe.
/// </summary>
/// <remarks>Records are keyed by service name so that a stack finds its data after being removed and redeployed.</remarks>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class DataLocationRecords
{
    /// <summary>The resource kind, which is also the name of the extension that defines it.</summary>
    public const string Kind = "swarm.ext.v1.data-location";

    // Task label: a space-separated list of volumes that must exist before the task starts.
    private const string ExpectedLabel = "swarm.ext.v1.expected-volumes";

    // Task label: NAME=IDENTITY pairs for the same volumes.
    private const string ExpectedIdentitiesLabel = "swarm.ext.v1.expected-volume-identities";

    /// <summary>Gets the volumes that must already exist. If one is missing, the node rejects the task instead of creating it.</summary>
    /// <remarks>
    /// The leader's view may be stale: since its last report, the node may have rebooted without the container engine's disk.
    /// </remarks>
    public static string[] GetExpectedVolumes(ClusterTask task) =>
        task.Annotations?.Labels.GetValueOrDefault(ExpectedLabel)?.Split(' ') ?? [];

    /// <summary>Gets the required identity of an expected volume, or an empty string if unknown.</summary>
    public static string GetExpectedIdentity(ClusterTask task, string volume) =>
        EngineVolumes.FindIdentity(task.Annotations?.Labels.GetValueOrDefault(ExpectedIdentitiesLabel)?.Split(' ') ?? [], volume);

    /// <summary>Returns a copy of the task that expects the volumes at the given locations.</summary>
    public static ClusterTask WithExpectedVolumes(ClusterTask task, IReadOnlyList<DataLocation> locations)
    {
        Annotations annotations = task.Annotations?.Clone() ?? new Annotations();
        annotations.Labels[ExpectedLabel] = string.Join(' ', locations.Select(static l => l.Volume));
        annotations.Labels[ExpectedIdentitiesLabel] = string.Join(' ', locations.Select(static l => $"{l.Volume}={l.Identity}"));
        return task.WithAnnotations(annotations);
    }

    /// <summary>Locates a volume that a task mounts read-only by looking up the services that write to it.</summary>
    /// <param name="source">The volume name as it appears in the spec.</param>
    /// <param name="services">All services.</param>
    /// <param name="find">Looks up a resource by ID.</param>
    /// <returns>The location, or null if no writer is pinned to the volume or the writers are on different nodes.</returns>
    public static DataLocation? FindWritten(ClusterTask task, string source, IEnumerable<Service> services, Func<string, Resource?> find)
    {
        DataLocation[] locations =
        [
            .. from service in services
            where LocalVolumes.GetSources(service.Spec?.Task).Contains(source) && LocalVolumes.IsPinned(service.Spec!, source)
            where LocalVolumes.HasTemplate(source) || LocalVolumes.HasOneReplica(service.Spec!)
            let slot = LocalVolumes.HasTemplate(source) ? task.Slot : GetFirstSlot(service.Spec!)
            let location = Read(find(GetId(service.Spec!.Annotations.Name, slot, source)))
            where location is not null
            select location,
        ];
        return locations.DistinctBy(static l => l.NodeId).Count() == 1 ? locations[0] : null;
    }

    /// <summary>Locates a volume for a run or a sandbox. A service that writes to it comes first: it may have moved the data.</summary>
    public static DataLocation? FindFollowed(
        ClusterTask task,
        string volume,
        IEnumerable<Service> services,
        Func<string, Resource?> find
    ) => FindWritten(task, volume, services, find) ?? Read(find(GetStandaloneId(volume)));

    /// <summary>Gets the resource ID of the location that all runs and sandboxes share for a volume.</summary>
    public static string GetStandaloneId(string volume) => GetId("", 0, volume);

    /// <summary>Checks whether a location belongs to runs and sandboxes instead of a service.</summary>
    public static bool IsStandalone(DataLocation location) => location.Service.Length == 0;

    /// <summary>Gets the slot used by a single-replica service or batch job.</summary>
    public static ulong GetFirstSlot(ServiceSpec service) => service.ReplicatedJob is null ? 1UL : 0;

    /// <summary>Gets the ID and name prefix for a service's records, or for all records if the service is null.</summary>
    public static string GetPrefix(string? service) => service is null ? "data/" : $"data/{service}/";

    /// <summary>Gets a record's resource ID, which is also its name.</summary>
    public static string GetId(ServiceSpec service, ClusterTask task, string source) =>
        GetId(service.Annotations.Name, GetSlot(service, task, source), source);

    /// <summary>Gets the resource ID for the given service name, slot and volume.</summary>
    public static string GetId(string name, ulong slot, string source)
    {
        // Hash the name because store names are case-insensitive, whereas volume names are case-sensitive.
        string volume = Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes($"{name}/{source}")).AsSpan(0, 8));
        return string.Create(CultureInfo.InvariantCulture, $"{GetPrefix(name)}{slot}/{volume}");
    }

    /// <summary>
    /// Gets the slot that a task's location is stored under. A sole replica may occupy any slot, so it maps to 1 unless the volume name is
    /// templated.
    /// </summary>
    public static ulong GetSlot(ServiceSpec service, ClusterTask task, string source) =>
        service.Replicated?.Replicas == 1 && !LocalVolumes.HasTemplate(source) ? 1 : task.Slot;

    /// <summary>Parses the location stored in a resource, or returns null if there is none.</summary>
    public static DataLocation? Read(Resource? resource) =>
        resource?.Kind == Kind ? ManagerRecords.ReadPayload<DataLocation>(resource) : null;

    /// <summary>Checks whether a node is the location's machine rejoining under a new ID, for example after a restore.</summary>
    /// <remarks>The engine ID alone is not enough, because machines cloned from one disk image share it.</remarks>
    public static bool HasRejoinedAs(DataLocation location, Node node)
    {
        bool hasSameName = location.Hostname == node.Description?.Hostname;
        if (location.EngineId.Length == 0)
        {
            // The original node ran Docker's agent, so no engine ID was recorded.
            return hasSameName && EngineVolumes.Has(node, location.Volume) == true;
        }

        return location.EngineId == EngineVolumes.GetEngineId(node)
            && (hasSameName || !location.HasDuplicateEngineId)
            && !IsReplaced(location, node)
            && (EngineVolumes.Has(node, location.Volume) ?? hasSameName);
    }

    /// <summary>Checks whether the location's node has reported that the volume no longer exists.</summary>
    public static bool IsDeleted(DataLocation location, Node node)
    {
        bool hasOtherEngine = location.EngineId.Length > 0 && location.EngineId != EngineVolumes.GetEngineId(node);
        bool isMissing = EngineVolumes.Has(node, location.Volume) == false || IsReplaced(location, node);
        return isMissing && (location.WasReported || hasOtherEngine);
    }

    /// <summary>Checks whether the node reports a different volume under the recorded name.</summary>
    public static bool IsReplaced(DataLocation location, Node node) =>
        EngineVolumes.IdentitiesDiffer(location.Identity, EngineVolumes.GetIdentity(node, location.Volume));
}
