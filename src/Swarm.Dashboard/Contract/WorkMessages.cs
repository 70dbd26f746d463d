// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Dashboard.Contract;

/// <summary>A summary of a job kind, a type of keyed or leader-only work, or all locks.</summary>
/// <param name="Id">The work ID, such as <c>job/sendmail</c>.</param>
/// <param name="Kind">The kind: <c>job</c>, <c>keyed</c>, <c>leaderOnly</c> or <c>lock</c>.</param>
/// <param name="Name">The name, which is unique only within its kind.</param>
/// <param name="Hosts">The number of running hosts that can execute this work.</param>
/// <param name="Waiting">The number of waiting claims.</param>
/// <param name="Running">The number of claims currently held.</param>
/// <param name="Failed">The number of jobs whose final attempt failed.</param>
/// <param name="IsPaused">True if the job kind itself is paused.</param>
internal sealed record WorkRow(string Id, string Kind, string Name, long Hosts, long Waiting, long Running, long Failed, bool IsPaused)
{
    /// <summary>Gets the job kind's queue, or null for other work or if no host has registered the kind yet.</summary>
    public string? Queue { get; init; }

    public bool IsQueuePaused { get; init; }

    /// <summary>Gets a warning that the work is near capacity or stalled, or null if it is healthy.</summary>
    public string? Problem { get; init; }

    /// <summary>Gets the number of schedules.</summary>
    public long Schedules { get; init; }

    /// <summary>Gets the first schedule problem, if any.</summary>
    public string? ScheduleProblem { get; init; }
}

/// <summary>A work summary and a subset of its claims.</summary>
/// <param name="Work">The summary, whose counts cover all claims.</param>
/// <param name="Claims">The first failed, running and waiting claims, or the claim with the requested key.</param>
internal sealed record WorkDetails(WorkRow Work, IReadOnlyList<ClaimRow> Claims);

/// <summary>A job, key, leader-only work item or lock request. Arguments, results and checkpoints are never included.</summary>
/// <param name="Id">The claim's ID within its work.</param>
/// <param name="Key">The key, job ID or lock name. Empty for leader-only work.</param>
/// <param name="State">The state: <c>waiting</c>, <c>running</c>, <c>failed</c>, <c>succeeded</c> or <c>canceled</c>.</param>
/// <param name="Since">When the claim entered this state.</param>
internal sealed record ClaimRow(string Id, string Key, string State, DateTimeOffset Since)
{
    /// <summary>Gets the ID of the node that holds the claim, is waiting for the lock or ran the failed job, if any.</summary>
    public string? Node { get; init; }

    /// <summary>Gets the time when a waiting claim's delay expires, or null if it is not delayed.</summary>
    public DateTimeOffset? NotBefore { get; init; }

    /// <summary>Gets what the claim is waiting for, or null if it is not waiting or is about to start.</summary>
    public string? WaitsFor { get; init; }

    /// <summary>Gets whether the holder has been asked to stop.</summary>
    public bool IsStopping { get; init; }

    /// <summary>Gets the number of consecutive failed attempts.</summary>
    public uint Failures { get; init; }

    /// <summary>Gets the last attempt's error, if any. Users who may not read arguments see only the exception type.</summary>
    public string? Error { get; init; }

    /// <summary>Gets the time when the job was enqueued, in Unix milliseconds. Distinguishes jobs that reuse an ID.</summary>
    public long AddedMs { get; init; }

    public string? Partition { get; init; }

    /// <summary>Gets the job's current or most recent attempt, if any.</summary>
    public RunRow? Run { get; init; }

    /// <summary>Gets a running job's progress from 0 to 1, or null if it has not reported any.</summary>
    public double? Progress { get; init; }

    public string? ProgressText { get; init; }
}
