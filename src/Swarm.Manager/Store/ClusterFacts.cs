// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core.Internal;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>The labels that describe one cluster, and are no settings. So a restore never takes them from a backup.</summary>
internal static class ClusterFacts
{
    /// <summary>The label of a cluster whose restore is not complete. Its value identifies the backup.</summary>
    public const string UnfinishedRestoreLabel = "swarm.restore.unfinished";

    /// <summary>The label of a cluster into which a backup was restored. Its value identifies the first backup.</summary>
    public const string RestoredLabel = "swarm.restore.completed";

    public static bool IsFact(string label) =>
        label is UnfinishedRestoreLabel or RestoredLabel or OtherCluster.Label or OtherCluster.PriorityLabel;

    public static bool IsRestored(this IStoreReader state) => LabelValues.Find(GetLabels(state), RestoredLabel) is not null;

    public static OtherCluster? FindOtherCluster(this IStoreReader state) => OtherCluster.Find(GetLabels(state));

    private static Annotations? GetLabels(IStoreReader state) => state.All<Cluster>().FirstOrDefault()?.Spec?.Annotations;
}
