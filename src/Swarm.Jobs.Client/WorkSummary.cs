// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Ext;

namespace Swarm.Jobs;

/// <summary>A summary of a job kind, a keyed or leader-only workload, or all locks. Immutable.</summary>
/// <param name="Id">The id, for example <c>job/sendmail</c>.</param>
/// <param name="Kind">The kind of work.</param>
/// <param name="Name">The lowercase name, or <c>locks</c> for locks.</param>
public sealed record WorkSummary(string Id, WorkKind Kind, string Name)
{
    /// <summary>Gets the number of running hosts that have registered the work.</summary>
    public long Hosts { get; init; }

    /// <summary>Gets the number of waiting claims.</summary>
    public long Waiting { get; init; }

    /// <summary>Gets the number of running claims.</summary>
    public long Running { get; init; }

    /// <summary>Gets the number of failed claims.</summary>
    public long Failed { get; init; }

    /// <summary>Gets whether the job kind itself is paused.</summary>
    public bool IsPaused { get; init; }

    /// <summary>Gets the job kind's queue. Empty for other work, and until a host has registered a handler for the kind.</summary>
    public string Queue { get; init; } = "";

    /// <summary>Gets whether the job kind's queue is paused.</summary>
    public bool IsQueuePaused { get; init; }

    /// <summary>Gets a warning if the work is near a limit or stuck, or an empty string if it is healthy.</summary>
    public string Problem { get; init; } = "";

    /// <summary>Gets the number of schedules that enqueue jobs of this kind.</summary>
    public long Schedules { get; init; }

    /// <summary>Gets the first schedule problem, which may include a job's error, or an empty string if there is none.</summary>
    public string ScheduleProblem { get; init; } = "";

    /// <summary>
    /// Gets the schedule's rule, next occurrence, history and problem, or null if there is no schedule. Treat it as read-only.
    /// </summary>
    public ScheduleStatus? Schedule { get; init; }

    /// <summary>Extracts the name from a work ID, for example <c>sendmail</c> from <c>job/sendmail</c>.</summary>
    public static string GetName(string id) => ClaimIds.GetName(id);
}
