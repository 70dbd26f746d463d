// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Scheduler;

/// <summary>
/// The rank of a node for one group of tasks. Lower values are better, in this order: reported problem, recent failures (0 below the
/// threshold), active tasks of the service, all active tasks, id. The id makes the order unique.
/// </summary>
/// <remarks>The strategy "binpack" ignores the tasks of the service, and uses the negative number of all tasks.</remarks>
internal readonly record struct SpreadRank(bool HasProblem, int Failures, int ServiceTasks, int ActiveTasks, string NodeId)
    : IComparable<SpreadRank>
{
    public int CompareTo(SpreadRank other)
    {
        int order = CompareHealth(other);
        order = order != 0 ? order : ServiceTasks.CompareTo(other.ServiceTasks);
        order = order != 0 ? order : ActiveTasks.CompareTo(other.ActiveTasks);
        return order != 0 ? order : string.CompareOrdinal(NodeId, other.NodeId);
    }

    /// <summary>Compares only the problems and the failures.</summary>
    public int CompareHealth(SpreadRank other)
    {
        int order = HasProblem.CompareTo(other.HasProblem);
        return order != 0 ? order : Failures.CompareTo(other.Failures);
    }
}
