// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Swarm.Api;
using Swarm.Core;

namespace Swarm.Security;

/// <summary>The outcome of a step of a <see cref="JoinMachine"/>.</summary>
public abstract record JoinOutcome
{
    private JoinOutcome()
    {
    }

    /// <summary>The manager sent its root certificate.</summary>
    /// <param name="RootPem">The exact bytes of the root certificate.</param>
    public sealed record RootReceived(ByteString RootPem) : JoinOutcome;

    /// <summary>The manager accepted the certificate request.</summary>
    /// <param name="NodeId">The id that the manager assigned to the node.</param>
    public sealed record Requested(string NodeId) : JoinOutcome;

    /// <summary>The manager responded to the status call.</summary>
    /// <param name="Response">The response.</param>
    public sealed record StatusReceived(NodeCertificateStatusResponse Response) : JoinOutcome;

    /// <summary>The call failed.</summary>
    /// <param name="Error">The error.</param>
    public sealed record CallFailed(SwarmException Error) : JoinOutcome;

    /// <summary>The delay has passed.</summary>
    public sealed record PauseOver : JoinOutcome;
}
