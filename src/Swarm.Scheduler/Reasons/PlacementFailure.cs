// SPDX-License-Identifier: Apache-2.0
using System.Globalization;

namespace Swarm.Scheduler;

/// <summary>
/// The reasons why no node is suitable for a task. Each node counts once, for the first plugin that rejected it. Immutable.
/// </summary>
public sealed class PlacementFailure
{
    internal PlacementFailure(IReadOnlyList<FailureCount> counts, NodeChangeKinds remedies)
    {
        Counts = counts;
        Remedies = counts.Count == 0 ? NodeChangeKinds.All : remedies;
        string reasons = string.Join("; ", counts.Select(static c => c.Text));
        Text = counts switch
        {
            [] => "no suitable node",
            [{ Reason: PlacementReason.DataNotAvailable }, ..] => reasons,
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

    /// <summary>Gets the reasons. The reason with the most nodes is first. Empty if the cluster has no nodes.</summary>
    public IReadOnlyList<FailureCount> Counts { get; }

    /// <summary>Gets all reasons in one line, for <c>status.err</c> of the task.</summary>
    public string Text { get; }

    /// <summary>Gets all reasons for programs, as the value of <see cref="PendingReason.Label"/>.</summary>
    public string Code { get; }

    /// <summary>Gets the kinds of node changes that can help the task. A new node can always help.</summary>
    public NodeChangeKinds Remedies { get; }

    /// <summary>The value of <see cref="PendingReason.SubjectLabel"/>. Usually empty.</summary>
    internal string WaitsFor { get; init; } = "";

    /// <inheritdoc/>
    public override string ToString() => Text;

    /// <summary>Whether a plugin rejected at least one node.</summary>
    internal bool IsCausedBy(string plugin) => Counts.Any(c => c.Plugin == plugin);
}
