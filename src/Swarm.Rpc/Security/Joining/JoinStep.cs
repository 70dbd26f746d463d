// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Swarm.Api;
using Swarm.Core;

namespace Swarm.Security;

/// <summary>The next step that the caller of a <see cref="JoinMachine"/> must execute.</summary>
public abstract record JoinStep
{
    private JoinStep()
    {
    }

    /// <summary>
    /// Call CA.GetRootCACertificate without verification of the server. Then report <see cref="JoinOutcome.RootReceived"/> or
    /// <see cref="JoinOutcome.CallFailed"/>.
    /// </summary>
    /// <param name="Timeout">The time limit.</param>
    public sealed record FetchRoot(TimeSpan Timeout) : JoinStep;

    /// <summary>
    /// Call NodeCA.IssueNodeCertificate and trust the root certificate. The server name is
    /// <see cref="SwarmRoleNames.CertificateAuthority"/>. For a join, use no client certificate. For a renewal, use the current one. Then
    /// report <see cref="JoinOutcome.Requested"/> or <see cref="JoinOutcome.CallFailed"/>.
    /// </summary>
    /// <param name="RootPem">The root certificate to trust.</param>
    /// <param name="Request">The request to send. It contains the join token, so do not log it.</param>
    /// <param name="Timeout">The time limit.</param>
    public sealed record RequestCertificate(ByteString RootPem, IssueNodeCertificateRequest Request, TimeSpan Timeout) : JoinStep
    {
        /// <inheritdoc/>
        public override string ToString() => nameof(RequestCertificate);
    }

    /// <summary>
    /// Call NodeCA.NodeCertificateStatus on the same kind of connection as for <see cref="RequestCertificate"/>. Then report
    /// <see cref="JoinOutcome.StatusReceived"/> or <see cref="JoinOutcome.CallFailed"/>.
    /// </summary>
    /// <param name="RootPem">The root certificate to trust.</param>
    /// <param name="Request">The request to send.</param>
    /// <param name="Timeout">The time limit. The manager responds only when the status has changed.</param>
    public sealed record PollStatus(ByteString RootPem, NodeCertificateStatusRequest Request, TimeSpan Timeout) : JoinStep;

    /// <summary>Wait, then report <see cref="JoinOutcome.PauseOver"/>.</summary>
    /// <param name="Time">How long to wait.</param>
    /// <param name="Then">The step after the delay, for information only.</param>
    public sealed record Pause(TimeSpan Time, JoinStep Then) : JoinStep;

    /// <summary>The last step: the node has its certificate.</summary>
    /// <param name="Credentials">The certificate, its key and the root certificate.</param>
    public sealed record Done(NodeCredentials Credentials) : JoinStep;

    /// <summary>The last step: the operation failed.</summary>
    /// <param name="Error">The error. Its message has one line.</param>
    public sealed record Failed(SwarmException Error) : JoinStep;
}
