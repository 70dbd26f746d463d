// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>
/// Tracks reconnect deadlines on the leader for nodes that no manager is serving, and marks tasks ORPHANED when their node stays DOWN too
/// long. Scoped to one leadership term. Deterministic, with no clock or I/O. Not thread-safe.
/// </summary>
/// <param name="options">The validated options.</param>
/// <param name="managerNodeId">This manager's node ID, recorded in the task statuses it writes.</param>
/// <param name="heartbeats">Supplies the heartbeat period.</param>
/// <param name="outputs">Receives the writes.</param>
internal sealed class AbsentNodeTimers(DispatcherOptions options, string managerNodeId, Heartbeats heartbeats, DispatcherOutputs outputs)
{
    // Recheck a DOWN node's tasks, since a write may fail or a task may be assigned late.
    private static readonly TimeSpan OrphanCheckInterval = TimeSpan.FromMinutes(1);

    // The minimum number of heartbeat periods that stragglers get to reconnect. Agents back off for at most 8 seconds.
    private const int StragglerGracePeriods = 2;

    // Both queues are keyed by node ID.
    private readonly TimerQueue<string> _absent = new();
    private readonly TimerQueue<string> _orphans = new();

    // The nodes that no manager has reported since this manager became the leader.
    private readonly SortedSet<string> _expected = new(StringComparer.Ordinal);
    private int _watched;
    private DateTimeOffset _leadingSince;

    /// <summary>Gets the time when <see cref="OnTimer"/> is next due, or null if no timer is set.</summary>
    public DateTimeOffset? NextTimer => TimerQueue.Earliest(heartbeats.Postpone(_absent.Next), _orphans.Next);

    /// <summary>Gets the number of nodes that have no manager but are still within their grace period.</summary>
    public int Count => _absent.Count;

    /// <summary>
    /// Starts watching a node after a leader change. The node gets a longer grace period because all of the former leader's nodes may
    /// reconnect simultaneously. The period is shortened once nearly all nodes are back.
    /// </summary>
    public void Watch(Node node, DateTimeOffset now)
    {
        if (IsDown(node))
        {
            StartOrphanTimer(node, now);
        }
        else if (node.Status.GetReason() == StatusReason.NodeRestarting)
        {
            _absent.Set(node.Id, now + heartbeats.GetRestartTime(DispatcherOptions.NewLeaderGraceMultiplier));
        }
        else
        {
            _absent.Set(node.Id, now + (heartbeats.Period * DispatcherOptions.NewLeaderGraceMultiplier));
            _expected.Add(node.Id);
            _watched = _watched + 1;
            _leadingSince = now;
        }
    }

    /// <summary>Records that a node has connected to a manager, which takes over monitoring its heartbeats.</summary>
    public void OnConnected(string nodeId, DateTimeOffset now)
    {
        _absent.Cancel(nodeId);
        if (!_expected.Remove(nodeId) || _expected.Count > 1 + (_watched / 100))
        {
            return;
        }

        foreach (string missing in _expected)
        {
            _absent.SetEarlier(missing, GetDeadline(_leadingSince, now));
        }

        _expected.Clear();
    }

    /// <summary>Starts watching a node whose manager has stopped reporting.</summary>
    /// <param name="isRestarting">True if the node has announced a restart.</param>
    /// <param name="alive">The latest time its manager could have received a heartbeat.</param>
    public void OnManagerLost(string nodeId, bool isRestarting, DateTimeOffset alive, DateTimeOffset now) =>
        _absent.Set(nodeId, isRestarting ? now + heartbeats.GetRestartTime(options.HeartbeatGraceMultiplier) : GetDeadline(alive, now));

    /// <summary>Checks whether a node has no manager but is still within its grace period.</summary>
    public bool IsAwaited(string nodeId) => _absent.IsSet(nodeId);

    /// <summary>Starts or cancels the orphan timer when a node changes.</summary>
    public void OnNodeChanged(Node node, DateTimeOffset now)
    {
        if (!IsDown(node))
        {
            _orphans.Cancel(node.Id);
        }
        else if (!_orphans.IsSet(node.Id))
        {
            // Ignore the stored timestamp, because the system clock may have jumped since this manager started.
            _orphans.Set(node.Id, now + DispatcherOptions.OrphanDelay);
        }
    }

    /// <summary>Stops watching a node that was removed.</summary>
    public void Remove(string nodeId)
    {
        _absent.Cancel(nodeId);
        _orphans.Cancel(nodeId);
        _expected.Remove(nodeId);
    }

    /// <summary>Processes all timers that are due.</summary>
    /// <returns>The nodes that have not connected in time. They are no longer watched.</returns>
    public IReadOnlyList<string> OnTimer(IStoreReader view, DateTimeOffset now)
    {
        var missing = new List<string>();
        while (heartbeats.Postpone(_absent.Next) <= now && _absent.TryTakeDue(now, out string nodeId))
        {
            missing.Add(nodeId);
            _expected.Remove(nodeId);
        }

        while (_orphans.TryTakeDue(now, out string nodeId))
        {
            OrphanTasks(nodeId, view, now);
        }

        return missing;
    }

    private static bool IsDown(Node node) => node.Status?.State == NodeStatus.Types.State.Down;

    // After a network outage, nodes reconnect within seconds of each other, so give stragglers a minimum grace period from now.
    private DateTimeOffset GetDeadline(DateTimeOffset alive, DateTimeOffset now)
    {
        DateTimeOffset due = alive + (heartbeats.Period * options.HeartbeatGraceMultiplier);
        DateTimeOffset min = now + (heartbeats.Period * StragglerGracePeriods);
        return due > min ? due : min;
    }

    // Measure downtime from the node's last write. Every leader sees the same timestamp, so a leader change does not restart the delay.
    private void StartOrphanTimer(Node node, DateTimeOffset now)
    {
        DateTimeOffset since = node.Meta?.UpdatedAt.ToTime() ?? now;
        DateTimeOffset due = (since < now ? since : now) + DispatcherOptions.OrphanDelay;

        // A due time in the past would make this manager appear to have stalled.
        _orphans.Set(node.Id, due > now ? due : now);
    }

    private void OrphanTasks(string nodeId, IStoreReader view, DateTimeOffset now)
    {
        var chunk = new List<string>();
        int bytes = 0;
        foreach (ClusterTask task in view.TasksByNode(nodeId).Where(DispatcherCommand.OrphanTasks.CanBeOrphaned))
        {
            int size = task.CalculateSize();
            if (chunk.Count > 0 && (chunk.Count >= options.MaxWriteItems || bytes + size > DispatcherOptions.MaxWriteBytes))
            {
                outputs.Post(new DispatcherCommand.OrphanTasks(nodeId, managerNodeId, chunk));
                chunk = [];
                bytes = 0;
            }

            chunk.Add(task.Id);
            bytes += size;
        }

        if (chunk.Count > 0)
        {
            outputs.Post(new DispatcherCommand.OrphanTasks(nodeId, managerNodeId, chunk));
            _orphans.Set(nodeId, now + OrphanCheckInterval);
        }
    }
}
