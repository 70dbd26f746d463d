// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Swarm.Api;
using Swarm.Core;

namespace Swarm.Rpc;

/// <summary>
/// A deterministic state machine that gets a certificate for a node. The caller executes the steps that <see cref="Start"/> and
/// <see cref="Next"/> return, and passes the outcome to <see cref="Next"/>. Not thread-safe.
/// </summary>
/// <remarks>
/// To join, the node fetches the root certificate over an unverified connection and checks it against the token, submits a certificate
/// request, and polls until the certificate is issued. Renewal skips fetching the root. Each step is attempted up to
/// <see cref="JoinOptions.MaxAttempts"/> times.
/// </remarks>
internal sealed class JoinMachine
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(500);

    private readonly CertificateIssuer _issuer;
    private readonly JoinOptions _options;
    private readonly NodeCredentials? _current;
    private readonly CertificateKeyPair _request;
    private ByteString _root = ByteString.Empty;
    private string _nodeId = "";
    private JoinStep? _last;
    private int _failures;
    private int _untrustedInARow;
    private int _polls;

    /// <summary>Creates a state machine for a join or a renewal.</summary>
    /// <param name="issuer">Creates the key and reads the issued certificate.</param>
    /// <param name="current">The credentials to renew, or null to join.</param>
    /// <exception cref="ArgumentException">The options are not valid.</exception>
    public JoinMachine(CertificateIssuer issuer, JoinOptions options, NodeCredentials? current = null)
    {
        options.Validate();
        _issuer = issuer;
        _options = options;
        _current = current;
        _request = issuer.CreateRequest();
    }

    public bool IsRenewal => _current is not null;

    /// <summary>Gets the first step.</summary>
    /// <returns>The step to execute.</returns>
    public JoinStep Start()
    {
        if (_current is null)
        {
            _last = new JoinStep.FetchRoot(_options.CallTimeout);
            return _last;
        }

        _root = _current.RootPem;
        _last = RequestCertificate();
        return _last;
    }

    /// <summary>Processes the previous step's outcome and returns the next step.</summary>
    /// <returns>The step to execute. <see cref="JoinStep.Done"/> and <see cref="JoinStep.Failed"/> are terminal.</returns>
    /// <exception cref="InvalidOperationException">The outcome does not match the previous step.</exception>
    public JoinStep Next(JoinOutcome outcome, DateTimeOffset now)
    {
        JoinStep next = (_last, outcome) switch
        {
            (JoinStep.Pause pause, JoinOutcome.PauseOver) => pause.Then,
            (JoinStep.FetchRoot, JoinOutcome.RootReceived received) => OnRootReceived(received.RootPem),
            (JoinStep.RequestCertificate, JoinOutcome.Requested requested) => OnNodeIdReceived(requested.NodeId),
            (JoinStep.PollStatus, JoinOutcome.StatusReceived received) => OnStatusReceived(received.Response, now),
            (JoinStep.FetchRoot or JoinStep.RequestCertificate or JoinStep.PollStatus, JoinOutcome.CallFailed failed) => OnCallFailed(
                failed.Error
            ),
            _ => throw new InvalidOperationException($"outcome {outcome} is not valid for step {_last}"),
        };
        _last = next;
        return next;
    }

    private JoinStep OnRootReceived(ByteString root)
    {
        if (_options.Token is not null && !_options.Token.Matches(root))
        {
            return OnUntrusted(JoinToken.CreateWrongRootError());
        }

        _root = root;
        _failures = 0;
        _untrustedInARow = 0;
        return RequestCertificate();
    }

    private JoinStep.RequestCertificate RequestCertificate() =>
        new(
            _root,
            new IssueNodeCertificateRequest
            {
                Csr = _request.CertificatePem,
                Token = _current is null ? _options.Token?.Text ?? "" : "",
                Availability = _options.Availability,
            },
            _options.CallTimeout
        )
        {
            ReservedFor = _options.ReservedFor,
        };

    private JoinStep OnNodeIdReceived(string nodeId)
    {
        if (nodeId.Length == 0)
        {
            return OnCallFailed(new SwarmException(SwarmErrorCode.Unavailable, "the manager did not assign an id to the node"));
        }

        _nodeId = nodeId;
        _failures = 0;
        _untrustedInARow = 0;
        return Poll();
    }

    private JoinStep.PollStatus Poll() => new(_root, new NodeCertificateStatusRequest { NodeId = _nodeId }, _options.CallTimeout);

    private JoinStep OnStatusReceived(NodeCertificateStatusResponse response, DateTimeOffset now)
    {
        _failures = 0;
        _untrustedInARow = 0;
        IssuanceStatus.Types.State state = response.Status?.State ?? IssuanceStatus.Types.State.Unknown;
        Certificate? certificate = response.Certificate;
        if (state == IssuanceStatus.Types.State.Failed)
        {
            return new JoinStep.Failed(
                new SwarmException(SwarmErrorCode.PermissionDenied, $"the manager could not issue a certificate: {response.Status!.Err}")
            );
        }

        // The status may still contain the node's previous certificate, so accept only one issued for this request.
        bool issued =
            state is IssuanceStatus.Types.State.Issued or IssuanceStatus.Types.State.Rotate
            && certificate is { Certificate_.IsEmpty: false }
            && certificate.Csr.Equals(_request.CertificatePem);
        if (issued)
        {
            return Finish(certificate!.Certificate_, now);
        }

        return ++_polls >= _options.MaxPolls
            ? new JoinStep.Failed(
                new SwarmException(
                    SwarmErrorCode.DeadlineExceeded,
                    "the manager did not issue a certificate in time. Check its log and that the cluster has a leader."
                )
            )
            : new JoinStep.Pause(PollInterval, Poll());
    }

    private JoinStep Finish(ByteString certificate, DateTimeOffset now)
    {
        try
        {
            _issuer.Verify(certificate, _root, now);
            var credentials = NodeCredentials.Create(_issuer, new CertificateKeyPair(certificate, _request.KeyPem), _root);
            return credentials.NodeId == _nodeId
                ? new JoinStep.Done(credentials)
                : new JoinStep.Failed(
                    new SwarmException(SwarmErrorCode.PermissionDenied, "the manager issued a certificate for a different node")
                );
        }
        catch (SwarmException e)
        {
            return new JoinStep.Failed(e);
        }
    }

    private JoinStep OnCallFailed(SwarmException error)
    {
        JoinStep again = _last!;
        if (error.Code == SwarmErrorCode.Unauthenticated)
        {
            return OnUntrusted(error);
        }

        if (again is JoinStep.FetchRoot && !IsTemporary(error))
        {
            // The server is not verified yet, so callers must not act on an error code that it chose.
            return OnUntrusted(
                new SwarmException(SwarmErrorCode.Unauthenticated, $"an unverified server responded: {error.Message}", error)
            );
        }

        _untrustedInARow = 0;
        if (!IsTemporary(error) && !IsWaiting(again, error))
        {
            return new JoinStep.Failed(Explain(error));
        }

        // The status call is a long poll that returns once the certificate is issued, so a timeout is not a failure.
        if (IsWaiting(again, error))
        {
            return ++_polls >= _options.MaxPolls ? new JoinStep.Failed(error) : again;
        }

        return Retry(error);
    }

    // Anyone can take over a former manager's address. That must not keep this node from reaching the other managers.
    private JoinStep OnUntrusted(SwarmException error) =>
        ++_untrustedInARow >= _options.AddressCount ? new JoinStep.Failed(error) : Retry(error);

    private JoinStep Retry(SwarmException error)
    {
        _options.CallFailed?.Invoke(error);
        return ++_failures >= _options.MaxAttempts ? new JoinStep.Failed(error) : new JoinStep.Pause(_options.RetryDelay, _last!);
    }

    private static bool IsWaiting(JoinStep step, SwarmException error) =>
        step is JoinStep.PollStatus && error.Code == SwarmErrorCode.DeadlineExceeded;

    private static bool IsTemporary(SwarmException error) =>
        error.Code
            is SwarmErrorCode.Unavailable
                or SwarmErrorCode.DeadlineExceeded
                or SwarmErrorCode.NotLeader
                or SwarmErrorCode.OutcomeUnknown
                or SwarmErrorCode.ResourceExhausted
                or SwarmErrorCode.Aborted
                or SwarmErrorCode.Internal
                or SwarmErrorCode.NotFound;

    private SwarmException Explain(SwarmException error) =>
        error.Code == SwarmErrorCode.InvalidArgument && !IsRenewal
            ? new SwarmException(
                SwarmErrorCode.PermissionDenied,
                $"the manager rejected the join token: {error.Message.TrimEnd('.')}",
                error
            )
            : error;
}

/// <summary>The next step that the caller of a <see cref="JoinMachine"/> must execute.</summary>
internal abstract record JoinStep
{
    /// <summary>
    /// Call CA.GetRootCACertificate without verifying the server, then report <see cref="JoinOutcome.RootReceived"/> or
    /// <see cref="JoinOutcome.CallFailed"/>.
    /// </summary>
    public sealed record FetchRoot(TimeSpan Timeout) : JoinStep;

    /// <summary>
    /// Call NodeCA.IssueNodeCertificate, then report <see cref="JoinOutcome.Requested"/> or <see cref="JoinOutcome.CallFailed"/>. Verify
    /// the server against the root certificate and the name <see cref="SwarmRoleNames.CertificateAuthority"/>. Present the current
    /// certificate when renewing, and none when joining.
    /// </summary>
    /// <param name="RootPem">The root certificate to trust.</param>
    /// <param name="Request">The request to send. It contains the join token, so do not log it.</param>
    /// <param name="Timeout">The timeout.</param>
    public sealed record RequestCertificate(ByteString RootPem, IssueNodeCertificateRequest Request, TimeSpan Timeout) : JoinStep
    {
        /// <summary>Gets the name that a joining node is reserved for, or an empty string.</summary>
        public string ReservedFor { get; init; } = "";

        public override string ToString() => nameof(RequestCertificate);
    }

    /// <summary>
    /// Call NodeCA.NodeCertificateStatus with the same connection settings as <see cref="RequestCertificate"/>, then report
    /// <see cref="JoinOutcome.StatusReceived"/> or <see cref="JoinOutcome.CallFailed"/>.
    /// </summary>
    /// <param name="RootPem">The root certificate to trust.</param>
    /// <param name="Request">The request to send.</param>
    /// <param name="Timeout">The timeout. The manager responds only when the status has changed.</param>
    public sealed record PollStatus(ByteString RootPem, NodeCertificateStatusRequest Request, TimeSpan Timeout) : JoinStep;

    /// <summary>Wait, then report <see cref="JoinOutcome.PauseOver"/>.</summary>
    /// <param name="Time">How long to wait.</param>
    /// <param name="Then">The step after the delay, for information only.</param>
    public sealed record Pause(TimeSpan Time, JoinStep Then) : JoinStep;

    /// <summary>A terminal step indicating that the certificate was issued.</summary>
    /// <param name="Credentials">The certificate, its key and the root certificate.</param>
    public sealed record Done(NodeCredentials Credentials) : JoinStep;

    /// <summary>A terminal step indicating that the operation failed.</summary>
    /// <param name="Error">The error, with a one-line message.</param>
    public sealed record Failed(SwarmException Error) : JoinStep;
}

/// <summary>The outcome of a step of a <see cref="JoinMachine"/>.</summary>
internal abstract record JoinOutcome
{
    /// <summary>The manager sent its root certificate.</summary>
    /// <param name="RootPem">The exact bytes of the root certificate.</param>
    public sealed record RootReceived(ByteString RootPem) : JoinOutcome;

    /// <summary>The manager accepted the certificate request.</summary>
    /// <param name="NodeId">The id that the manager assigned to the node.</param>
    public sealed record Requested(string NodeId) : JoinOutcome;

    /// <summary>The manager responded to the status call.</summary>
    public sealed record StatusReceived(NodeCertificateStatusResponse Response) : JoinOutcome;

    public sealed record CallFailed(SwarmException Error) : JoinOutcome;

    /// <summary>The delay has elapsed.</summary>
    public sealed record PauseOver : JoinOutcome;
}
