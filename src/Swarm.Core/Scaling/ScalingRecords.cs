// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Google.Protobuf;
using Swarm.Api.Ext;
using Swarm.Api.Internal;
using Swarm.Api.Objects;

namespace Swarm.Core.Internal;

/// <summary>
/// Reads autoscaling history. Managers store one resource for each service that has been scaled or had a scaling problem. Thread-safe.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class ScalingRecords
{
    /// <summary>The resource kind, which is also the name of the extension that defines it.</summary>
    public const string Kind = "swarm.ext.v1.scaling";

    /// <summary>The maximum number of scaling decisions kept per service.</summary>
    public const int MaxDecisions = 50;

    /// <summary>Gets the resource name for a service.</summary>
    public static string GetName(string serviceId) => $"{Kind}.{serviceId}";

    /// <summary>Gets the ID of the service that a resource belongs to, or null for other resource kinds.</summary>
    public static string? GetServiceId(Resource resource) =>
        resource.Kind == Kind && resource.Annotations?.Name is { } name && name.StartsWith(Kind + ".", StringComparison.Ordinal)
            ? name[(Kind.Length + 1)..]
            : null;

    /// <summary>Reads the scaling status from a resource.</summary>
    /// <param name="resource">The resource, or null.</param>
    /// <returns>A new status object, which is empty if the payload is missing or invalid.</returns>
    public static ScalingStatus Read(Resource? resource)
    {
        try
        {
            return resource?.Payload is { } payload && payload.TryRead(out ScalingStatus? status) ? status : new ScalingStatus();
        }
        catch (InvalidProtocolBufferException)
        {
            return new ScalingStatus(); // Another program may have written the resource.
        }
    }
}
