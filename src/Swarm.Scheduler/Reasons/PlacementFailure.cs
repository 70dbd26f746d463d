// SPDX-License-Identifier: Apache-2.0
using System.Globalization;

namespace Swarm.Scheduler;

/// <summary>
/// Explains why no node is suitable for a task. Each node is counted once, under the first plugin that rejected it. This type is immutable.
/// </summary>
public sealed class PlacementFailure
{
    /// <summary>The name of the filter whose reason stands alone, because no other node would help.</summary>
    internal const string LockPlugin = "volume-locks";

    internal PlacementFailure(IReadOnlyList<FailureCount> counts, NodeChangeKinds remedies, bool areNodesConnecting = false)
    {
        Counts = counts;
        Remedies = counts.Count == 0 ? NodeChangeKinds.All : remedies;
        string reasons = string.Join("; ", counts.Select(static c => c.Text));

        // Once the lock is gone, that node can run the task, so the others don't matter.
        string? locked = counts.Where(static c => c.Plugin == LockPlugin).Select(static c => c.Text).FirstOrDefault();
        WaitsFor = locked is null ? "" : PendingReason.LockedVolume;
        Text = counts switch
        {
            [] => "no suitable node",
            _ when locked is not null => locked,
            [{ Reason: PlacementReason.DataNotAvailable }, ..] => reasons,
            [{ Reason: PlacementReason.NodeNotDescribed }] => reasons,
            _ when areNodesConnecting => reasons,
            _ => $"no suitable node ({reasons})",
        };
        Code =
            counts.Count == 0
                ? PendingReason.NoNodes
                : string.Join(
                    ',',
                    counts.Select(static c =>
                        string.Create(CultureInfo.InvariantCulture, $"{PendingReason.ToLabelValue(c.Reason) ?? c.Plugin}={c.Nodes}")
                    )
                );
    }

    /// <summary>Gets the reasons in descending order of node count. The list is empty if the cluster has no nodes.</summary>
    public IReadOnlyList<FailureCount> Counts { get; }

    /// <summary>Gets a one-line summary of the reasons, for the task's <c>status.err</c>.</summary>
    public string Text { get; }

    /// <summary>Gets the machine-readable reasons, for use as the <see cref="PendingReason.Label"/> value.</summary>
    public string Code { get; }

    /// <summary>Gets the kinds of node changes that could unblock the task. A new node always qualifies.</summary>
    public NodeChangeKinds Remedies { get; }

    /// <summary>The value of <see cref="PendingReason.SubjectLabel"/>. Usually empty.</summary>
    internal string WaitsFor { get; init; }

    /// <inheritdoc/>
    public override string ToString() => Text;

    /// <summary>Whether a plugin rejected at least one node.</summary>
    internal bool IsCausedBy(string plugin) => Counts.Any(c => c.Plugin == plugin);
}
