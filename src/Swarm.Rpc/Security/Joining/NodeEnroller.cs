// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Swarm.Api;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Rpc.Internal;

namespace Swarm.Rpc;

/// <summary>
/// Obtains a node's initial certificate with a join token, and renews it later, by running a <see cref="JoinMachine"/> over a transport.
/// The caller is responsible for storing and applying the new credentials. Thread-safe.
/// </summary>
/// <param name="transport">The transport for calls to managers.</param>
/// <param name="issuer">Creates keys and reads certificates.</param>
/// <param name="logger">Receives a message for each failed attempt.</param>
/// <remarks>In a simulation, call these methods from a mailbox.</remarks>
public sealed class NodeEnroller(IRpcTransport transport, CertificateIssuer issuer, TimeProvider time, ILogger? logger = null)
{
    private readonly ILogger _logger = logger ?? NullLogger.Instance;

    /// <summary>Obtains a node's initial certificate.</summary>
    /// <param name="pick">Returns the HOST:PORT of the manager to call. Invoked again whenever a call makes no progress.</param>
    /// <param name="options">The join token and retry settings.</param>
    /// <param name="cancellationToken">Cancels the operation.</param>
    /// <exception cref="SwarmException">
    /// A certificate could not be obtained, for example because no manager is reachable, or the token was rejected or is for a different
    /// cluster. The one-line message gives the reason.
    /// </exception>
    /// <exception cref="OperationCanceledException">The operation was canceled.</exception>
    public Task<NodeCredentials> JoinAsync(Func<string> pick, JoinOptions options, CancellationToken cancellationToken) =>
        RunAsync(new JoinMachine(issuer, options), pick, null, cancellationToken);

    /// <summary>Obtains a new certificate for the node's current role.</summary>
    /// <param name="pick">Returns the HOST:PORT of the manager to call. Invoked again whenever a call makes no progress.</param>
    /// <param name="current">The credentials to renew, which also authenticate the request.</param>
    /// <param name="options">The retry settings. Any join token is ignored.</param>
    /// <param name="cancellationToken">Cancels the operation.</param>
    /// <returns>The new credentials. Just after a role change they may still have the old role; if so, renew again.</returns>
    /// <exception cref="SwarmException">The certificate could not be renewed. The one-line message gives the reason.</exception>
    /// <exception cref="OperationCanceledException">The operation was canceled.</exception>
    public Task<NodeCredentials> RenewAsync(
        Func<string> pick,
        NodeCredentialsSource current,
        JoinOptions options,
        CancellationToken cancellationToken
    )
    {
        NodeCredentials own = current.Current ?? throw new ArgumentException("there are no credentials to renew", nameof(current));
        return RunAsync(new JoinMachine(issuer, options, own), pick, current, cancellationToken);
    }

    private async Task<NodeCredentials> RunAsync(
        JoinMachine machine,
        Func<string> pick,
        NodeCredentialsSource? current,
        CancellationToken cancellationToken
    )
    {
        await using var authority = new CaConnection(transport, current);
        JoinStep step = machine.Start();
        string? working = null;
        while (true)
        {
            switch (step)
            {
                case JoinStep.Done done:
                    return done.Credentials;
                case JoinStep.Failed failed:
                    throw failed.Error;
                case JoinStep.Pause pause:
                    working = null;
                    await Task.Delay(pause.Time, time, cancellationToken);
                    step = machine.Next(new JoinOutcome.PauseOver(), time.GetUtcNow());
                    break;
                default:
                    string address = working ?? pick();
                    JoinOutcome outcome = await CallAsync(step, address, authority, cancellationToken);
                    working = outcome is JoinOutcome.RootReceived or JoinOutcome.Requested ? address : null;
                    step = machine.Next(outcome, time.GetUtcNow());
                    break;
            }
        }
    }

    private async Task<JoinOutcome> CallAsync(JoinStep step, string address, CaConnection authority, CancellationToken cancellationToken)
    {
        try
        {
            return step switch
            {
                JoinStep.FetchRoot fetch => await FetchRootAsync(fetch, address, authority, cancellationToken),
                JoinStep.RequestCertificate request => await RequestAsync(request, address, authority, cancellationToken),
                JoinStep.PollStatus poll => await PollAsync(poll, address, authority, cancellationToken),
                _ => throw new InvalidOperationException($"step {step} is not a call"),
            };
        }
        catch (RpcException e)
        {
            cancellationToken.ThrowIfCancellationRequested();

            // The connection may be at fault, so reconnect on the next attempt.
            await authority.DisposeAsync();
            SwarmException error = Explain(e, address);
            RpcLog.EnrollStepFailed(_logger, Describe(step), address, error.Message);
            return new JoinOutcome.CallFailed(error);
        }
    }

    private static string Describe(JoinStep step) =>
        step switch
        {
            JoinStep.FetchRoot => "get the root certificate from",
            JoinStep.RequestCertificate => "request a certificate from",
            _ => "get the new certificate from",
        };

    private static SwarmException Explain(RpcException e, string address) =>
        e switch
        {
            // The status has no detail when the deadline expired locally.
            { StatusCode: StatusCode.DeadlineExceeded, Status.Detail.Length: 0 } => new SwarmException(
                SwarmErrorCode.DeadlineExceeded,
                $"no response from {address} in time. Check the address and that the manager is running.",
                e
            ),

            // A manager that is still joining serves only the other managers. The next attempt can ask another one.
            { StatusCode: StatusCode.Unimplemented } => new SwarmException(
                SwarmErrorCode.Unavailable,
                $"{address} is not issuing certificates yet. Check that it is a manager of the cluster.",
                e
            ),
            _ => RpcErrors.ToSwarmException(e),
        };

    private async Task<JoinOutcome> FetchRootAsync(
        JoinStep.FetchRoot step,
        string address,
        CaConnection authority,
        CancellationToken cancellationToken
    )
    {
        // Close any connection left open to a server that sent the wrong root.
        await authority.DisposeAsync();
        GetRootCACertificateResponse response = await authority
            .OpenUnverified(address)
            .GetRootCACertificateAsync(new GetRootCACertificateRequest(), Options(step.Timeout, cancellationToken));
        return new JoinOutcome.RootReceived(response.Certificate);
    }

    private async Task<JoinOutcome> RequestAsync(
        JoinStep.RequestCertificate step,
        string address,
        CaConnection authority,
        CancellationToken cancellationToken
    )
    {
        NodeCA.NodeCAClient client = await authority.OpenAsync(step.RootPem, address);
        CallOptions options = Options(step.Timeout, cancellationToken);
        if (step.ReservedFor.Length > 0)
        {
            options = options.WithHeaders(new Metadata { { ReservedNodes.JoinHeader, step.ReservedFor } });
        }

        IssueNodeCertificateResponse response = await client.IssueNodeCertificateAsync(step.Request, options);
        return new JoinOutcome.Requested(response.NodeId);
    }

    private async Task<JoinOutcome> PollAsync(
        JoinStep.PollStatus step,
        string address,
        CaConnection authority,
        CancellationToken cancellationToken
    )
    {
        NodeCA.NodeCAClient client = await authority.OpenAsync(step.RootPem, address);
        return new JoinOutcome.StatusReceived(
            await client.NodeCertificateStatusAsync(step.Request, Options(step.Timeout, cancellationToken))
        );
    }

    private CallOptions Options(TimeSpan timeout, CancellationToken cancellationToken) =>
        new(deadline: time.GetUtcNow().UtcDateTime + timeout, cancellationToken: cancellationToken);

    // Calls to the same manager share a connection, because a TLS handshake costs the manager more than issuing the certificate. The root
    // does not change during a join.
    private sealed class CaConnection(IRpcTransport transport, NodeCredentialsSource? current) : IAsyncDisposable
    {
        private IRpcConnection? _connection;
        private PendingRoot? _pendingRoot;
        private string _address = "";

        // The caller must close the previous connection first.
        public CA.CAClient OpenUnverified(string address)
        {
            _address = address;
            _pendingRoot = new PendingRoot();
            _connection = transport.CreateConnector(RpcTrust.Deferred(_pendingRoot)).Connect(address, SwarmRoleNames.CertificateAuthority);
            return new CA.CAClient(_connection.Invoker);
        }

        public async ValueTask<NodeCA.NodeCAClient> OpenAsync(Google.Protobuf.ByteString root, string address)
        {
            // If the server is untrusted, reconnect so that the handshake fails with a specific reason.
            if (address != _address || _pendingRoot?.TryTrust(root) == false)
            {
                await DisposeAsync();
                _address = address;
            }

            _connection ??= transport
                .CreateConnector(current is null ? RpcTrust.RootOnly(root) : RpcTrust.Mutual(current))
                .Connect(address, SwarmRoleNames.CertificateAuthority);
            return new NodeCA.NodeCAClient(_connection.Invoker);
        }

        public ValueTask DisposeAsync()
        {
            IRpcConnection? closed = _connection;
            _connection = null;
            _pendingRoot = null;
            return closed?.DisposeAsync() ?? ValueTask.CompletedTask;
        }
    }
}
