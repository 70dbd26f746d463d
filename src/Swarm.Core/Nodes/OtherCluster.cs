// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Globalization;
using Swarm.Api;
using Swarm.Api.Objects;

namespace Swarm.Core.Internal;

/// <summary>Describes a second cluster discovered among this cluster's peers. Immutable.</summary>
/// <param name="Id">The other cluster's ID.</param>
/// <param name="Priority">The priority that it last reported.</param>
/// <param name="Address">The peer address of one of its managers.</param>
/// <param name="Wins">Whether the other cluster takes precedence, in which case this one has stopped.</param>
/// <remarks>Stored in a cluster label and copied to every node, so that each host receives it through its session.</remarks>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record OtherCluster(string Id, long Priority, string Address, bool Wins)
{
    /// <summary>The label that stores this record on the cluster and its nodes.</summary>
    public const string Label = "swarm.ext.v1.other-cluster";

    /// <summary>
    /// The label set when an operator prefers a cluster. When two clusters meet, the one with the higher value keeps running.
    /// </summary>
    public const string PriorityLabel = "swarm.ext.v1.cluster-priority";

    /// <summary>The <see cref="SwarmException.Reason"/> used when a stopped cluster rejects a call.</summary>
    public const string StoppedReason = "cluster-stopped";

    private const string WinsWord = "wins";
    private const string LosesWord = "loses";

    /// <summary>Gets a message that explains the conflict and how to resolve it.</summary>
    public string Problem =>
        Wins
            ? $"this cluster has stopped its work because it found the {(Priority > 0 ? "preferred" : "older")} cluster {Id} at its peer "
                + $"{Address}. Restore a backup of this cluster into that one, and restart this cluster's hosts with empty state "
                + "directories. To keep this cluster instead, run 'swarmctl cluster prefer' in it (in C#: Clusters.MarkPreferredAsync)"
            : $"the peer {Address} belongs to a second cluster, {Id}, which must stop its work. This cluster keeps running. Restore a "
                + "backup of the second cluster into this one, and start its hosts with empty state directories";

    /// <summary>Parses the label, returning null if it is missing or invalid.</summary>
    public static OtherCluster? Find(Annotations? annotations) =>
        annotations?.Labels.GetValueOrDefault(Label)?.Split(' ') is [var result, var id, var priority, var address]
        && result is WinsWord or LosesWord
        && ObjectNaming.IsId(id)
            ? new OtherCluster(id, ParsePriority(priority), UntrustedText.Sanitize(address), result == WinsWord)
            : null;

    /// <summary>Gets whether a node's cluster has stopped in favor of another cluster.</summary>
    public static bool IsClusterStopped(Node node) => Find(node.Spec?.Annotations) is { Wins: true };

    /// <summary>Gets a cluster's priority, which is 0 unless an operator has marked it as preferred.</summary>
    public static long GetPriority(Annotations? annotations) => ParsePriority(annotations?.Labels.GetValueOrDefault(PriorityLabel));

    /// <summary>Raises a cluster's priority above that of any known or previously preferred cluster.</summary>
    public static void Prefer(Annotations annotations, DateTimeOffset now)
    {
        long known = Math.Max(GetPriority(annotations), Find(annotations)?.Priority ?? 0);
        annotations.Labels[PriorityLabel] = Math.Max(known + 1, now.ToUnixTimeSeconds()).ToString(CultureInfo.InvariantCulture);
    }

    /// <summary>Returns a copy of the annotations with the label set, or removed if the value is null.</summary>
    public static Annotations With(Annotations? annotations, OtherCluster? other)
    {
        Annotations copy = annotations?.Clone() ?? new Annotations();
        copy.Labels.Remove(Label);
        if (other is not null)
        {
            string result = other.Wins ? WinsWord : LosesWord;
            copy.Labels[Label] = string.Create(CultureInfo.InvariantCulture, $"{result} {other.Id} {other.Priority} {other.Address}");
        }

        return copy;
    }

    private static long ParsePriority(string? text) =>
        long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out long priority) && priority < long.MaxValue ? priority : 0;
}
