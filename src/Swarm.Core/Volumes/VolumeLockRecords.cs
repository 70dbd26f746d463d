// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Swarm.Api.Ext;
using Swarm.Api.Objects;

namespace Swarm.Core.Internal;

/// <summary>Reads the records of which volumes no task may mount, because they are being copied. There is one per node. Thread-safe.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class VolumeLockRecords
{
    /// <summary>The resource kind.</summary>
    public const string Kind = "swarm.ext.v1.volume-locks";

    /// <summary>The resource kind of the operations that hold the locks.</summary>
    public const string OperationKind = "swarm.ext.v1.data-plan";

    /// <summary>Gets the ID and name of an operation's record.</summary>
    public static string GetOperationId(string id) => "data-plan/" + id;

    /// <summary>Gets the ID and name of a node's record.</summary>
    public static string GetId(string nodeId) => "volume-locks/" + nodeId;

    /// <summary>Parses the locks stored in a resource, or returns null if there are none.</summary>
    public static VolumeLocks? Read(Resource? resource) =>
        resource?.Kind == Kind ? ManagerRecords.ReadPayload<VolumeLocks>(resource) : null;

    /// <summary>Parses the status of the operation stored in a resource, or returns null if there is none.</summary>
    public static DataOperation? ReadOperation(Resource? resource) =>
        resource?.Kind == OperationKind ? ManagerRecords.ReadPayload<DataOperationRecord>(resource)?.Status : null;
}
