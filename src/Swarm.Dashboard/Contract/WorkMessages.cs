// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Dashboard.Contract;

/// <summary>One job kind, one kind of keyed or leader-only work, or all locks.</summary>
/// <param name="Id">The id, for example <c>job/sendmail</c>.</param>
/// <param name="Kind">The kind: <c>job</c>, <c>keyed</c>, <c>leaderOnly</c> or <c>lock</c>.</param>
/// <param name="Name">The name. Work of another kind can have the same name.</param>
/// <param name="Hosts">The number of running hosts that have the code.</param>
/// <param name="Waiting">The number of claims that wait.</param>
/// <param name="Running">The number of claims that have a holder.</param>
/// <param name="Failed">The number of jobs whose last attempt has failed.</param>
/// <param name="IsPaused">True if the job kind itself is paused.</param>
internal sealed record WorkRow(string Id, string Kind, string Name, long Hosts, long Waiting, long Running, long Failed, bool IsPaused)
{
    /// <summary>Gets the job kind's queue. Null for other work, and until a host has offered the kind.</summary>
    public string? Queue { get; init; }

    public bool IsQueuePaused { get; init; }

    /// <summary>Gets the text that says that the work is almost full, or cannot continue. Null if all is well.</summary>
    public string? Problem { get; init; }

    /// <summary>Gets the number of its schedules.</summary>
    public long Schedules { get; init; }

    /// <summary>Gets the first problem of these schedules. Null if all is well.</summary>
    public string? ScheduleProblem { get; init; }
}

/// <summary>One work with some of its claims.</summary>
/// <param name="Work">The work, with the numbers of all its claims.</param>
/// <param name="Claims">The first failed, running and waiting claims, or the claim with the requested key.</param>
internal sealed record WorkDetails(WorkRow Work, IReadOnlyList<ClaimRow> Claims);

/// <summary>A job, a key, leader-only work or a caller of a lock. It never contains an argument, a result or a checkpoint.</summary>
/// <param name="Id">The id inside the work.</param>
/// <param name="Key">The key, the id of the job, or the name of the lock. Empty for leader-only work.</param>
/// <param name="State">The state: <c>waiting</c>, <c>running</c>, <c>failed</c>, <c>succeeded</c> or <c>cancelled</c>.</param>
/// <param name="Since">The start of the state.</param>
internal sealed record ClaimRow(string Id, string Key, string State, DateTimeOffset Since)
{
    /// <summary>Gets the id of the node that holds the claim, waits for the lock, or on which the job has failed. Otherwise null.</summary>
    public string? Node { get; init; }

    /// <summary>Gets the end of the delay of a waiting claim. Null if it has none.</summary>
    public DateTimeOffset? NotBefore { get; init; }

    /// <summary>Gets what a waiting claim waits for. Null if it starts in a moment, or does not wait.</summary>
    public string? WaitsFor { get; init; }

    /// <summary>Gets whether the holder was requested to stop.</summary>
    public bool IsStopping { get; init; }

    /// <summary>Gets the number of failed attempts in a row.</summary>
    public uint Failures { get; init; }

    /// <summary>Gets the error of the last attempt, or only its type for viewers who may not read arguments. Null if there is none.</summary>
    public string? Error { get; init; }

    /// <summary>Gets the time at which a job was added, in milliseconds since 1970. It tells apart the jobs that had the same id.</summary>
    public long AddedMs { get; init; }

    public string? Partition { get; init; }

    /// <summary>Gets the running or the last attempt of a job. Null if it has had none.</summary>
    public RunRow? Run { get; init; }

    /// <summary>Gets how far a running job is, from 0 to 1. Null if it has not reported this.</summary>
    public double? Progress { get; init; }

    public string? ProgressText { get; init; }
}
