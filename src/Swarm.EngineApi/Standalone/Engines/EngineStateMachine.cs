// SPDX-License-Identifier: Apache-2.0
using Swarm.Core;

namespace Swarm.EngineApi.Standalone.Engines;

/// <summary>
/// A state machine that decides when to connect to an engine, check its health, or mark it as down. Connections are retried indefinitely,
/// so engines rejoin automatically. This class is deterministic and not thread-safe.
/// </summary>
/// <param name="checkInterval">The health check interval for a connected engine.</param>
/// <param name="retryDelay">The initial reconnect delay, which doubles with each attempt up to <paramref name="checkInterval"/>.</param>
internal sealed class EngineStateMachine(TimeSpan checkInterval, TimeSpan retryDelay)
{
    private DateTimeOffset _dueAt = DateTimeOffset.MinValue;
    private TimeSpan _delay;
    private bool _isConnected;
    private bool _hasResponded = true;

    public EngineState State { get; private set; }

    /// <summary>Gets the engine's last error, or an empty string if there is none.</summary>
    public string Problem { get; private set; } = "";

    /// <summary>Gets the next action.</summary>
    /// <param name="delay">The time until the next action, or zero if one is due now.</param>
    public EngineAction GetNext(DateTimeOffset now, out TimeSpan delay)
    {
        delay = _dueAt > now ? _dueAt - now : TimeSpan.Zero;
        if (delay > TimeSpan.Zero)
        {
            return EngineAction.Wait;
        }

        return _isConnected ? EngineAction.Check : EngineAction.Connect;
    }

    /// <summary>Records that the engine is connected and its containers have been loaded.</summary>
    public void Connected(DateTimeOffset now)
    {
        _isConnected = true;
        State = EngineState.Ready;
        Problem = "";
        _dueAt = now + checkInterval;
    }

    /// <summary>Records a successful health check.</summary>
    public void Responded(DateTimeOffset now)
    {
        _hasResponded = true;
        _delay = TimeSpan.Zero;
        _dueAt = now + checkInterval;
    }

    /// <summary>Schedules an immediate health check because a client request failed to reach the engine.</summary>
    public void Suspect(DateTimeOffset now)
    {
        if (_isConnected)
        {
            _dueAt = now;
        }
    }

    /// <summary>
    /// Records a dropped connection or a failed connection attempt. A connected engine gets one immediate retry, because the failure may be
    /// transient. It is marked as down if the new connection also fails before passing a health check.
    /// </summary>
    public void Failed(DateTimeOffset now, string problem)
    {
        Problem = problem;
        if (_isConnected && _hasResponded)
        {
            _isConnected = false;
            _hasResponded = false;
            _dueAt = now;
            return;
        }

        TimeSpan maxDelay = checkInterval > retryDelay ? checkInterval : retryDelay;
        _delay = _delay == TimeSpan.Zero ? retryDelay : ExponentialBackoff.GetNext(_delay, maxDelay);
        _isConnected = false;
        State = EngineState.Gone;
        _dueAt = now + _delay;
    }

    /// <summary>Records that the engine is reachable but cannot join this cluster.</summary>
    public void Rejected(DateTimeOffset now, string problem)
    {
        _isConnected = false;
        Failed(now, problem);
    }
}

/// <summary>The next step for an engine.</summary>
internal enum EngineAction
{
    /// <summary>Do nothing until the next action is due.</summary>
    Wait,

    /// <summary>Connect to the engine, load its details and containers, and subscribe to its events.</summary>
    Connect,

    /// <summary>Check that the engine is still responding.</summary>
    Check,
}

/// <summary>The state of an engine.</summary>
internal enum EngineState
{
    /// <summary>The engine has not responded yet.</summary>
    Pending,

    /// <summary>The engine is responding.</summary>
    Ready,

    /// <summary>The engine is unreachable or unusable.</summary>
    Gone,
}
