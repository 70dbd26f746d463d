// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;
using Google.Protobuf;
using Swarm.Core;
using Swarm.Rpc.Internal;
using Swarm.Unix;

namespace Swarm.Rpc.Tls;

/// <summary>Opens a channel's TLS connections over TCP or a Unix socket.</summary>
/// <remarks>
/// TLS is handled here because the HTTP handler takes the server name only from the URI, never changes its certificate, and trusts the
/// platform's root certificates.
/// </remarks>
internal sealed class TlsDialer(EndPoint endPoint, string address, string serverName, RpcTrust trust, RpcClientOptions options)
{
    public static readonly TimeSpan UnreachableTimeout = TimeSpan.FromSeconds(5);

    private volatile ClientSslStream? _lastStream;
    private long _trustedUntil = DateTimeOffset.MaxValue.UtcTicks;

    /// <summary>Gets the error if the last connection closed before the server sent any data; otherwise, null.</summary>
    public SwarmException? Rejection => _lastStream?.Rejection;

    /// <summary>
    /// Gets the earliest expiration time of the server certificates seen so far, or the maximum value if validation is disabled.
    /// </summary>
    public DateTimeOffset TrustedUntil => new(Volatile.Read(ref _trustedUntil), TimeSpan.Zero);

    private bool IsManager => serverName is SwarmRoleNames.Manager or SwarmRoleNames.CertificateAuthority;

    private string Hint =>
        IsManager ? "Check the address and that the manager is running." : "Check that the node is running and listens on this address.";

    public async ValueTask<Stream> DialAsync(CancellationToken cancellationToken)
    {
        using var timeout = new CancellationTokenSource(options.ConnectTimeout, options.Time);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(timeout.Token, cancellationToken);
        try
        {
            return await SecureAsync(await ConnectAsync(either.Token), preferred: null, either.Token);
        }
        catch (OperationCanceledException e) when (timeout.IsCancellationRequested && !cancellationToken.IsCancellationRequested)
        {
            throw CreateTimeoutError(e);
        }
        catch (SwarmException e)
        {
            throw NotConnectedException.Mark(e);
        }
    }

    public SwarmException CreateTimeoutError(Exception? cause) =>
        new(
            SwarmErrorCode.Unavailable,
            $"no response from {address} within {options.ConnectTimeout.TotalSeconds:0.#} s. " + Hint,
            new NotConnectedException(cause)
        );

    public SwarmException Explain(SocketException e)
    {
        bool local = endPoint is UnixDomainSocketEndPoint;
        string hint;
        if (!local)
        {
            hint = Hint;
        }
        else if (e.SocketErrorCode == SocketError.AccessDenied)
        {
            hint = "Only the user running the manager can open its socket.";
        }
        else
        {
            hint =
                "Check that a manager is running on this machine and that this is its control socket (swarmctl: --socket). "
                + "Workers have no control socket.";
        }

        // For a path that does not exist, .NET reports "Cannot assign requested address".
        string reason;
        if (local && e.SocketErrorCode == SocketError.AddressNotAvailable)
        {
            reason = "the socket does not exist";
        }
        else if (e.SocketErrorCode is SocketError.HostNotFound or SocketError.NoData or SocketError.TryAgain)
        {
            reason = "the host name could not be resolved";
        }
        else
        {
            reason = e.Message;
        }

        return new SwarmException(SwarmErrorCode.Unavailable, $"cannot connect to {address}: {reason}. {hint}", e);
    }

    private async Task<NetworkStream> ConnectAsync(CancellationToken cancellationToken)
    {
        bool local = endPoint is UnixDomainSocketEndPoint;
        var socket = local
            ? new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified)
            : new Socket(SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        try
        {
            await socket.ConnectAsync(endPoint, cancellationToken);
            return local ? new NetworkStream(socket, ownsSocket: true) : new MonitoredTcpStream(socket, UnreachableTimeout);
        }
        catch (SocketException e)
        {
            socket.Dispose();
            throw Explain(e);
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }

    /// <summary>Performs the TLS handshake.</summary>
    /// <param name="plain">The underlying connection. The returned stream takes ownership of it.</param>
    /// <param name="preferred">A protocol that the server can select instead of HTTP/2.</param>
    /// <param name="cancellationToken">Cancels the handshake.</param>
    public async Task<SslStream> SecureAsync(Stream plain, SslApplicationProtocol? preferred, CancellationToken cancellationToken)
    {
        string? problem = null;
        SslStreamCertificateContext? own = trust.Current is { } credentials ? TlsMaterial.Of(credentials).Context : null;
        var tls = new ClientSslStream(plain, address, own is null ? null : trust.Side);
        try
        {
            await tls.AuthenticateAsClientAsync(
                new SslClientAuthenticationOptions
                {
                    TargetHost = serverName,
                    ApplicationProtocols = preferred is { } first ? [first, SslApplicationProtocol.Http2] : [SslApplicationProtocol.Http2],
                    EnabledSslProtocols = TlsKeys.Protocols,
                    CertificateChainPolicy = TlsMaterial.OfflineChainPolicy(),
                    ClientCertificateContext = own,

                    // All managers share one server name, and a resumed session would reuse an earlier connection's certificates.
                    AllowTlsResume = false,
                    RemoteCertificateValidationCallback = (_, certificate, chain, _) =>
                    {
                        problem = ValidateServer(certificate, chain);
                        return problem is null;
                    },
                },
                cancellationToken
            );
        }
        catch (Exception e) when (e is AuthenticationException or IOException)
        {
            await tls.DisposeAsync();
            if (problem is not null)
            {
                throw new SwarmException(SwarmErrorCode.Unauthenticated, $"cannot trust the server at {address}: {problem}", e);
            }

            if (e is AuthenticationException)
            {
                throw new SwarmException(
                    SwarmErrorCode.Unauthenticated,
                    $"cannot establish a secure connection to {address}: {(e.InnerException?.Message ?? e.Message).TrimEnd('.')}. "
                        + $"The server does not trust this {trust.Side} or does not use TLS. Check that this is not a web server's port.",
                    e
                );
            }

            throw new SwarmException(
                SwarmErrorCode.Unavailable,
                $"{address} closed the connection during the handshake: {e.Message.TrimEnd('.')}. {(IsManager ? "Check that it is a manager's address, not a worker's." : Hint)}",
                e
            );
        }
        catch
        {
            await tls.DisposeAsync();
            throw;
        }

        // SwarmKit nodes skip ALPN after a certificate renewal, but still use HTTP/2.
        if (
            tls.NegotiatedApplicationProtocol is { Protocol.Length: > 0 } named
            && named != SslApplicationProtocol.Http2
            && named != preferred
        )
        {
            await tls.DisposeAsync();
            throw new SwarmException(
                SwarmErrorCode.Unavailable,
                $"{address} does not use HTTP/2, so it is not a manager. Check the address."
            );
        }

        if (trust.IsVerified && tls.RemoteCertificate is X509Certificate2 certificate)
        {
            Volatile.Write(ref _trustedUntil, Math.Min(TrustedUntil.UtcTicks, certificate.NotAfter.ToUniversalTime().Ticks));
        }

        _lastStream = tls;
        return tls;
    }

    private string? ValidateServer(X509Certificate? certificate, X509Chain? chain)
    {
        if (!trust.IsVerified)
        {
            return null;
        }

        IReadOnlyList<X509Certificate2> sent = TlsMaterial.GetSent(chain);
        if (trust.Pending is { } pending && certificate is X509Certificate2 leaf)
        {
            // The TLS library disposes its certificates after the handshake.
            byte[][] encoded = [leaf.RawData, .. sent.Select(static c => c.RawData)];
            if (pending.TryPostpone(later => IsTrusted(encoded, later)))
            {
                return null;
            }
        }

        return trust.RootPem is { } root ? FindProblem(certificate, sent, root) : $"this {trust.Side} has no root certificate yet";
    }

    private bool IsTrusted(byte[][] encoded, ByteString root)
    {
        X509Certificate2[] certificates = [.. encoded.Select(X509CertificateLoader.LoadCertificate)];
        return FindProblem(certificates[0], certificates[1..], root) is null;
    }

    private string? FindProblem(X509Certificate? certificate, IReadOnlyList<X509Certificate2> sent, ByteString root)
    {
        string? problem = TlsMaterial.Validate(
            certificate,
            sent,
            TlsMaterial.OpenRoots(root),
            CertificatePurpose.Server,
            options.Time.GetUtcNow()
        );
        if (problem is null && !CertificatePathValidator.HasName((X509Certificate2)certificate!, serverName))
        {
            return $"its certificate is not valid for {serverName}. It is a different node, or not a manager of this cluster.";
        }

        return problem;
    }
}

/// <summary>
/// A client TLS stream that detects rejection by the server. In TLS 1.3, the client completes its handshake before the server validates the
/// client certificate, so the only sign of rejection is that the connection closes before any data arrives.
/// </summary>
/// <param name="plain">The underlying connection, which this stream owns.</param>
/// <param name="address">The server address, for error messages.</param>
/// <param name="side">What error messages call this side ("node" or "client"), or null if it sent no certificate.</param>
internal sealed class ClientSslStream(Stream plain, string address, string? side) : SslStream(plain, leaveInnerStreamOpen: false)
{
    private volatile bool _hasReceivedData;
    private volatile SwarmException? _rejection;

    /// <summary>Gets the error if the connection closed before the server sent any data; otherwise, null.</summary>
    public SwarmException? Rejection => _rejection;

    public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default) =>
        _hasReceivedData ? base.ReadAsync(buffer, cancellationToken) : ReadFirstAsync(buffer, cancellationToken);

    public override ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default) =>
        _hasReceivedData ? base.WriteAsync(buffer, cancellationToken) : WriteFirstAsync(buffer, cancellationToken);

    private async ValueTask<int> ReadFirstAsync(Memory<byte> buffer, CancellationToken cancellationToken)
    {
        IOException? cause = null;
        try
        {
            int count = await base.ReadAsync(buffer, cancellationToken);
            if (count > 0 || buffer.IsEmpty)
            {
                _hasReceivedData = _hasReceivedData || count > 0;
                return count;
            }
        }
        catch (IOException e)
        {
            cause = e;
        }

        throw Rejected(cause);
    }

    // A write may be the first to report the rejection, and may find that the reader has already disposed the stream.
    private async ValueTask WriteFirstAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken)
    {
        try
        {
            await base.WriteAsync(buffer, cancellationToken);
        }
        catch (Exception e) when (!_hasReceivedData && (e is IOException or ObjectDisposedException))
        {
            throw Rejected(e);
        }
    }

    private SwarmException Rejected(Exception? cause) =>
        _rejection ??= side is not null
            ? new SwarmException(
                SwarmErrorCode.Unauthenticated,
                $"the manager at {address} rejected this {side}'s certificate. The certificate may have expired or belong to another cluster.",
                cause
            )
            : new SwarmException(SwarmErrorCode.Unavailable, $"{address} closed the connection without a response", cause);
}
