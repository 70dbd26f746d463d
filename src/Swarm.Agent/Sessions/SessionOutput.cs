// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Grpc.Core;
using Swarm.Api;
using Swarm.Api.Objects;

namespace Swarm.Agent.Sessions;

/// <summary>An action requested by <see cref="SessionMachine"/>. Actions must be executed in order.</summary>
internal abstract record SessionOutput
{
    /// <summary>Read the node description, then send <see cref="SessionInput.Described"/>.</summary>
    internal sealed record ReadDescription : SessionOutput;

    /// <summary>Connect to a manager and open the session stream. Without a description, the manager keeps the last one.</summary>
    internal sealed record Open(int Epoch, string Manager, string SessionId, NodeDescription? Description) : SessionOutput;

    /// <summary>Open a new session stream on the same connection and ignore the previous stream.</summary>
    internal sealed record ReplaceStream(int Epoch, string SessionId, NodeDescription? Description) : SessionOutput;

    /// <summary>Cancel the attempt's calls and close its connection.</summary>
    internal sealed record Close(int Epoch) : SessionOutput;

    internal sealed record SendHeartbeat(int Epoch, string SessionId) : SessionOutput;

    /// <summary>Open the log subscription stream.</summary>
    internal sealed record OpenSubscriptions(int Epoch) : SessionOutput;

    /// <summary>Open the assignment stream.</summary>
    internal sealed record OpenAssignments(int Epoch, string SessionId) : SessionOutput;

    /// <summary>The session is open.</summary>
    internal sealed record Opened(int Epoch, string SessionId, string Manager) : SessionOutput;

    /// <summary>The session failed or could not be opened. The next attempt starts after <c>Wait</c> elapses.</summary>
    internal sealed record Lost(SessionPart Part, StatusCode Status, string Reason, TimeSpan Wait, string? ErrorReason = null)
        : SessionOutput;

    /// <summary>A heartbeat is unanswered, but the session stays open because there is no other manager.</summary>
    internal sealed record Late(string Reason) : SessionOutput;

    /// <summary>The manager has answered a late heartbeat.</summary>
    internal sealed record Resumed(string SessionId, string Manager) : SessionOutput;

    /// <summary>The node object has changed.</summary>
    internal sealed record NodeChanged(Node Node) : SessionOutput;

    internal sealed record ManagersChanged(IReadOnlyList<WeightedPeer> Managers) : SessionOutput;

    /// <summary>The root certificates have changed.</summary>
    internal sealed record RootCaChanged(ByteString Pem) : SessionOutput;

    /// <summary>The network keys have changed.</summary>
    internal sealed record KeysChanged(IReadOnlyList<EncryptionKey> Keys) : SessionOutput;
}
