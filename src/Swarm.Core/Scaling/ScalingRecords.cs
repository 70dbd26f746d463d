// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Google.Protobuf;
using Swarm.Api.Ext;
using Swarm.Api.Internal;
using Swarm.Api.Objects;

namespace Swarm.Core.Internal;

/// <summary>Reads what scaling has done. The managers store one resource for each service that has scaled or had a problem. Thread-safe.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class ScalingRecords
{
    /// <summary>The kind of the resources, and the name of the extension that defines this kind.</summary>
    public const string Kind = "swarm.ext.v1.scaling";

    /// <summary>The maximum number of decisions in a resource.</summary>
    public const int MaxDecisions = 50;

    /// <summary>Gets the name of the resource of a service.</summary>
    public static string GetName(string serviceId) => $"{Kind}.{serviceId}";

    /// <summary>Gets the id of the service that a resource belongs to. Null for resources of other kinds.</summary>
    public static string? GetServiceId(Resource resource) =>
        resource.Kind == Kind && resource.Annotations?.Name is { } name && name.StartsWith(Kind + ".", StringComparison.Ordinal)
            ? name[(Kind.Length + 1)..]
            : null;

    /// <summary>Gets the content of a resource.</summary>
    /// <param name="resource">The resource, or null.</param>
    /// <returns>A new object. It is empty if there is no such content.</returns>
    public static ScalingStatus Read(Resource? resource)
    {
        try
        {
            return resource?.Payload is { } payload && payload.TryRead(out ScalingStatus? status) ? status : new ScalingStatus();
        }
        catch (InvalidProtocolBufferException)
        {
            return new ScalingStatus(); // Another program can have written the resource.
        }
    }
}
