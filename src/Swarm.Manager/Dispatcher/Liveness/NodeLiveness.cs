// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>
/// Decides which nodes are alive: the nodes that send a heartbeat within several heartbeat periods. If a node stays DOWN for a long time,
/// its tasks become ORPHANED. Deterministic state machine without clock or I/O. Not thread-safe.
/// </summary>
/// <param name="options">Settings. They must be valid.</param>
/// <param name="managerNodeId">The node id of this manager. Written task statuses contain it.</param>
/// <param name="random">Varies the heartbeat periods.</param>
/// <param name="outputs">Receives the writes.</param>
internal sealed class NodeLiveness(DispatcherOptions options, string managerNodeId, SeededRandom random, DispatcherOutputs outputs)
{
    // A stored period can be thousands of years. Its multiples would then overflow.
    private static readonly TimeSpan MaxPeriod = TimeSpan.FromDays(1);

    // The tasks of a DOWN node are checked again, because a write can fail and a task can be assigned late.
    private static readonly TimeSpan OrphanCheckInterval = TimeSpan.FromMinutes(1);

    // The minimum number of periods for the last nodes to connect to a new leader. An agent waits at most 8 s between two attempts.
    private const int LastNodesGrace = 2;

    // Both queues have the node id as key.
    private readonly TimerQueue<string> _heartbeats = new();
    private readonly TimerQueue<string> _orphans = new();

    // The nodes that have not connected yet since this manager became the leader.
    private readonly SortedSet<string> _expected = new(StringComparer.Ordinal);
    private int _watched;
    private DateTimeOffset _leadingSince;
    private TimeSpan _period = SwarmDefaults.HeartbeatPeriod;

    /// <summary>The time of the next <see cref="OnTimer"/> call. Null if no timer is set.</summary>
    public DateTimeOffset? NextTimer => TimerQueue.Earliest(_heartbeats.Next, _orphans.Next);

    /// <summary>Sets the heartbeat period from the settings of the cluster.</summary>
    public void SetPeriod(Cluster? cluster)
    {
        TimeSpan period = (cluster?.Spec?.Dispatcher?.HeartbeatPeriod).OrDefault(SwarmDefaults.HeartbeatPeriod);
        _period = period <= TimeSpan.Zero ? SwarmDefaults.HeartbeatPeriod : period < MaxPeriod ? period : MaxPeriod;
    }

    /// <summary>
    /// Starts to watch a node after a change of leader. The node gets extra time to connect to this manager, because all nodes do this at
    /// the same time. The extra time ends when nearly all nodes have connected.
    /// </summary>
    public void Watch(Node node, DateTimeOffset now)
    {
        if (IsDown(node))
        {
            StartOrphanTimer(node, now);
        }
        else if (node.Status?.Message == NodeShutdown.RestartMessage)
        {
            SetRestartTimer(node.Id, options.NewLeaderGraceMultiplier, now);
        }
        else
        {
            _heartbeats.Set(node.Id, now + (_period * options.NewLeaderGraceMultiplier));
            _expected.Add(node.Id);
            (_watched, _leadingSince) = (_watched + 1, now);
        }
    }

    /// <summary>A node opened its session stream. From now on, it must send heartbeats.</summary>
    public void OnConnected(string nodeId, DateTimeOffset now)
    {
        _heartbeats.Set(nodeId, now + (_period * options.HeartbeatGraceMultiplier));
        if (!_expected.Remove(nodeId) || _expected.Count > 1 + (_watched / 100))
        {
            return;
        }

        // After a network failure, all nodes connect within some seconds. So give the last nodes more time than this node.
        DateTimeOffset due = _leadingSince + (_period * options.HeartbeatGraceMultiplier);
        DateTimeOffset min = now + (_period * LastNodesGrace);
        foreach (string missing in _expected)
        {
            _heartbeats.SetEarlier(missing, due > min ? due : min);
        }

        _expected.Clear();
    }

    /// <summary>A node announced that it restarts. It has more time than usual to connect again.</summary>
    public void OnRestart(string nodeId, DateTimeOffset now) => SetRestartTimer(nodeId, options.HeartbeatGraceMultiplier, now);

    /// <summary>Processes a heartbeat.</summary>
    /// <param name="nodeId">The node.</param>
    /// <param name="isConnected">True if the session stream of the node is open. Otherwise, the heartbeat does not count.</param>
    /// <param name="now">The current time.</param>
    /// <returns>The time until the next heartbeat. It varies, so that nodes do not send heartbeats at the same time.</returns>
    public TimeSpan OnHeartbeat(string nodeId, bool isConnected, DateTimeOffset now)
    {
        TimeSpan jitter = _period * options.HeartbeatJitter;
        TimeSpan period = random.NextTimeSpan(_period - jitter, _period + jitter);
        if (isConnected)
        {
            _heartbeats.Set(nodeId, now + (period * options.HeartbeatGraceMultiplier));
        }

        return period;
    }

    /// <summary>Processes a new version of a node.</summary>
    public void OnNodeChanged(Node node, DateTimeOffset now)
    {
        if (!IsDown(node))
        {
            _orphans.Cancel(node.Id);
        }
        else if (!_orphans.IsSet(node.Id))
        {
            StartOrphanTimer(node, now);
        }
    }

    /// <summary>Stops watching a node that was removed.</summary>
    public void Remove(string nodeId)
    {
        _heartbeats.Cancel(nodeId);
        _orphans.Cancel(nodeId);
        _expected.Remove(nodeId);
    }

    /// <summary>Stops watching all nodes.</summary>
    public void Clear()
    {
        _heartbeats.Clear();
        _orphans.Clear();
        _expected.Clear();
        _watched = 0;
    }

    /// <summary>Processes all timers that are due.</summary>
    /// <returns>The nodes that missed their heartbeats. They are no longer watched until they connect again.</returns>
    public IReadOnlyList<string> OnTimer(IStoreReader view, DateTimeOffset now)
    {
        var missing = new List<string>();
        while (_heartbeats.TryTakeDue(now, out string nodeId))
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

    private void SetRestartTimer(string nodeId, int minPeriods, DateTimeOffset now)
    {
        TimeSpan min = _period * minPeriods;
        _heartbeats.Set(nodeId, now + (min > options.RestartTimeout ? min : options.RestartTimeout));
    }

    // Use the time of the last write to the node as the start of the downtime. It is the same for every leader, so a change of leader does
    // not restart the delay.
    private void StartOrphanTimer(Node node, DateTimeOffset now)
    {
        DateTimeOffset since = node.Meta?.UpdatedAt.ToTime() ?? now;
        _orphans.Set(node.Id, (since < now ? since : now) + DispatcherOptions.OrphanDelay);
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
