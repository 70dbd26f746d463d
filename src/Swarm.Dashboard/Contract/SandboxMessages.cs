// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Dashboard.Contract;

/// <summary>One page of runs and sandboxes, and all warm pools.</summary>
/// <param name="Rows">The matches on this page, newest first.</param>
/// <param name="Next">The value of <c>page</c> for the next page, or null on the last one.</param>
/// <param name="Total">The number of matches on all pages.</param>
/// <param name="Pools">The warm pools, regardless of the filter.</param>
internal sealed record SandboxPage(IReadOnlyList<SandboxRow> Rows, string? Next, int Total, IReadOnlyList<PoolRow> Pools);

/// <summary>A run or a sandbox. Its ID and labels may come from the application's users, so treat them as untrusted.</summary>
/// <param name="Id">The ID that the application chose.</param>
/// <param name="Task">The task ID, which differs each time an ID is reused or a sandbox is resumed.</param>
/// <param name="Kind"><c>run</c> or <c>sandbox</c>.</param>
/// <param name="State">A state or an outcome for display, such as <c>running</c> or <c>out of memory</c>.</param>
/// <param name="Image">The container image or process executable.</param>
/// <param name="Labels">The labels, as <c>name=value</c>.</param>
internal sealed record SandboxRow(string Id, string Task, string Kind, string State, string Image, IReadOnlyList<string> Labels)
{
    /// <summary>Gets why it is not running, if it isn't.</summary>
    public string? Reason { get; init; }

    /// <summary>Gets the node ID, once it is placed.</summary>
    public string? Node { get; init; }

    /// <summary>Gets the pool that it was claimed from, if any.</summary>
    public string? Pool { get; init; }

    public DateTimeOffset? CreatedAt { get; init; }

    /// <summary>Gets the deadline for its removal, or null for an unfinished run or a workspace that is kept until it is removed.</summary>
    public DateTimeOffset? ExpiresAt { get; init; }

    public long IdleTimeoutSeconds { get; init; }

    /// <summary>Gets whether the idle timeout suspends it instead of removing it.</summary>
    public bool CanSuspend { get; init; }

    /// <summary>Gets what a workspace's files would survive: <c>none</c>, <c>saving</c>, <c>local</c> or <c>replicated</c>.</summary>
    public string? Protection { get; init; }

    /// <summary>Gets why a workspace is not replicated, if it isn't.</summary>
    public string? ProtectionReason { get; init; }

    /// <summary>Gets when a workspace's latest readable snapshot was taken, if it has one.</summary>
    public DateTimeOffset? SavedAt { get; init; }

    /// <summary>Gets the IDs of the nodes that are up and hold that snapshot.</summary>
    public IReadOnlyList<string> SavedOn { get; init; } = [];
}

/// <summary>A warm pool.</summary>
/// <param name="Id">The pool's name.</param>
/// <param name="Image">The container image or process executable.</param>
/// <param name="Size">How many unclaimed instances it should have.</param>
/// <param name="Ready">How many are ready to be claimed.</param>
/// <param name="Reason">Why instances are pending or failing, if they are.</param>
internal sealed record PoolRow(string Id, string Image, uint Size, uint Ready, string? Reason);
