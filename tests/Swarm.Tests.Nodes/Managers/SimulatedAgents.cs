// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Store;

namespace Swarm.Tests;

/// <summary>
/// Simulates healthy agents by reporting that tasks have reached their desired state. It follows the change feed, so its cost is
/// independent of the total task count.
/// </summary>
internal sealed class SimulatedAgents : IDisposable
{
    // Batch status reports, as the real dispatcher does.
    private const int ReportsPerCommand = 200;

    private readonly FeedReader _changes;
    private readonly Action<Action<IStoreTransaction>> _run;

    /// <summary>Creates the agents. Call this before any tasks exist.</summary>
    /// <param name="feed">The leader's change feed.</param>
    /// <param name="run">Runs a command on the leader, then runs the controllers until they are idle.</param>
    public SimulatedAgents(ChangeFeed feed, Action<Action<IStoreTransaction>> run)
    {
        _run = run;
        _changes = feed.Subscribe(int.MaxValue, [ObjectKind.Task]);
        _changes.TryRead(out _); // The first item has no changes. The reader collects changes only after it was read.
    }

    public void Dispose() => _changes.Dispose();

    /// <summary>Reports until there is nothing left to report.</summary>
    public void Run()
    {
        while (FindReports() is { Count: > 0 } reports)
        {
            foreach (KeyValuePair<string, TaskState>[] some in reports.Chunk(ReportsPerCommand))
            {
                _run(tx => Report(tx, some));
            }
        }
    }

    private static void Report(IStoreTransaction tx, KeyValuePair<string, TaskState>[] reports)
    {
        foreach ((string id, TaskState state) in reports)
        {
            if (tx.Get<ClusterTask>(id) is { } task && task.ObservedState() < state)
            {
                tx.Update(
                    task.WithStatus(
                        new ClusterTaskStatus
                        {
                            State = state,
                            Timestamp = tx.Now,
                            AppliedAt = tx.Now,
                        }
                    )
                );
            }
        }
    }

    private static TaskState? NextState(ClusterTask task)
    {
        if (task.NodeId.Length == 0 || task.ObservedState() is < TaskState.Assigned or > TaskState.Running)
        {
            return null;
        }

        TaskState next = task.DesiredState > TaskState.Running ? TaskState.Shutdown : task.DesiredState;
        return task.ObservedState() < next ? next : null;
    }

    private Dictionary<string, TaskState> FindReports()
    {
        var reports = new Dictionary<string, TaskState>(StringComparer.Ordinal);
        while (_changes.TryRead(out FeedItem? item))
        {
            foreach (StoreChange change in item.Changes)
            {
                // A later change to the same task supersedes the earlier report.
                if (change.New is ClusterTask task && NextState(task) is { } state)
                {
                    reports[task.Id] = state;
                }
                else
                {
                    reports.Remove(change.Subject.Id);
                }
            }
        }

        return reports;
    }
}
