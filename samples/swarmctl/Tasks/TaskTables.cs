// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Client;
using Swarm.Core;

namespace Swarm.Samples.Swarmctl;

/// <summary>Builds the task tables for <c>ls</c> and <c>inspect</c>. The Error column appears only if a task has an error.</summary>
internal static class TaskTables
{
    private static readonly string[] _listHeadings = ["ID", "Service", "Desired State", "Last State", "Node"];

    private static readonly string[] _inspectHeadings = ["Task ID", "Service", "Slot", "Image", "Desired State", "Last State", "Node"];

    /// <summary>Determines whether a task is listed without --all.</summary>
    /// <returns>True if the task is or should be running, or is a completed batch job task.</returns>
    public static bool IsCurrent(ClusterTask task) => task.DesiredState <= TaskState.Complete;

    /// <summary>Creates the table for <c>ls</c>.</summary>
    /// <param name="tasks">The tasks, in order.</param>
    /// <param name="all">All tasks, used to show the predecessor's error for a task that is not running yet.</param>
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

        // Also make the Docker-style columns of 'service ps' available.
        table.AddHidden("Name", tasks.Select(t => t.ServiceId.Length == 0 ? SlotName(t, names) : PsTable.NameOf(t, names)));
        table.AddHidden("Image", tasks.Select(static t => t.Spec.GetWorkName()));
        table.AddHidden("Current State", tasks.Select(t => LastState(t, now)));
        return table;
    }

    /// <summary>Creates the table that <c>inspect</c> prints below a service or node.</summary>
    /// <param name="tasks">The tasks, in any order.</param>
    /// <param name="all">All tasks, used to show the predecessor's error for a task that is not running yet.</param>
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

    /// <summary>Formats a state using its API name.</summary>
    /// <returns>The uppercase name.</returns>
    public static string State(TaskState state) => state.ToString().ToUpperInvariant();

    /// <summary>Formats a task's last reported state and how long ago it was reported.</summary>
    /// <returns>A string such as <c>RUNNING 3 seconds ago</c>.</returns>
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

    // In a crash loop, the current task is always new and has no error yet, so show its predecessor's error.
    private static string Reason(ClusterTask task, IEnumerable<ClusterTask> slot)
    {
        string own = task.GetProblem();
        if (own.Length > 0 || task.ObservedState() >= TaskState.Running || !IsCurrent(task))
        {
            return own;
        }

        string previous = task.GetPreviousError(slot);
        return previous.Length == 0 ? "" : "previous task: " + previous;
    }

    // A user-started container has no service. Its task exists only to reserve network addresses.
    private static string Owner(ClusterTask task, Names names) =>
        task switch
        {
            { Spec.Attachment: not null } => task.DescribeAttachedContainer(),
            { ServiceId: "", ServiceAnnotations: { } standalone } => $"({standalone.Name})",
            _ => names.Service(task.ServiceId),
        };

    private static string SlotName(ClusterTask task, Names names) =>
        task.ServiceId.Length > 0 ? $"{names.Service(task.ServiceId)}.{task.Slot}" : Owner(task, names);

    // A task and its replacement share a slot number or, in a global service, a node. A task without a service is never replaced.
    private static (string, ulong, string) SlotOf(ClusterTask task, Names names)
    {
        if (task.ServiceId.Length == 0)
        {
            return (task.ServiceId, task.Slot, task.Id);
        }

        return (task.ServiceId, task.Slot, names.HasSlotNumber(task) ? "" : task.NodeId);
    }
}
