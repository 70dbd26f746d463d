// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core.Internal;

namespace Swarm.Scheduler;

/// <summary>Rejects a node on which one of the task's volumes is being copied, or is only partly written. This filter always runs.</summary>
internal sealed class VolumeLockFilter : IFilterPlugin
{
    public string Name => PlacementFailure.LockPlugin;

    // The queue itself retries tasks with local volumes when a lock or its operation changes.
    public IReadOnlyList<QueueingHint> QueueingHints => [];

    /// <summary>Says what is happening to a task's first locked volume on a node, or returns null if none is locked.</summary>
    public static string? DescribeLock(PlacementContext context, NodeInfo node)
    {
        if (
            context.Task.Spec?.Container?.Mounts is not { Count: > 0 }
            || VolumeLockRecords.Read(context.Get<Resource>(VolumeLockRecords.GetId(node.Id))) is not { } locks
            || LocalVolumes.GetNames(context.Task, node.Node).FirstOrDefault(locks.Operations.ContainsKey) is not { } volume
        )
        {
            return null;
        }

        DataOperation? operation = VolumeLockRecords.ReadOperation(
            context.Get<Resource>(VolumeLockRecords.GetOperationId(locks.Operations[volume]))
        );
        (string noun, string verb) = operation?.Spec switch
        {
            { MoveVolumes: not null } => ("move", "moved"),
            { RestoreVolume: not null } => ("restore", "restored"),
            _ => ("snapshot", "copied"),
        };
        return operation?.Error.Length > 0
            ? $"volume {volume} is locked after a failed {noun}: {operation.Error}"
            : $"volume {volume} is being {verb}";
    }

    public string? Filter(PlacementContext context, NodeInfo node) => DescribeLock(context, node);

    public string Explain(PlacementContext context, string reason, int nodes) => reason;
}
