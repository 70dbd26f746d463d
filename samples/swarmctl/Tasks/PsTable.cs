// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Client;
using Swarm.Core;

namespace Swarm.Samples.Swarmctl;

/// <summary>The table of <c>service ps</c> and <c>node ps</c>, with the columns of <c>docker service ps</c>.</summary>
internal static class PsTable
{
    /// <summary>Sorts tasks as in the table: by service and slot. The current task of a slot is first, then the newest.</summary>
    /// <param name="names">The names of services and nodes.</param>
    /// <returns>The sorted tasks.</returns>
    public static IReadOnlyList<ClusterTask> Sort(IEnumerable<ClusterTask> tasks, Names names) =>
        [
            .. tasks
                .OrderBy(t => Names.SortKey(names.Service(t.ServiceId)), StringComparer.Ordinal)
                .ThenBy(static t => t.Slot)
                .ThenBy(t => names.HasSlotNumber(t) ? "" : Names.SortKey(names.Node(t.NodeId)), StringComparer.Ordinal)
                .ThenByDescending(static t => t.DesiredState <= TaskState.Running)
                .ThenByDescending(static t => t.Meta?.CreatedAt.ToTime() ?? DateTimeOffset.MinValue)
                .ThenBy(static t => t.DesiredState)
                .ThenBy(static t => t.Id, StringComparer.Ordinal),
        ];

    /// <summary>Creates the table.</summary>
    /// <param name="tasks">The result of <see cref="Sort"/>, or a part of it.</param>
    /// <param name="names">The names of services and nodes.</param>
    /// <returns>The table. Older tasks of a slot are below its newest task, and marked.</returns>
    public static TextTable Create(IReadOnlyList<ClusterTask> tasks, Names names, DateTimeOffset now)
    {
        var table = new TextTable(TextTable.ListGap, "ID", "Name", "Image", "Node", "Desired State", "Current State", "Error", "Ports");
        string previous = "";
        foreach (ClusterTask task in tasks)
        {
            string name = NameOf(task, names);
            table.Add(
                task.Id,
                name == previous ? " \\_ " + name : name,
                task.Spec.GetWorkName(),
                names.Node(task.NodeId),
                TaskTables.State(task.DesiredState),
                TaskTables.LastState(task, now),
                TaskReasons.Of(task),
                string.Join(", ", (task.Status?.PortStatus?.Ports ?? []).Select(TaskFields.Port))
            );
            previous = name;
        }

        return table;
    }

    /// <summary>Gets the name of the slot of a task: SERVICE.SLOT. A task of a global service has SERVICE.NODE.</summary>
    /// <param name="names">The names of services and nodes.</param>
    /// <returns>The name. The id of the task if it has no service.</returns>
    public static string NameOf(ClusterTask task, Names names) =>
        task.ServiceId.Length == 0 ? task.Id : $"{names.Service(task.ServiceId)}.{names.Slot(task)}";
}
