// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Objects;
using Swarm.Core;

namespace Swarm.Manager;

/// <summary>Tracks heartbeat deadlines for the nodes this manager serves. Deterministic, with no clock or I/O. Not thread-safe.</summary>
/// <param name="options">The validated options.</param>
/// <param name="random">The source of heartbeat jitter.</param>
internal sealed class Heartbeats(DispatcherOptions options, SeededRandom random)
{
    // Beyond this many nodes, the period grows with the cluster to keep the total heartbeat rate constant.
    private const int MaxNodesAtBasePeriod = 2_500;

    // At this cluster size and above, align heartbeats into small batches. Waking a thread costs more than processing a heartbeat.
    private const int MinNodesForBatching = 100;

    // The stored period could be thousands of years, which would overflow when multiplied.
    private static readonly TimeSpan MaxPeriod = TimeSpan.FromDays(1);

    private static readonly TimeSpan MaxTimerDelay = TimeSpan.FromSeconds(1);

    // Keyed by node ID.
    private readonly TimerQueue<string> _timers = new();
    private bool _isBatching;
    private DateTimeOffset? _graceUntil;

    /// <summary>Gets the average interval between a node's heartbeats.</summary>
    public TimeSpan Period { get; private set; } = SwarmDefaults.HeartbeatPeriod;

    /// <summary>Gets the maximum interval between a follower's reports to the leader.</summary>
    public TimeSpan ReportPeriod => Period / 5;

    /// <summary>Gets or sets the time before which no node times out, or null.</summary>
    public DateTimeOffset? SuspendedUntil { get; set; }

    /// <summary>Gets the time when <see cref="OnTimer"/> is next due, or null if no timer is set.</summary>
    public DateTimeOffset? NextTimer => Postpone(_timers.Next);

    /// <summary>Sets the heartbeat period from the cluster's settings and size.</summary>
    public void SetPeriod(Cluster? cluster, int nodes)
    {
        TimeSpan period = (cluster?.Spec?.Dispatcher?.HeartbeatPeriod).OrDefault(SwarmDefaults.HeartbeatPeriod);
        if (period <= TimeSpan.Zero)
        {
            period = SwarmDefaults.HeartbeatPeriod;
        }
        else if (period > MaxPeriod)
        {
            period = MaxPeriod;
        }

        Period = period * Math.Max(1, (double)nodes / MaxNodesAtBasePeriod);
        _isBatching = nodes >= MinNodesForBatching;
    }

    /// <summary>
    /// Suspends heartbeat timeouts for two periods if a timer fires late, because a paused or overloaded manager may have heartbeats
    /// queued. Short delays do not extend the suspension, so a busy manager still detects dead nodes.
    /// </summary>
    public void OnTimerFired(TimeSpan delay, DateTimeOffset now)
    {
        if (delay > MaxTimerDelay && ((delay > Period && delay > SwarmDefaults.HeartbeatPeriod) || !(now < _graceUntil + Period)))
        {
            _graceUntil = now + (2 * Period);
        }
    }

    /// <summary>Returns the effective deadline, which is extended only if this manager recently stalled or may be stalling.</summary>
    public DateTimeOffset? Postpone(DateTimeOffset? deadline)
    {
        DateTimeOffset? extended = deadline < _graceUntil ? _graceUntil : deadline;
        return extended < SuspendedUntil ? SuspendedUntil : extended;
    }

    /// <summary>Starts expecting heartbeats from a node that opened its session stream.</summary>
    public void OnConnected(string nodeId, DateTimeOffset now) => _timers.Set(nodeId, now + (Period * options.HeartbeatGraceMultiplier));

    /// <summary>Gives a node that announced a restart extra time to reconnect.</summary>
    public void OnRestart(string nodeId, DateTimeOffset now) => _timers.Set(nodeId, now + GetRestartTime(options.HeartbeatGraceMultiplier));

    /// <summary>Gets how long a restarting node has to reconnect, which is at least the given number of heartbeat periods.</summary>
    public TimeSpan GetRestartTime(int minPeriods) =>
        Period * minPeriods > DispatcherOptions.RestartTimeout ? Period * minPeriods : DispatcherOptions.RestartTimeout;

    /// <summary>Processes a heartbeat.</summary>
    /// <param name="isConnected">Whether the node's session stream is open. If not, the heartbeat does not extend the deadline.</param>
    /// <returns>The time until the next heartbeat, with jitter to spread nodes out.</returns>
    public TimeSpan OnHeartbeat(string nodeId, bool isConnected, DateTimeOffset now)
    {
        TimeSpan jitter = Period * options.HeartbeatJitter;
        TimeSpan period = random.NextTimeSpan(Period - jitter, Period + jitter);
        if (_isBatching && jitter.Ticks >= 2)
        {
            period -= TimeSpan.FromTicks((now + period).UtcTicks % (jitter.Ticks / 2));
        }

        if (isConnected)
        {
            _timers.Set(nodeId, now + (period * options.HeartbeatGraceMultiplier));
        }

        return period;
    }

    /// <summary>Stops waiting for a node that was removed.</summary>
    public void Remove(string nodeId) => _timers.Cancel(nodeId);

    /// <summary>Stops waiting for all nodes.</summary>
    public void Clear() => _timers.Clear();

    /// <summary>Processes all timers that are due.</summary>
    /// <returns>The nodes that missed their heartbeats.</returns>
    public IReadOnlyList<string> OnTimer(DateTimeOffset now) => NextTimer <= now ? _timers.TakeDue(now) : [];
}
