// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Dashboard.Contract;

/// <summary>The effects of an action, shown to the user for confirmation. All messages are plain text.</summary>
/// <param name="Title">The confirmation prompt, such as "Scale web from 3 to 5 tasks?"</param>
/// <param name="Button">The label of the confirm button, such as "Scale to 5".</param>
/// <param name="Effects">One sentence per effect, such as "Starts 2 tasks: 1 on node-1 and 1 on node-3."</param>
/// <param name="Warnings">One sentence per risk, such as a task that no node can run.</param>
/// <param name="Changes">The service settings that will change. Empty for other targets.</param>
/// <param name="Version">The version to send back when executing the action.</param>
internal sealed record ActionPreview(
    string Title,
    string Button,
    IReadOnlyList<string> Effects,
    IReadOnlyList<string> Warnings,
    IReadOnlyList<SettingChange> Changes,
    string Version
)
{
    /// <summary>Gets the distinct errors of the jobs that the action affects, most frequent first. Holds at most 100.</summary>
    public IReadOnlyList<ErrorCount> Errors { get; init; } = [];

    /// <summary>Gets the number of affected jobs whose errors did not fit in <see cref="Errors"/>.</summary>
    public int UnlistedJobs { get; init; }
}

/// <summary>An error message, as far as the user may read it, and the number of jobs that have it.</summary>
internal sealed record ErrorCount(string Error, int Jobs);

/// <summary>The response to an accepted action. Progress is reported on the live stream.</summary>
/// <param name="Message">A human-readable description of the result.</param>
internal sealed record ActionResult(string Message);

/// <summary>The body of an error response.</summary>
/// <param name="Error">What went wrong and how to resolve it.</param>
internal sealed record ErrorBody(string Error);

/// <summary>
/// A request to modify the cluster. The UI sends it once to get a preview, then again with the preview's version to execute it.
/// </summary>
/// <param name="Kind">
/// For a service: <c>scale</c>, <c>image</c>, <c>rollBack</c>, <c>restart</c> or <c>promoteCanaries</c>.
/// For a node: <c>drain</c>, <c>pause</c>, <c>activate</c>, <c>promote</c> or <c>demote</c>.
/// For a queue: <c>pauseQueue</c> or <c>resumeQueue</c>.
/// For a job kind: <c>pauseKind</c>, <c>resumeKind</c>, <c>retryFailed</c>, <c>deleteFailed</c>, <c>retryJobs</c> or <c>deleteJobs</c>.
/// For a schedule: <c>triggerSchedule</c>, <c>pauseSchedule</c> or <c>resumeSchedule</c>.
/// For a claim: <c>retry</c>, <c>cancel</c>, <c>delete</c> or <c>revoke</c>.
/// For a run or a sandbox: <c>removeSandbox</c>. For a warm pool: <c>removePool</c>.
/// </param>
/// <param name="Id">The ID of the service, node, work, job, schedule, run, sandbox or pool, or the queue name.</param>
internal sealed record ActionRequest(string Kind = "", string Id = "")
{
    /// <summary>Gets the new replica count for <c>scale</c>.</summary>
    public ulong? Replicas { get; init; }

    public string? Image { get; init; }

    /// <summary>Gets the target revision number for <c>rollBack</c>. Defaults to the previous spec.</summary>
    public ulong? Revision { get; init; }

    /// <summary>Gets the <see cref="ClaimRow.Key"/> of the claim to act on.</summary>
    public string? Key { get; init; }

    /// <summary>Gets the unique keys of the jobs, for <c>retryJobs</c> and <c>deleteJobs</c>.</summary>
    public IReadOnlyList<string>? Keys { get; init; }

    /// <summary>Gets the <see cref="CauseRow.Cause"/> to select jobs by, as an alternative to <see cref="Keys"/>.</summary>
    public string? Cause { get; init; }

    /// <summary>Gets one of the preview's <see cref="ActionPreview.Errors"/>, to narrow a selection to the jobs that have it.</summary>
    public string? Error { get; init; }

    /// <summary>Gets whether to select retrying rather than failed jobs. See <see cref="CauseRow.IsRetrying"/>.</summary>
    public bool IsRetrying { get; init; }

    /// <summary>Gets the version returned by the preview. Required only to execute the action.</summary>
    public string? Version { get; init; }
}
