// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;

namespace Swarm.Scheduler;

/// <summary>Creates reservations for <see cref="IReservePlugin"/>. This type is thread-safe.</summary>
public static class PlacementReservation
{
    /// <summary>Creates a reservation for a single named resource.</summary>
    /// <param name="kind">The kind, for example "gpu".</param>
    /// <param name="name">The resource name, unique among resources of this kind on the node.</param>
    /// <returns>The reservation.</returns>
    /// <exception cref="ArgumentException">The kind or the name is empty.</exception>
    public static GenericResource Named(string kind, string name)
    {
        ArgumentException.ThrowIfNullOrEmpty(kind);
        ArgumentException.ThrowIfNullOrEmpty(name);
        return new GenericResource
        {
            NamedResourceSpec = new NamedGenericResource { Kind = kind, Value = name },
        };
    }

    /// <summary>Creates a reservation for a quantity of interchangeable resources.</summary>
    /// <param name="kind">The kind, for example "ssd".</param>
    /// <param name="count">The quantity, which must be at least 1.</param>
    /// <returns>The reservation.</returns>
    /// <exception cref="ArgumentException">The kind is empty, or the count is less than 1.</exception>
    public static GenericResource Counted(string kind, long count)
    {
        ArgumentException.ThrowIfNullOrEmpty(kind);
        ArgumentOutOfRangeException.ThrowIfLessThan(count, 1);
        return new GenericResource
        {
            DiscreteResourceSpec = new DiscreteGenericResource { Kind = kind, Value = count },
        };
    }
}
