// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using Google.Protobuf.WellKnownTypes;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;

namespace Swarm.Samples.Swarmctl;

/// <summary>The use of CPUs and memory by a task, a service or a node.</summary>
/// <param name="Id">The id of the object.</param>
/// <param name="Name">The name of the object.</param>
/// <param name="Node">The name of the node of a task. Empty for a service or a node.</param>
/// <param name="Tasks">The number of tasks.</param>
/// <param name="NanoCpus">The number of CPUs in use, in billionths of a CPU.</param>
/// <param name="MemoryBytes">The used memory.</param>
internal sealed record UsageRow(string Id, string Name, string Node, int Tasks, long NanoCpus, long MemoryBytes)
{
    private const double NanosPerCpu = 1e9;

    /// <summary>Creates one row for each task, service or node.</summary>
    /// <param name="by">One of <c>task</c>, <c>service</c> and <c>node</c>.</param>
    /// <param name="usages">The use of each task.</param>
    /// <param name="tasks">The tasks, for their names.</param>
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
    /// <param name="by">One of <c>task</c>, <c>service</c> and <c>node</c>.</param>
    public static TextTable ToTable(string by, IReadOnlyList<UsageRow> rows) =>
        TextTable.Of(
            rows,
            ("ID", static r => r.Id),
            ("Name", static r => r.Name),
            (by == "task" ? "Node" : "Tasks", r => by == "task" ? r.Node : r.Tasks.ToString(CultureInfo.InvariantCulture)),
            ("CPU", static r => string.Create(CultureInfo.InvariantCulture, $"{r.NanoCpus / NanosPerCpu * 100:0.0}%")),
            ("Memory", static r => Human.Bytes(r.MemoryBytes))
        );

    /// <summary>Creates the object for JSON and templates.</summary>
    /// <returns>The object.</returns>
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
