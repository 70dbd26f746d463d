// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Client;
using Swarm.Core;

namespace Swarm.Samples.Swarmctl;

/// <summary>The two tables of tasks. They have a column for errors only if at least one task has an error.</summary>
internal static class TaskTables
{
    private static readonly string[] _listHeadings = ["ID", "Service", "Desired State", "Last State", "Node"];

    private static readonly string[] _inspectHeadings = ["Task ID", "Service", "Slot", "Image", "Desired State", "Last State", "Node"];

    /// <summary>Gets whether a table without --all contains a task.</summary>
    /// <returns>True if the task runs or should run, or if it is the completed task of a batch job.</returns>
    public static bool IsCurrent(ClusterTask task) => task.DesiredState <= TaskState.Complete;

    /// <summary>Creates the table of <c>ls</c>.</summary>
    /// <param name="tasks">The tasks, in order.</param>
    /// <param name="all">All existing tasks. A task that does not run yet shows the error of its predecessor.</param>
    /// <param name="names">The names of services and nodes.</param>
    public static TextTable List(
        IReadOnlyCollection<ClusterTask> tasks,
        IReadOnlyCollection<ClusterTask> all,
        Names names,
        DateTimeOffset now
    )
    {
        TextTable table = Make(TextTable.ListGap, _listHeadings, tasks, all, names, t =>
            [t.Id, SlotName(t, names), State(t.DesiredState), LastState(t, now), names.Node(t.NodeId)]
        );

        // 'service ps' has these columns, as in docker.
        table.AddHidden("Name", tasks.Select(t => t.ServiceId.Length == 0 ? SlotName(t, names) : PsTable.NameOf(t, names)));
        table.AddHidden("Image", tasks.Select(static t => t.Spec.GetWorkName()));
        table.AddHidden("Current State", tasks.Select(t => LastState(t, now)));
        return table;
    }

    /// <summary>Creates the table that <c>inspect</c> prints below a service or node.</summary>
    /// <param name="tasks">The tasks, in any order.</param>
    /// <param name="all">All existing tasks. A task that does not run yet shows the error of its predecessor.</param>
    /// <param name="names">The names of services and nodes.</param>
    public static TextTable Inspect(IEnumerable<ClusterTask> tasks, IReadOnlyCollection<ClusterTask> all, Names names, DateTimeOffset now)
    {
        return Make(TextTable.InspectGap, _inspectHeadings, PsTable.Sort(tasks, names), all, names, t =>
            [
                t.Id,
                Owner(t, names),
                t.Slot.ToString(CultureInfo.InvariantCulture),
                t.Spec.GetWorkName(),
                State(t.DesiredState),
                LastState(t, now),
                names.Node(t.NodeId),
            ]
        );
    }

    /// <summary>Formats a state as in the API.</summary>
    /// <returns>The name in capital letters.</returns>
    public static string State(TaskState state) => state.ToString().ToUpperInvariant();

    /// <summary>Formats the last reported state of a task and its age.</summary>
    /// <returns>The text, for example <c>RUNNING 3 seconds ago</c>.</returns>
    public static string LastState(ClusterTask task, DateTimeOffset now)
    {
        string ago = Human.Ago(task.Status?.Timestamp, now);
        return ago.Length == 0 ? State(task.ObservedState()) : $"{State(task.ObservedState())} {ago}";
    }

    private static TextTable Make(
        int gap,
        string[] headings,
        IReadOnlyCollection<ClusterTask> tasks,
        IReadOnlyCollection<ClusterTask> all,
        Names names,
        Func<ClusterTask, string[]> cells
    )
    {
        ILookup<(string, ulong, string), ClusterTask> slots = all.ToLookup(t => SlotOf(t, names));
        string[] reasons = [.. tasks.Select(t => Reason(t, slots[SlotOf(t, names)]))];
        bool errors = reasons.Any(static r => r.Length > 0);
        var table = new TextTable(gap, errors ? [.. headings, "Error"] : headings);
        foreach ((ClusterTask task, string reason) in tasks.Zip(reasons))
        {
            table.Add(errors ? [.. cells(task), reason] : cells(task));
        }

        return table;
    }

    // If tasks of a slot fail again and again, the current task is always new and has no error. So the table shows the error of its
    // predecessor.
    private static string Reason(ClusterTask task, IEnumerable<ClusterTask> slot)
    {
        string own = TaskReasons.Of(task);
        if (own.Length > 0 || task.ObservedState() >= TaskState.Running || !IsCurrent(task))
        {
            return own;
        }

        string previous = TaskReasons.OfPrevious(task, slot);
        return previous.Length == 0 ? "" : "previous task: " + previous;
    }

    // The container of a user has no service. Its task only holds its addresses.
    private static string Owner(ClusterTask task, Names names) =>
        task switch
        {
            { Spec.Attachment: not null } => task.DescribeAttachedContainer(),
            { ServiceId: "", ServiceAnnotations: { } standalone } => $"({standalone.Name})",
            _ => names.Service(task.ServiceId),
        };

    private static string SlotName(ClusterTask task, Names names) =>
        task.ServiceId.Length > 0 ? $"{names.Service(task.ServiceId)}.{task.Slot}" : Owner(task, names);

    // Identifies the slot of a task. A task and its replacement have the same slot, or the same node in a global service. The task of a
    // container is never replaced.
    private static (string, ulong, string) SlotOf(ClusterTask task, Names names)
    {
        if (task.ServiceId.Length == 0)
        {
            return (task.ServiceId, task.Slot, task.Id);
        }

        return (task.ServiceId, task.Slot, names.HasSlotNumber(task) ? "" : task.NodeId);
    }
}
