// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics;
using System.Diagnostics.Metrics;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Manager;
using Swarm.Store;

namespace Swarm.Hosting;

/// <summary>
/// Measures task startup latency and adds a scheduling span to the originating API call's trace. Reads committed changes on its own mailbox
/// while this manager is the leader.
/// </summary>
/// <param name="duration">Records the time from task creation to running.</param>
/// <param name="node">Returns the node ID and name tags.</param>
internal sealed class TaskStarts(Histogram<double> duration, Func<KeyValuePair<string, object?>[]> node)
{
    /// <summary>
    /// Watches a manager until it stops. Does nothing unless a metrics or activity listener is attached when the manager starts.
    /// </summary>
    /// <param name="mailbox">The mailbox to run on.</param>
    /// <param name="stopping">Canceled when the manager stops.</param>
    /// <returns>A task that completes when the manager stops.</returns>
    public Task FollowAsync(SwarmManager manager, Mailbox mailbox, CancellationToken stopping) =>
        duration.Enabled || NodeTelemetry.Activities.HasListeners()
            ? mailbox.RunAsync(() => ReadAsync(manager.Writer, mailbox.Time, stopping))
            : Task.CompletedTask;

    private async Task ReadAsync(StoreWriter writer, TimeProvider time, CancellationToken stopping)
    {
        using FeedReader feed = writer.Feed.Subscribe(ChangeFeed.DefaultCapacity, [ObjectKind.Task]);
        try
        {
            while (await feed.WaitAsync(stopping))
            {
                while (feed.TryRead(out FeedItem? item))
                {
                    // A feed reset loses the individual changes, so those tasks go unmeasured.
                    if (writer.IsLeading && !item.IsReset)
                    {
                        Record(item.Changes, time.GetUtcNow());
                    }
                }
            }
        }
        catch (OperationCanceledException)
        {
            // The manager is stopping.
        }
    }

    private void Record(IEnumerable<StoreChange> changes, DateTimeOffset now)
    {
        foreach (StoreChange change in changes)
        {
            if (change.New is not ClusterTask task || task.Meta?.CreatedAt is not { } created)
            {
                continue;
            }

            TaskState before = (change.Old as ClusterTask)?.Status?.State ?? TaskState.New;
            TaskState after = task.Status?.State ?? TaskState.New;
            DateTimeOffset start = created.ToDateTimeOffset();
            if (before < TaskState.Assigned && after == TaskState.Assigned)
            {
                AddToTrace(task, start, now);
            }
            else if (before < TaskState.Running && after == TaskState.Running)
            {
                duration.Record(Math.Max(0, (now - start).TotalSeconds), node());
            }
        }
    }

    private static void AddToTrace(ClusterTask task, DateTimeOffset start, DateTimeOffset now)
    {
        ActivityContext cause = TraceLabel.Read(task.ServiceAnnotations?.Labels, start);
        if (cause == default)
        {
            return;
        }

        using Activity? activity = NodeTelemetry.Activities.StartActivity(
            "swarm.task.schedule",
            ActivityKind.Internal,
            cause,
            startTime: start
        );
        activity?.SetTag("swarm.task.id", task.Id).SetTag("swarm.service.id", task.ServiceId).SetTag("swarm.node.id", task.NodeId);
        activity?.SetEndTime(now.UtcDateTime);
    }
}
