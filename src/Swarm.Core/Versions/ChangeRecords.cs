// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Google.Protobuf;
using Swarm.Api.Ext;
using Swarm.Api.Internal;
using Swarm.Api.Objects;

namespace Swarm.Core.Internal;

/// <summary>Reads who changed what. The managers store a resource for each of the last changes that callers have made. Thread-safe.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class ChangeRecords
{
    /// <summary>The kind of the resources, and the name of the extension that defines this kind.</summary>
    public const string Kind = "swarm.ext.v1.change";

    /// <summary>The maximum number of records in a cluster. A new record replaces the oldest record.</summary>
    public const int MaxRecords = 500;

    /// <summary>Gets the start of the names of all records of an object.</summary>
    public static string GetNamePrefix(string objectId) => $"{Kind}.{objectId}.";

    /// <summary>Reads records. Resources of other kinds are ignored, because users can give them any name and payload.</summary>
    /// <returns>The records with their times, newest first.</returns>
    public static IEnumerable<(Resource Resource, ChangeRecord Record)> Read(IEnumerable<Resource> resources) =>
        from resource in resources
        where resource.Kind == Kind
        let change = Unpack(resource)
        where change is not null
        orderby resource.Meta?.Version?.Index descending
        select (resource, change);

    /// <summary>Gets the author of the change that gave a service a new spec.</summary>
    /// <param name="records">The records of the service, from <see cref="Read"/>.</param>
    /// <param name="specVersion">The version of the spec.</param>
    /// <param name="isRollback">True for the last rollback to the spec. False for its first use.</param>
    /// <returns>The author. Null if there is no such record.</returns>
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
            return null; // A manager of another kind can have written the resource.
        }
    }
}
