// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Objects;
using Swarm.Core.Internal;

namespace Swarm.Scheduler;

/// <summary>Rejects a node on which one of the task's volumes is being copied, or is only partly written. This filter always runs.</summary>
internal sealed class VolumeLockFilter : IFilterPlugin
{
    public string Name => "volume-locks";

    // The queue itself retries tasks with local volumes when a lock changes.
    public IReadOnlyList<QueueingHint> QueueingHints => [];

    public static string? FindLocked(PlacementContext context, NodeInfo node) =>
        context.Task.Spec?.Container?.Mounts.Count > 0
        && VolumeLockRecords.Read(context.Get<Resource>(VolumeLockRecords.GetId(node.Id))) is { } locks
            ? LocalVolumes.GetNames(context.Task, node.Node).FirstOrDefault(locks.Operations.ContainsKey)
            : null;

    public string? Filter(PlacementContext context, NodeInfo node) =>
        FindLocked(context, node) is { } volume ? $"volume {volume} is being copied" : null;
}
