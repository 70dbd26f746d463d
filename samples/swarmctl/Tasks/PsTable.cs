// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Client;
using Swarm.Core;

namespace Swarm.Samples.Swarmctl;

/// <summary>Builds the task table for <c>service ps</c> and <c>node ps</c>, using the same columns as <c>docker service ps</c>.</summary>
internal static class PsTable
{
    /// <summary>Sorts tasks by service and slot. Within a slot, the current task comes first, followed by the rest, newest first.</summary>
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
    /// <param name="tasks">The result of <see cref="Sort"/>, or a subset of it.</param>
    /// <param name="names">The names of services and nodes.</param>
    /// <returns>The table, with each slot's older tasks indented under its newest task.</returns>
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
                task.GetProblem(),
                string.Join(", ", (task.Status?.PortStatus?.Ports ?? []).Select(TaskFields.Port))
            );
            previous = name;
        }

        return table;
    }

    /// <summary>Gets a task's slot name: SERVICE.SLOT, or SERVICE.NODE for a global service.</summary>
    /// <param name="names">The names of services and nodes.</param>
    /// <returns>The slot name, or the task ID if the task has no service.</returns>
    public static string NameOf(ClusterTask task, Names names) =>
        task.ServiceId.Length == 0 ? task.Id : $"{names.Service(task.ServiceId)}.{names.Slot(task)}";
}
