// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Ext;
using Swarm.Dashboard.Contract;

namespace Swarm.Dashboard.Rows;

/// <summary>Aggregates task resource usage.</summary>
internal static class UsageRows
{
    private const double NanoCpus = 1_000_000_000;

    /// <summary>Creates usage rows for all nodes and services.</summary>
    public static UsageState Create(IReadOnlyList<TaskUsage> tasks, IReadOnlyList<TaskUsage> machines) =>
        new(
            Sum(OfNodes(tasks, machines), static t => t.NodeId),
            Sum(tasks.Where(static t => t.ServiceId.Length > 0), static t => t.ServiceId)
        );

    /// <summary>Selects each node's machine-wide usage if available, or its tasks' usage otherwise.</summary>
    public static IEnumerable<TaskUsage> OfNodes(IReadOnlyList<TaskUsage> tasks, IReadOnlyList<TaskUsage> machines)
    {
        HashSet<string> measured = [.. machines.Select(static m => m.NodeId)];
        return machines.Concat(tasks.Where(t => !measured.Contains(t.NodeId)));
    }

    public static UsageRow Create(TaskUsage task) => Create(task.TaskId, task.NanoCpus, task.MemoryBytes);

    private static IReadOnlyList<UsageRow> Sum(IEnumerable<TaskUsage> tasks, Func<TaskUsage, string> owner) =>
        [
            .. tasks
                .GroupBy(owner, StringComparer.Ordinal)
                .OrderBy(static g => g.Key, StringComparer.Ordinal)
                .Select(static g => Create(g.Key, g.Sum(static t => t.NanoCpus), g.Sum(static t => t.MemoryBytes))),
        ];

    // Round to keep messages small.
    private static UsageRow Create(string id, long nanoCpus, long memoryBytes) => new(id, Math.Round(nanoCpus / NanoCpus, 3), memoryBytes);
}
