// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Swarm.Api;

namespace Swarm.Agent.Sessions;

/// <summary>
/// An input of <see cref="SessionMachine"/>. Each attempt to open a session has its own epoch number. Inputs with an older epoch are
/// ignored.
/// </summary>
internal abstract record SessionInput
{
    /// <summary>The agent started.</summary>
    internal sealed record Started : SessionInput;

    /// <summary>The agent stopped.</summary>
    internal sealed record Stopped : SessionInput;

    /// <summary>The time <see cref="SessionMachine.NextDue"/> was reached.</summary>
    /// <param name="MaySleep">True if the manager needs no heartbeats until <see cref="Woken"/>.</param>
    internal sealed record Ticked(bool MaySleep = false) : SessionInput;

    /// <summary>The manager may need heartbeats again.</summary>
    internal sealed record Woken : SessionInput;

    /// <summary>The node's certificate was renewed. Open a new connection and keep the session.</summary>
    internal sealed record Reopen : SessionInput;

    /// <summary>There are more managers. If the agent waits before the next attempt, the attempt starts now.</summary>
    internal sealed record ManagersAdded(IReadOnlyList<string> Addresses) : SessionInput;

    /// <summary>This manager can open a session now. If the agent has none, it ends its backoff, and tries this manager next.</summary>
    internal sealed record ManagerReady(string Address) : SessionInput;

    /// <summary>The node was described. The description is null if a part of the node has not described itself yet.</summary>
    internal sealed record Described(NodeDescription? Description) : SessionInput;

    /// <summary>A message arrived on the session stream.</summary>
    internal sealed record MessageReceived(int Epoch, SessionMessage Message) : SessionInput;

    /// <summary>The manager acknowledged a heartbeat.</summary>
    internal sealed record HeartbeatAcknowledged(int Epoch, TimeSpan Period) : SessionInput;

    /// <summary>A stream or call of the session ended, with or without an error.</summary>
    internal sealed record PartEnded(int Epoch, SessionPart Part, StatusCode Status, string Detail, string? ErrorReason = null)
        : SessionInput;
}

/// <summary>The streams and calls of a session.</summary>
internal enum SessionPart
{
    /// <summary>The session stream.</summary>
    Session,

    Heartbeat,

    /// <summary>The stream of log subscriptions.</summary>
    Subscriptions,

    /// <summary>The stream of assignments.</summary>
    Assignments,

    /// <summary>A report of task statuses.</summary>
    Report,
}
