// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;

namespace Swarm.Scheduler;

/// <summary>Selects resources of a node that a task uses alone, such as a GPU, a port or a licence.</summary>
/// <remarks>
/// The reservations become part of the placement: they are stored in the task (<c>assigned_generic_resources</c>) together with its node.
/// A reservation ends when the work of the task has ended. Containers receive their reservations as environment variables:
/// <c>DOCKER_RESOURCE_KIND=NAME</c>.
/// </remarks>
public interface IReservePlugin : IPlacementPlugin
{
    /// <summary>Selects the reservations of a task that gets a node.</summary>
    /// <remarks>
    /// Read the existing reservations with <see cref="NodeInfo.IsReserved"/>. If a node can have too little for a task, the plugin must also
    /// implement <see cref="IFilterPlugin"/> and reject such a node.
    /// </remarks>
    /// <param name="context">The task.</param>
    /// <param name="node">The node of the task.</param>
    /// <returns>The reservations. <see cref="PlacementReservation"/> creates them. Empty if the task needs none.</returns>
    IReadOnlyList<GenericResource> Reserve(PlacementContext context, NodeInfo node);
}
