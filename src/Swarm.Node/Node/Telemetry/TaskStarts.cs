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
/// Measures how long new tasks need until they run, and adds the selection of their node to the trace of the API call. It reads the
/// committed changes while this manager is the leader. Runs in its mailbox.
/// </summary>
/// <param name="duration">Receives the time from the creation of a task until it runs.</param>
/// <param name="node">Returns the labels with the id and the name of the node.</param>
internal sealed class TaskStarts(Histogram<double> duration, Func<KeyValuePair<string, object?>[]> node)
{
    /// <summary>
    /// Follows a manager until it stops. Does nothing if nobody collects the metrics or activities of this package when the manager starts.
    /// </summary>
    /// <param name="mailbox">Runs the work.</param>
    /// <param name="stopping">Cancelled when the manager stops.</param>
    /// <returns>Completes when the manager has stopped.</returns>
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
                    // After a reset, the changes are unknown. These tasks are not measured.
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
            if (change.New is not ClusterTask { Meta.CreatedAt: { } created } task)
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
