// SPDX-License-Identifier: Apache-2.0
using Swarm.Core;
using Swarm.Core.Internal;

namespace Swarm.Manager;

/// <summary>Streams store changes to clients.</summary>
internal sealed class WatchFeature : BuiltInFeature
{
    public override void AddTo(BuiltInContext manager)
    {
        var options = new WatchOptions();
        options.MaxHistoryBytes = Math.Min(options.MaxHistoryBytes, MemoryBudget.Of(manager.Mailboxes).Bytes / 4);

        // Use a dedicated thread: the history records every log entry, and waking the thread pool would cost more than the entry itself.
        var watch = new WatchService(manager.Writer, manager.CreateDedicatedMailbox("watch"), options, manager.Group.ReadAsync);
        manager.Parts.Add(watch);
        manager.FindState = watch.FindStateAsync;
        manager.Group.OnFailure(watch.AbortWatches);

        // Watches are served locally, and are forwarded only if this manager is cut off from the leader.
        manager.LeaderServices.Add("docker.swarmkit.v1.Watch", () => Api.Watch.BindService(watch));
    }
}
