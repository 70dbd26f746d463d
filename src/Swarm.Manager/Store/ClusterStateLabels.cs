// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core.Internal;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>Labels that record facts about a specific cluster rather than settings, and so are never restored from a backup.</summary>
internal static class ClusterStateLabels
{
    /// <summary>Marks a cluster with an unfinished restore. The value identifies the backup.</summary>
    public const string UnfinishedRestoreLabel = "swarm.restore.unfinished";

    /// <summary>Marks a cluster that has been restored from a backup. The value identifies the first backup restored.</summary>
    public const string RestoredLabel = "swarm.restore.completed";

    public static bool IsStateLabel(string label) =>
        label is UnfinishedRestoreLabel or RestoredLabel or OtherCluster.Label or OtherCluster.PriorityLabel;

    public static bool IsRestored(this IStoreReader state) => GetLabels(state)?.Labels.GetValueOrDefault(RestoredLabel) is not null;

    public static OtherCluster? FindOtherCluster(this IStoreReader state) => OtherCluster.Find(GetLabels(state));

    private static Annotations? GetLabels(IStoreReader state) => state.All<Cluster>().FirstOrDefault()?.Spec?.Annotations;
}
