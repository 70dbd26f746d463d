// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Dashboard.Contract;

/// <summary>The effects of an action, which the user must confirm. All texts are for people, and contain no markup.</summary>
/// <param name="Title">The question. Example: "Scale web from 3 to 5 tasks?".</param>
/// <param name="Button">The text of the button that confirms the action. Example: "Scale to 5".</param>
/// <param name="Effects">The effects, one sentence each. Example: "Starts 2 tasks: 1 on node-1 and 1 on node-3.".</param>
/// <param name="Warnings">The risks, one sentence each. Example: "1 task will wait, because no node can run it.".</param>
/// <param name="Changes">The settings of the service that change. Empty for a node and for work.</param>
/// <param name="Version">The version for the request that executes the action.</param>
internal sealed record ActionPreview(
    string Title,
    string Button,
    IReadOnlyList<string> Effects,
    IReadOnlyList<string> Warnings,
    IReadOnlyList<SettingChange> Changes,
    string Version
);

/// <summary>The response to an action that the managers accepted. The live stream shows its progress.</summary>
/// <param name="Message">The result in words. Example: "web now needs 5 tasks.".</param>
internal sealed record ActionResult(string Message);

/// <summary>The body of each response with an error status.</summary>
/// <param name="Error">What happened, and what to do.</param>
internal sealed record ErrorBody(string Error);

/// <summary>
/// A change of the cluster. The page first requests its preview, and then sends the same request with the version of the preview.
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
/// <param name="Id">The id of the service, node, work, job, schedule, run, sandbox or pool, or the queue name.</param>
internal sealed record ActionRequest(string Kind = "", string Id = "")
{
    /// <summary>Gets the new number of tasks, for <c>scale</c>.</summary>
    public ulong? Replicas { get; init; }

    public string? Image { get; init; }

    /// <summary>Gets the number of the revision, for <c>rollBack</c>. Default: the settings before the last update.</summary>
    public ulong? Revision { get; init; }

    /// <summary>Gets <see cref="ClaimRow.Key"/>, for the actions of a claim.</summary>
    public string? Key { get; init; }

    /// <summary>Gets the unique keys of the jobs, for <c>retryJobs</c> and <c>deleteJobs</c>.</summary>
    public IReadOnlyList<string>? Keys { get; init; }

    /// <summary>Gets <see cref="CauseRow.Cause"/>, instead of <see cref="Keys"/>.</summary>
    public string? Cause { get; init; }

    /// <summary>Gets <see cref="CauseRow.IsRetrying"/>.</summary>
    public bool IsRetrying { get; init; }

    /// <summary>Gets the version from the preview. Not needed for a preview.</summary>
    public string? Version { get; init; }
}
