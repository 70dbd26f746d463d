// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Google.Protobuf;
using Swarm.Api.Ext;
using Swarm.Api.Internal;
using Swarm.Api.Objects;

namespace Swarm.Core.Internal;

/// <summary>Reads the records that managers store as resources, and that clients and nodes display. Thread-safe.</summary>
/// <remarks>A resource kind is also the name of the extension that defines it.</remarks>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class ManagerRecords
{
    /// <summary>The resource kind for the audit trail of recent changes, with one resource per change.</summary>
    public const string ChangeKind = "swarm.ext.v1.change";

    /// <summary>The maximum number of change records per cluster. At the limit, each new record evicts the oldest.</summary>
    public const int MaxChanges = 500;

    /// <summary>The resource kind for the state of a host name and its certificate, keyed by host name.</summary>
    public const string HostKind = "swarm.ext.v1.host";

    /// <summary>The resource kind for the run history of a scheduled batch job, keyed by service ID.</summary>
    public const string ScheduleKind = "swarm.ext.v1.schedule";

    /// <summary>The resource kind for a service's autoscaling history, keyed by service ID.</summary>
    public const string ScalingKind = "swarm.ext.v1.scaling";

    /// <summary>The maximum number of scaling decisions kept per service.</summary>
    public const int MaxScalingDecisions = 50;

    /// <summary>Gets the name prefix shared by an object's change records.</summary>
    public static string GetChangePrefix(string objectId) => $"{ChangeKind}.{objectId}.";

    /// <summary>Parses change records, ignoring resources of other kinds because users control their names and payloads.</summary>
    /// <returns>The records paired with their resources, newest first.</returns>
    public static IEnumerable<(Resource Resource, ChangeRecord Record)> ReadChanges(IEnumerable<Resource> resources) =>
        from resource in resources
        where resource.Kind == ChangeKind
        let change = ReadPayload<ChangeRecord>(resource)
        where change is not null
        orderby resource.Meta?.Version?.Index descending
        select (resource, change);

    /// <summary>Finds who applied a given spec version to a service.</summary>
    /// <param name="records">The service's records, from <see cref="ReadChanges"/>.</param>
    /// <param name="specVersion">The spec version.</param>
    /// <param name="isRollback">True to find the latest rollback to the spec; false to find the change that introduced it.</param>
    /// <returns>The author, or null if no record matches.</returns>
    public static string? FindAuthor(IEnumerable<(Resource Resource, ChangeRecord Record)> records, ulong specVersion, bool isRollback) =>
        records
            .Select(static r => r.Record)
            .FirstOrDefault(r =>
                specVersion > 0 && r.SpecVersion == specVersion && (r.Action == ChangeRecord.Types.Action.RolledBack) == isRollback
            )
            ?.Author;

    /// <summary>Gets the name of the resource for a key.</summary>
    public static string GetName(string kind, string key) => $"{kind}.{key}";

    /// <summary>Gets a resource's key, or null if the resource is of a different kind.</summary>
    public static string? GetKey(string kind, Resource resource) =>
        resource.Kind == kind && resource.Annotations?.Name is { } name && name.StartsWith(kind + ".", StringComparison.Ordinal)
            ? name[(kind.Length + 1)..]
            : null;

    /// <summary>Reads the host status from a resource, or returns null if the resource is invalid or of a different kind.</summary>
    public static HostStatus? ReadHost(Resource? resource) => resource?.Kind == HostKind ? ReadPayload<HostStatus>(resource) : null;

    /// <summary>Reads the schedule status from a resource, or returns an empty status if the resource is null or invalid.</summary>
    public static ScheduleStatus ReadSchedule(Resource? resource) => ReadPayload<ScheduleStatus>(resource) ?? new ScheduleStatus();

    /// <summary>Reads the scaling status from a resource, or returns an empty status if the resource is null or invalid.</summary>
    public static ScalingStatus ReadScaling(Resource? resource) => ReadPayload<ScalingStatus>(resource) ?? new ScalingStatus();

    /// <summary>
    /// Reads a resource's payload. Returns null if it is missing or invalid, since a different manager implementation may have modified it.
    /// </summary>
    public static T? ReadPayload<T>(Resource? resource)
        where T : class, IMessage, new()
    {
        try
        {
            return resource?.Payload?.TryRead(out T? payload) == true ? payload : null;
        }
        catch (InvalidProtocolBufferException)
        {
            return null;
        }
    }
}
