// SPDX-License-Identifier: Apache-2.0
using System.Runtime.InteropServices;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core.Internal;

namespace Swarm.Compose;

/// <summary>An index of services by their published ports. Not thread-safe.</summary>
internal sealed class PortOwners
{
    private readonly Dictionary<uint, List<(PortConfig Port, string Owner)>> _owners = [];

    /// <summary>Adds the ports that a service requests, and those that it was assigned.</summary>
    public void Add(ServiceSpec spec, Endpoint? assigned)
    {
        foreach (PortConfig port in (spec.Endpoint?.Ports ?? []).Concat(assigned?.Ports ?? []).Where(static p => p.PublishedPort != 0))
        {
            (CollectionsMarshal.GetValueRefOrAddDefault(_owners, port.PublishedPort, out _) ??= []).Add(
                (port, spec.Annotations?.Name ?? "")
            );
        }
    }

    /// <summary>Finds the ports of a service that are taken, each with the name of the service that has it.</summary>
    public IEnumerable<(PortConfig Port, string Owner)> FindConflicts(ServiceSpec spec) =>
        from port in spec.Endpoint?.Ports ?? []
        from used in _owners.GetValueOrDefault(port.PublishedPort) ?? []
        where port.ConflictsWith(used.Port)
        select (port, used.Owner);
}
