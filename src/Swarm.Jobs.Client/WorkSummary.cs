// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Ext;

namespace Swarm.Jobs;

/// <summary>One job kind, one kind of keyed or leader-only work, or all locks. Immutable.</summary>
/// <param name="Id">The id, for example <c>job/sendmail</c>.</param>
/// <param name="Kind">The kind of the work.</param>
/// <param name="Name">The name, in lower case. The locks have the name <c>locks</c>.</param>
public sealed record WorkSummary(string Id, WorkKind Kind, string Name)
{
    /// <summary>Gets the number of running hosts that have the code of the work.</summary>
    public long Hosts { get; init; }

    /// <summary>Gets the number of claims that wait.</summary>
    public long Waiting { get; init; }

    /// <summary>Gets the number of claims that run.</summary>
    public long Running { get; init; }

    /// <summary>Gets the number of claims whose last attempt has failed.</summary>
    public long Failed { get; init; }

    /// <summary>Gets whether the job kind itself is paused.</summary>
    public bool IsPaused { get; init; }

    /// <summary>Gets the job kind's queue. Empty for other work, and until a host has registered a handler for the kind.</summary>
    public string Queue { get; init; } = "";

    /// <summary>Gets whether the job kind's queue is paused.</summary>
    public bool IsQueuePaused { get; init; }

    /// <summary>Gets the text that says that the work is almost full, or cannot continue. Empty if all is well.</summary>
    public string Problem { get; init; } = "";

    /// <summary>Gets the number of schedules that enqueue jobs of this kind.</summary>
    public long Schedules { get; init; }

    /// <summary>Gets the first problem of these schedules. It can contain the error of a job. Empty if all is well.</summary>
    public string ScheduleProblem { get; init; } = "";

    /// <summary>Gets the rule, the next time, the history and the problem of the schedule. Null if there is none. Do not change it.</summary>
    public ScheduleStatus? Schedule { get; init; }

    /// <summary>Extracts the name from a work ID, for example <c>sendmail</c> from <c>job/sendmail</c>.</summary>
    public static string GetName(string id) => ClaimIds.GetName(id);
}
