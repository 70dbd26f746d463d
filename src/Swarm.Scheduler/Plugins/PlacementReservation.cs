// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;

namespace Swarm.Scheduler;

/// <summary>Creates reservations for <see cref="IReservePlugin"/>. Thread-safe.</summary>
public static class PlacementReservation
{
    /// <summary>Creates a reservation of one thing that has a name.</summary>
    /// <param name="kind">The kind, for example "gpu".</param>
    /// <param name="name">The name. It identifies the thing among all things of this kind on the node.</param>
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

    /// <summary>Creates a reservation of a number of equal things.</summary>
    /// <param name="kind">The kind, for example "ssd".</param>
    /// <param name="count">The number, at least 1.</param>
    /// <returns>The reservation.</returns>
    /// <exception cref="ArgumentException">The kind is empty, or the number is less than 1.</exception>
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
