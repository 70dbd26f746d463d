// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Globalization;
using Swarm.Api;
using Swarm.Api.Objects;

namespace Swarm.Runtime.Internal;

/// <summary>The generic resources that the managers reserved for a task, for example its GPUs.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class ReservedResources
{
    /// <summary>The environment variable prefix, which matches Docker's.</summary>
    public const string VariablePrefix = "DOCKER_RESOURCE_";

    /// <summary>Formats the reserved resources as environment variables for the task.</summary>
    /// <returns>
    /// One variable per kind, sorted by name, such as <c>DOCKER_RESOURCE_GPU=GPU-1,GPU-2</c> for named resources or
    /// <c>DOCKER_RESOURCE_SSD=2</c> for discrete ones.
    /// </returns>
    public static IEnumerable<string> ToVariables(ClusterTask task)
    {
        ArgumentNullException.ThrowIfNull(task);
        return task
            .AssignedGenericResources.Select(static resource =>
                resource.ResourceCase == GenericResource.ResourceOneofCase.NamedResourceSpec
                    ? (resource.NamedResourceSpec.Kind, resource.NamedResourceSpec.Value)
                    : (
                        Kind: resource.DiscreteResourceSpec?.Kind ?? "",
                        Value: (resource.DiscreteResourceSpec?.Value ?? 0).ToString(CultureInfo.InvariantCulture)
                    )
            )
            .GroupBy(static resource => resource.Kind, static resource => resource.Value, StringComparer.Ordinal)
            .OrderBy(static kind => kind.Key, StringComparer.Ordinal)
            .Select(static kind => $"{VariablePrefix}{kind.Key.ToUpperInvariant()}={string.Join(',', kind)}");
    }

    /// <summary>Gets the named resources reserved for a task.</summary>
    /// <returns>The resource names, in the order they were assigned.</returns>
    public static IEnumerable<string> GetNames(ClusterTask task)
    {
        ArgumentNullException.ThrowIfNull(task);
        return task
            .AssignedGenericResources.Where(static resource => resource.ResourceCase == GenericResource.ResourceOneofCase.NamedResourceSpec)
            .Select(static resource => resource.NamedResourceSpec.Value);
    }
}
