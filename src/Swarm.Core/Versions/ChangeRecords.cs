// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Google.Protobuf;
using Swarm.Api.Ext;
using Swarm.Api.Internal;
using Swarm.Api.Objects;

namespace Swarm.Core.Internal;

/// <summary>Reads the audit trail of recent changes, which managers store as one resource per change. Thread-safe.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class ChangeRecords
{
    /// <summary>The resource kind, which is also the name of the extension that defines it.</summary>
    public const string Kind = "swarm.ext.v1.change";

    /// <summary>The maximum number of records per cluster. At the limit, each new record evicts the oldest.</summary>
    public const int MaxRecords = 500;

    /// <summary>Gets the name prefix shared by an object's change records.</summary>
    public static string GetNamePrefix(string objectId) => $"{Kind}.{objectId}.";

    /// <summary>Parses change records, ignoring resources of other kinds because users control their names and payloads.</summary>
    /// <returns>The records paired with their resources, newest first.</returns>
    public static IEnumerable<(Resource Resource, ChangeRecord Record)> Read(IEnumerable<Resource> resources) =>
        from resource in resources
        where resource.Kind == Kind
        let change = Unpack(resource)
        where change is not null
        orderby resource.Meta?.Version?.Index descending
        select (resource, change);

    /// <summary>Finds who applied a given spec version to a service.</summary>
    /// <param name="records">The service's records, from <see cref="Read"/>.</param>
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

    private static ChangeRecord? Unpack(Resource resource)
    {
        try
        {
            return resource.Payload is { } payload && payload.TryRead(out ChangeRecord? change) ? change : null;
        }
        catch (InvalidProtocolBufferException)
        {
            return null; // Another kind of manager may have written the resource.
        }
    }
}
