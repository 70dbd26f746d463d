// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using Google.Protobuf.WellKnownTypes;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;

namespace Swarm.Samples.Swarmctl;

/// <summary>The CPU and memory usage of a task, service or node.</summary>
/// <param name="Id">The task, service or node ID.</param>
/// <param name="Name">The task, service or node name.</param>
/// <param name="Node">The name of the task's node, or empty for service and node rows.</param>
/// <param name="Tasks">The number of tasks.</param>
/// <param name="NanoCpus">The CPU usage, in billionths of a CPU.</param>
/// <param name="MemoryBytes">The memory usage, in bytes.</param>
internal sealed record UsageRow(string Id, string Name, string Node, int Tasks, long NanoCpus, long MemoryBytes)
{
    private const double NanosPerCpu = 1e9;

    /// <summary>Creates one row for each task, service or node.</summary>
    /// <param name="by">The grouping: <c>task</c>, <c>service</c> or <c>node</c>.</param>
    /// <param name="usages">The resource usage of each task.</param>
    /// <param name="tasks">The tasks, used to look up names.</param>
    /// <param name="names">The names of services and nodes.</param>
    /// <returns>The rows, ordered by name.</returns>
    public static List<UsageRow> Create(string by, IEnumerable<TaskUsage> usages, IEnumerable<ClusterTask> tasks, Names names)
    {
        Dictionary<string, string> taskNames = tasks.ToDictionary(static t => t.Id, ObjectNaming.GetName, StringComparer.Ordinal);
        IEnumerable<UsageRow> rows = by switch
        {
            "service" => usages
                .Where(static u => u.ServiceId.Length > 0)
                .GroupBy(static u => u.ServiceId)
                .Select(group => Sum(group.Key, names.Service(group.Key), group)),
            "node" => usages.GroupBy(static u => u.NodeId).Select(group => Sum(group.Key, names.Node(group.Key), group)),
            _ => usages.Select(u => new UsageRow(
                u.TaskId,
                taskNames.GetValueOrDefault(u.TaskId, u.TaskId),
                names.Node(u.NodeId),
                1,
                u.NanoCpus,
                u.MemoryBytes
            )),
        };
        return
        [
            .. rows.OrderBy(static r => Names.SortKey(r.Name), StringComparer.Ordinal).ThenBy(static r => r.Id, StringComparer.Ordinal),
        ];
    }

    /// <summary>Creates the table.</summary>
    /// <param name="by">The grouping: <c>task</c>, <c>service</c> or <c>node</c>.</param>
    public static TextTable ToTable(string by, IReadOnlyList<UsageRow> rows) =>
        TextTable.Of(
            rows,
            ("ID", static r => r.Id),
            ("Name", static r => r.Name),
            (by == "task" ? "Node" : "Tasks", r => by == "task" ? r.Node : r.Tasks.ToString(CultureInfo.InvariantCulture)),
            ("CPU", static r => string.Create(CultureInfo.InvariantCulture, $"{r.NanoCpus / NanosPerCpu * 100:0.0}%")),
            ("Memory", static r => Human.Bytes(r.MemoryBytes))
        );

    /// <summary>Converts the row for JSON and template output.</summary>
    /// <returns>The row as a protobuf struct.</returns>
    public Struct ToMessage() =>
        Structs.Of(
            ("id", Structs.Text(Id)),
            ("name", Structs.Text(Name)),
            ("node", Structs.Text(Node)),
            ("tasks", Value.ForNumber(Tasks)),
            ("cpus", Value.ForNumber(NanoCpus / NanosPerCpu)),
            ("memoryBytes", Value.ForNumber(MemoryBytes))
        );

    private static UsageRow Sum(string id, string name, IEnumerable<TaskUsage> usages)
    {
        List<TaskUsage> all = [.. usages];
        return new UsageRow(id, name, "", all.Count, all.Sum(static u => u.NanoCpus), all.Sum(static u => u.MemoryBytes));
    }
}
