// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>
/// Waits on the leader for the nodes that no manager serves. If a node stays DOWN for a long time, its tasks become ORPHANED. It belongs to
/// one leadership term. Deterministic state machine without clock or I/O. Not thread-safe.
/// </summary>
/// <param name="options">Settings. They must be valid.</param>
/// <param name="managerNodeId">The node id of this manager. Written task statuses contain it.</param>
/// <param name="heartbeats">Knows the heartbeat period.</param>
/// <param name="outputs">Receives the writes.</param>
internal sealed class AbsentNodeTimers(DispatcherOptions options, string managerNodeId, Heartbeats heartbeats, DispatcherOutputs outputs)
{
    // The tasks of a DOWN node are checked again, because a write can fail and a task can be assigned late.
    private static readonly TimeSpan OrphanCheckInterval = TimeSpan.FromMinutes(1);

    // The minimum number of periods for the last nodes to connect to a new leader. An agent waits at most 8 s between two attempts.
    private const int LastNodesGrace = 2;

    // Both queues have the node id as key.
    private readonly TimerQueue<string> _absent = new();
    private readonly TimerQueue<string> _orphans = new();

    // The nodes that no manager has reported since this manager became the leader.
    private readonly SortedSet<string> _expected = new(StringComparer.Ordinal);
    private int _watched;
    private DateTimeOffset _leadingSince;

    /// <summary>The time of the next <see cref="OnTimer"/> call. Null if no timer is set.</summary>
    public DateTimeOffset? NextTimer => TimerQueue.Earliest(heartbeats.Postpone(_absent.Next), _orphans.Next);

    /// <summary>
    /// Starts to watch a node after a change of leader. The node gets extra time, because all nodes of the former leader can connect at
    /// the same time. The extra time ends when managers serve nearly all nodes.
    /// </summary>
    public void Watch(Node node, DateTimeOffset now)
    {
        if (IsDown(node))
        {
            StartOrphanTimer(node, now);
        }
        else if (node.Status.GetReason() == StatusReason.NodeRestarting)
        {
            _absent.Set(node.Id, now + heartbeats.GetRestartTime(options.NewLeaderGraceMultiplier));
        }
        else
        {
            _absent.Set(node.Id, now + (heartbeats.Period * options.NewLeaderGraceMultiplier));
            _expected.Add(node.Id);
            _watched = _watched + 1;
            _leadingSince = now;
        }
    }

    /// <summary>A manager serves a node. From now on, that manager waits for the heartbeats.</summary>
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

    /// <summary>Starts to watch a node whose manager no longer reports.</summary>
    /// <param name="isRestarting">True if the node has announced a restart.</param>
    /// <param name="alive">The latest time at which its manager can have received a heartbeat.</param>
    public void OnManagerLost(string nodeId, bool isRestarting, DateTimeOffset alive, DateTimeOffset now) =>
        _absent.Set(nodeId, isRestarting ? now + heartbeats.GetRestartTime(options.HeartbeatGraceMultiplier) : GetDeadline(alive, now));

    /// <summary>Checks whether no manager serves a node, and the node still has time to connect.</summary>
    public bool IsAwaited(string nodeId) => _absent.IsSet(nodeId);

    /// <summary>Processes a new version of a node.</summary>
    public void OnNodeChanged(Node node, DateTimeOffset now)
    {
        if (!IsDown(node))
        {
            _orphans.Cancel(node.Id);
        }
        else if (!_orphans.IsSet(node.Id))
        {
            // The stored time comes from the system clock, which can have jumped since the start of this manager.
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

    // After a network failure, all nodes connect within some seconds. So the last nodes get more time from now on.
    private DateTimeOffset GetDeadline(DateTimeOffset alive, DateTimeOffset now)
    {
        DateTimeOffset due = alive + (heartbeats.Period * options.HeartbeatGraceMultiplier);
        DateTimeOffset min = now + (heartbeats.Period * LastNodesGrace);
        return due > min ? due : min;
    }

    // Use the time of the last write to the node as the start of the downtime. It is the same for every leader, so a change of leader does
    // not restart the delay.
    private void StartOrphanTimer(Node node, DateTimeOffset now)
    {
        DateTimeOffset since = node.Meta?.UpdatedAt.ToTime() ?? now;
        DateTimeOffset due = (since < now ? since : now) + DispatcherOptions.OrphanDelay;

        // A timer in the past would look like a pause of this manager.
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
