// SPDX-License-Identifier: Apache-2.0
using Swarm.Core;

namespace Swarm.EngineApi.Standalone.Engines;

/// <summary>
/// Decides when to connect to an engine, when to check it, and whether it is gone. An engine that is gone is tried again and again, so it
/// returns by itself. Deterministic. Not thread-safe.
/// </summary>
/// <param name="checkInterval">The time between two checks of a connected engine.</param>
/// <param name="retryDelay">
/// The time before a new attempt to connect to an engine that is gone. It doubles with each attempt, up to
/// <paramref name="checkInterval"/>.
/// </param>
internal sealed class EngineMachine(TimeSpan checkInterval, TimeSpan retryDelay)
{
    private DateTimeOffset _dueAt = DateTimeOffset.MinValue;
    private TimeSpan _delay;
    private bool _isConnected;
    private bool _hasResponded = true;

    public EngineState State { get; private set; }

    /// <summary>Gets the last problem of the engine. Empty if it has none.</summary>
    public string Problem { get; private set; } = "";

    /// <summary>Decides what to do.</summary>
    /// <param name="delay">The time until the next action. Zero if there is an action now.</param>
    public EngineAction GetNext(DateTimeOffset now, out TimeSpan delay)
    {
        delay = _dueAt > now ? _dueAt - now : TimeSpan.Zero;
        if (delay > TimeSpan.Zero)
        {
            return EngineAction.Wait;
        }

        return _isConnected ? EngineAction.Check : EngineAction.Connect;
    }

    /// <summary>The engine is connected, and its containers are known.</summary>
    public void Connected(DateTimeOffset now)
    {
        _isConnected = true;
        State = EngineState.Ready;
        Problem = "";
        _dueAt = now + checkInterval;
    }

    /// <summary>The engine responded to a check.</summary>
    public void Responded(DateTimeOffset now)
    {
        _hasResponded = true;
        _delay = TimeSpan.Zero;
        _dueAt = now + checkInterval;
    }

    /// <summary>A request of a client could not reach the engine. So the next check is due now.</summary>
    public void Suspect(DateTimeOffset now)
    {
        if (_isConnected)
        {
            _dueAt = now;
        }
    }

    /// <summary>
    /// The connection ended, or an attempt to connect failed. An engine that was connected first gets one more attempt, because its
    /// connection can also end without a reason. If each connection ends before its first check, the engine is gone.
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

    /// <summary>The engine responds, but it cannot be part of this cluster.</summary>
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

    /// <summary>Connect: read the description and the containers of the engine, and follow its events.</summary>
    Connect,

    /// <summary>Check that the engine still responds.</summary>
    Check,
}

/// <summary>The state of an engine.</summary>
internal enum EngineState
{
    /// <summary>The engine has not responded yet.</summary>
    Pending,

    /// <summary>The engine responds.</summary>
    Ready,

    /// <summary>The engine does not respond, or it cannot be used.</summary>
    Gone,
}
