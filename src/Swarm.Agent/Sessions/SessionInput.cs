// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Swarm.Api;

namespace Swarm.Agent.Sessions;

/// <summary>
/// An input to <see cref="SessionMachine"/>. Each session attempt has a new epoch number, and inputs from earlier epochs are ignored.
/// </summary>
internal abstract record SessionInput
{
    /// <summary>The agent started.</summary>
    internal sealed record Started : SessionInput;

    /// <summary>The agent stopped.</summary>
    internal sealed record Stopped : SessionInput;

    /// <summary>The timer for <see cref="SessionMachine.NextDue"/> fired.</summary>
    /// <param name="MaySleep">True if the manager needs no heartbeats until <see cref="Woken"/>.</param>
    internal sealed record Ticked(bool MaySleep = false) : SessionInput;

    /// <summary>The manager may need heartbeats again.</summary>
    internal sealed record Woken : SessionInput;

    /// <summary>The node's certificate was renewed. Open a new connection and keep the session.</summary>
    internal sealed record Reopen : SessionInput;

    /// <summary>The description is out of date. Read it now instead of at the next interval.</summary>
    internal sealed record DescriptionChanged : SessionInput;

    /// <summary>New managers were discovered. Any pending retry starts immediately.</summary>
    internal sealed record ManagersAdded(IReadOnlyList<string> Addresses) : SessionInput;

    /// <summary>A manager is ready to accept sessions. An agent without a session skips its backoff and tries this manager next.</summary>
    internal sealed record ManagerReady(string Address) : SessionInput;

    /// <summary>The node description was read. It is null if a component has not supplied its part yet.</summary>
    internal sealed record Described(NodeDescription? Description, bool IsExecutorDown = false) : SessionInput;

    /// <summary>A message arrived on the session stream.</summary>
    internal sealed record MessageReceived(int Epoch, SessionMessage Message) : SessionInput;

    /// <summary>The manager acknowledged a heartbeat.</summary>
    internal sealed record HeartbeatAcknowledged(int Epoch, TimeSpan Period) : SessionInput;

    /// <summary>One of the session's streams or calls completed or failed.</summary>
    internal sealed record PartEnded(int Epoch, SessionPart Part, StatusCode Status, string Detail, string? ErrorReason = null)
        : SessionInput;
}

/// <summary>The streams and calls of a session.</summary>
internal enum SessionPart
{
    /// <summary>The session stream.</summary>
    Session,

    Heartbeat,

    /// <summary>The log subscription stream.</summary>
    Subscriptions,

    /// <summary>The assignment stream.</summary>
    Assignments,

    /// <summary>A task status report.</summary>
    Report,
}
