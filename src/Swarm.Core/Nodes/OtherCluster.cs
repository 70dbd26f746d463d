// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Globalization;
using Swarm.Api;
using Swarm.Api.Objects;

namespace Swarm.Core.Internal;

/// <summary>A second cluster among the peers of this one. Immutable.</summary>
/// <param name="Id">Its id.</param>
/// <param name="Priority">Its priority, when it last responded.</param>
/// <param name="Address">The peer that is one of its managers.</param>
/// <param name="Wins">True if this cluster has stopped its work for it.</param>
/// <remarks>The cluster stores this in a label. Each node gets a copy, so that its host learns it with its session.</remarks>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record OtherCluster(string Id, long Priority, string Address, bool Wins)
{
    /// <summary>The label of the cluster and of its nodes.</summary>
    public const string Label = "swarm.ext.v1.other-cluster";

    /// <summary>The label of a cluster that an operator has preferred. Of two clusters, the one with the higher number works.</summary>
    public const string PriorityLabel = "swarm.ext.v1.cluster-priority";

    /// <summary>The <see cref="SwarmException.Reason"/> with which a stopped cluster rejects a call.</summary>
    public const string StoppedReason = "cluster-stopped";

    private const string WinsWord = "wins";
    private const string LosesWord = "loses";

    /// <summary>Gets what has happened, and what to do.</summary>
    public string Problem =>
        Wins
            ? $"this cluster has stopped its work, because it has found the {(Priority > 0 ? "preferred" : "older")} cluster {Id} "
                + $"at its peer {Address}. Restore a backup of this cluster into that one, and start the hosts of this one with empty state directories. "
                + "To keep this cluster instead, run 'swarmctl cluster prefer' in it"
            : $"the peer {Address} belongs to a second cluster, {Id}, which must stop its work. This cluster continues. "
                + "Restore a backup of the second cluster into this one, and start its hosts with empty state directories";

    /// <summary>Reads the label. Null if it is missing or not valid.</summary>
    public static OtherCluster? Find(Annotations? annotations) =>
        LabelValues.Find(annotations, Label)?.Split(' ') is [var result, var id, var priority, var address]
        && result is WinsWord or LosesWord
        && ObjectNaming.IsId(id)
            ? new OtherCluster(id, ParsePriority(priority), ForeignText.Clean(address), result == WinsWord)
            : null;

    /// <summary>Gets whether the cluster of a node has stopped its work.</summary>
    public static bool Stops(Node node) => Find(node.Spec?.Annotations) is { Wins: true };

    /// <summary>Gets the priority of a cluster. 0 if no operator has preferred it.</summary>
    public static long GetPriority(Annotations? annotations) => ParsePriority(LabelValues.Find(annotations, PriorityLabel));

    /// <summary>Gives a cluster a higher priority than each cluster that it knows, and than each that was preferred before this time.</summary>
    public static void Prefer(Annotations annotations, DateTimeOffset now)
    {
        long known = Math.Max(GetPriority(annotations), Find(annotations)?.Priority ?? 0);
        annotations.Labels[PriorityLabel] = Math.Max(known + 1, now.ToUnixTimeSeconds()).ToString(CultureInfo.InvariantCulture);
    }

    /// <summary>Creates a copy of labels with another value. Null removes the label.</summary>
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
