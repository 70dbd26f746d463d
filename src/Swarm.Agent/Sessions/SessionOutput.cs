// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Grpc.Core;
using Swarm.Api;
using Swarm.Api.Objects;

namespace Swarm.Agent.Sessions;

/// <summary>An action of <see cref="SessionMachine"/>. Execute the actions in the given order.</summary>
internal abstract record SessionOutput
{
    /// <summary>Get the description of the node. Then send <see cref="SessionInput.Described"/>.</summary>
    internal sealed record ReadDescription : SessionOutput;

    /// <summary>Connect to a manager and open the session stream. Without a description, the manager keeps the last one.</summary>
    internal sealed record Open(int Epoch, string Manager, string SessionId, NodeDescription? Description) : SessionOutput;

    /// <summary>Open a new session stream on the same connection, and ignore the former stream from now on.</summary>
    internal sealed record ReplaceStream(int Epoch, string SessionId, NodeDescription? Description) : SessionOutput;

    /// <summary>Cancel all calls of the attempt and close its connection.</summary>
    internal sealed record Close(int Epoch) : SessionOutput;

    internal sealed record SendHeartbeat(int Epoch, string SessionId) : SessionOutput;

    /// <summary>Open the stream of log subscriptions.</summary>
    internal sealed record OpenSubscriptions(int Epoch) : SessionOutput;

    /// <summary>Open the stream of assignments.</summary>
    internal sealed record OpenAssignments(int Epoch, string SessionId) : SessionOutput;

    /// <summary>The session is open.</summary>
    internal sealed record Opened(int Epoch, string SessionId, string Manager) : SessionOutput;

    /// <summary>The session failed, or could not be opened. The next attempt starts after the delay <c>Wait</c>.</summary>
    internal sealed record Lost(SessionPart Part, StatusCode Status, string Reason, TimeSpan Wait, string? ErrorReason = null)
        : SessionOutput;

    /// <summary>The node object has changed.</summary>
    internal sealed record NodeChanged(Node Node) : SessionOutput;

    internal sealed record ManagersChanged(IReadOnlyList<WeightedPeer> Managers) : SessionOutput;

    /// <summary>The root certificates have changed.</summary>
    internal sealed record RootCaChanged(ByteString Pem) : SessionOutput;

    /// <summary>The network keys have changed.</summary>
    internal sealed record KeysChanged(IReadOnlyList<EncryptionKey> Keys) : SessionOutput;
}
