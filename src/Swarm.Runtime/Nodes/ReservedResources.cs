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
    /// <summary>The first part of the names of the variables. Docker uses the same names.</summary>
    public const string VariablePrefix = "DOCKER_RESOURCE_";

    /// <summary>Gets the resources as environment variables, so that the program of the task can use them.</summary>
    /// <returns>
    /// One variable for each kind, sorted by name: <c>DOCKER_RESOURCE_GPU=GPU-1,GPU-2</c> for resources with names, and
    /// <c>DOCKER_RESOURCE_SSD=2</c> for counted resources.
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

    /// <summary>Gets the names of the resources that have a name.</summary>
    /// <returns>The names in the order in which the node lists them.</returns>
    public static IEnumerable<string> GetNames(ClusterTask task)
    {
        ArgumentNullException.ThrowIfNull(task);
        return task
            .AssignedGenericResources.Where(static resource => resource.ResourceCase == GenericResource.ResourceOneofCase.NamedResourceSpec)
            .Select(static resource => resource.NamedResourceSpec.Value);
    }
}
