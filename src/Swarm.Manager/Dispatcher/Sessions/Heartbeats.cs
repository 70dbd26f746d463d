// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;

namespace Swarm.Manager;

/// <summary>
/// Waits for the heartbeats of the nodes that this manager serves. Deterministic state machine without clock or I/O. Not thread-safe.
/// </summary>
/// <param name="options">Settings. They must be valid.</param>
/// <param name="random">Varies the heartbeat periods.</param>
internal sealed class Heartbeats(DispatcherOptions options, SeededRandom random)
{
    // A larger cluster has a longer period, so that the managers receive no more heartbeats than from this many nodes.
    private const int NodesForOnePeriod = 2_500;

    // From this size on, heartbeats arrive in small groups. Waking a thread costs more than processing a heartbeat.
    private const int NodesForGroups = 100;

    // A stored period can be thousands of years. Its multiples would then overflow.
    private static readonly TimeSpan MaxPeriod = TimeSpan.FromDays(1);

    private static readonly TimeSpan MaxTimerDelay = TimeSpan.FromSeconds(1);

    // The key is the node id.
    private readonly TimerQueue<string> _timers = new();
    private bool _hasGroups;
    private DateTimeOffset? _patientUntil;

    /// <summary>The average time between two heartbeats of a node.</summary>
    public TimeSpan Period { get; private set; } = SwarmDefaults.HeartbeatPeriod;

    /// <summary>The maximum time between two reports of a follower to the leader.</summary>
    public TimeSpan ReportPeriod => Period / 5;

    /// <summary>The time of the next <see cref="OnTimer"/> call. Null if no timer is set.</summary>
    public DateTimeOffset? NextTimer => Postpone(_timers.Next);

    /// <summary>Sets the heartbeat period from the settings and the size of the cluster.</summary>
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

        Period = period * Math.Max(1, (double)nodes / NodesForOnePeriod);
        _hasGroups = nodes >= NodesForGroups;
    }

    /// <summary>
    /// A timer has fired. If it is late, this manager was paused or overloaded, and the heartbeats may be waiting. Then no node counts as
    /// missing for two periods. A short delay does not extend this time, so that a busy manager still notices dead nodes.
    /// </summary>
    public void OnTimerFired(TimeSpan delay, DateTimeOffset now)
    {
        if (delay > MaxTimerDelay && ((delay > Period && delay > SwarmDefaults.HeartbeatPeriod) || !(now < _patientUntil + Period)))
        {
            _patientUntil = now + (2 * Period);
        }
    }

    /// <summary>Gets the time at which a node with a deadline counts as missing. It is later only after a pause of this manager.</summary>
    public DateTimeOffset? Postpone(DateTimeOffset? deadline) => deadline < _patientUntil ? _patientUntil : deadline;

    /// <summary>A node opened its session stream. From now on, it must send heartbeats.</summary>
    public void OnConnected(string nodeId, DateTimeOffset now) => _timers.Set(nodeId, now + (Period * options.HeartbeatGraceMultiplier));

    /// <summary>A node announced that it restarts. It has more time than usual to connect again.</summary>
    public void OnRestart(string nodeId, DateTimeOffset now) => _timers.Set(nodeId, now + GetRestartTime(options.HeartbeatGraceMultiplier));

    /// <summary>Gets the time for a node that has announced a restart. It is at least a number of periods.</summary>
    public TimeSpan GetRestartTime(int minPeriods) =>
        Period * minPeriods > options.RestartTimeout ? Period * minPeriods : options.RestartTimeout;

    /// <summary>Processes a heartbeat.</summary>
    /// <param name="isConnected">True if the session stream of the node is open. Otherwise, the heartbeat does not count.</param>
    /// <returns>The time until the next heartbeat. It varies, so that nodes do not send heartbeats at the same time.</returns>
    public TimeSpan OnHeartbeat(string nodeId, bool isConnected, DateTimeOffset now)
    {
        TimeSpan jitter = Period * options.HeartbeatJitter;
        TimeSpan period = random.NextTimeSpan(Period - jitter, Period + jitter);
        if (_hasGroups && jitter.Ticks >= 2)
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
