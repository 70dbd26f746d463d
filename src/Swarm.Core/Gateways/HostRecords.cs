// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Google.Protobuf;
using Swarm.Api.Ext;
using Swarm.Api.Internal;
using Swarm.Api.Objects;

namespace Swarm.Core.Internal;

/// <summary>Reads the state of host names and their certificates. The managers store one resource for each host name. Thread-safe.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class HostRecords
{
    /// <summary>The resource kind, which is also the name of the extension that defines it.</summary>
    public const string Kind = "swarm.ext.v1.host";

    /// <summary>Gets the resource name for a host name.</summary>
    public static string GetName(string host) => $"{Kind}.{host}";

    /// <summary>Reads the host status from a resource, or returns null if the resource is invalid or of a different kind.</summary>
    public static HostStatus? Read(Resource? resource)
    {
        try
        {
            return resource is { Kind: Kind, Payload: { } payload } && payload.TryRead(out HostStatus? status) ? status : null;
        }
        catch (InvalidProtocolBufferException)
        {
            return null; // Another program may have written the resource.
        }
    }
}
