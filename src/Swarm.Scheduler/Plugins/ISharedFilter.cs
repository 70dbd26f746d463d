// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Scheduler;

/// <summary>A filter whose verdicts can be shared between services. It may read only the node and its reservations.</summary>
internal interface ISharedFilter
{
    /// <summary>Gets whether two tasks are equal in everything that this filter reads from them, including for its messages.</summary>
    bool HaveSameNeeds(PlacementContext a, PlacementContext b);
}
