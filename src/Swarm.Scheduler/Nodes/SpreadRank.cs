// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Scheduler;

/// <summary>
/// A node's rank for one task group; lower is better. Ranks are compared by reported problems, recent failures (0 below the threshold), the
/// service's active tasks, total active tasks and finally node ID as a tiebreaker.
/// </summary>
/// <remarks>The binpack strategy ignores the service's task count and negates the total.</remarks>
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

    /// <summary>Compares only reported problems and recent failures.</summary>
    public int CompareHealth(SpreadRank other)
    {
        int order = HasProblem.CompareTo(other.HasProblem);
        return order != 0 ? order : Failures.CompareTo(other.Failures);
    }
}
