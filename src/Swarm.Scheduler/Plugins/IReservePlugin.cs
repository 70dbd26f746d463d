// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;

namespace Swarm.Scheduler;

/// <summary>Reserves node resources for a task's exclusive use, such as a GPU, port or license.</summary>
/// <remarks>
/// Reservations are stored in the task (<c>assigned_generic_resources</c>) along with its node assignment, and are released when it stops.
/// Containers receive them as <c>DOCKER_RESOURCE_KIND=NAME</c> environment variables.
/// </remarks>
public interface IReservePlugin : IPlacementPlugin
{
    /// <summary>Selects the resources to reserve for a task on its chosen node.</summary>
    /// <remarks>
    /// Use <see cref="NodeInfo.IsReserved"/> to check existing reservations. If a node can run out of the resource, also implement
    /// <see cref="IFilterPlugin"/> to reject it.
    /// </remarks>
    /// <param name="context">The context for the task being placed.</param>
    /// <param name="node">The node selected for the task.</param>
    /// <returns>The reservations, created with <see cref="PlacementReservation"/>, or an empty list if none are needed.</returns>
    IReadOnlyList<GenericResource> Reserve(PlacementContext context, NodeInfo node);
}
