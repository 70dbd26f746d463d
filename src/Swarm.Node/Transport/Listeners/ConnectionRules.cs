// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Net.Security;
using System.Security.Cryptography.X509Certificates;
using Google.Protobuf;
using Microsoft.Extensions.Logging;
using Swarm.Hosting.Internal;
using Swarm.Rpc;
using Swarm.Rpc.Internal;
using Swarm.Unix;

namespace Swarm.Hosting;

/// <summary>Validates certificates on a server's HTTP/2 and link connections. Thread-safe.</summary>
internal sealed class ConnectionRules : IDisposable
{
    // Stay below the maximum delay that timers support.
    private static readonly TimeSpan MaxConnectionAge = TimeSpan.FromDays(30);
    private static readonly TimeSpan RenewalTime = TimeSpan.FromMinutes(1);

    private readonly RpcServerOptions _options;
    private readonly NodeCredentialsSource _credentials;
    private readonly ILogger _logger;
    private volatile CancellationTokenSource _rootReplaced = new();
    private ByteString? _root;

    public ConnectionRules(RpcServerOptions options, NodeCredentialsSource credentials, ILogger logger)
    {
        _options = options;
        _credentials = credentials;
        _logger = logger;
        credentials.Replaced += OnReplaced;
        OnReplaced(this, EventArgs.Empty);
    }

    public SslServerAuthenticationOptions CreateTlsOptions(bool askClient)
    {
        TlsMaterial own = TlsMaterial.Of(_credentials.Current!);
        return new SslServerAuthenticationOptions
        {
            ServerCertificateContext = own.Context,
            EnabledSslProtocols = TlsKeys.Protocols,
            ApplicationProtocols = [SslApplicationProtocol.Http2],

            // A certificate is optional, because a joining node has none yet. TLS session resumption is disabled because it would skip
            // the validation.
            ClientCertificateRequired = askClient,
            AllowTlsResume = false,
            CertificateChainPolicy = TlsMaterial.OfflineChainPolicy(),
            RemoteCertificateValidationCallback = askClient ? (_, certificate, chain, _) => IsTrusted(certificate, chain) : null,
        };
    }

    /// <summary>Parses a client certificate, which is the most expensive part of handling a call.</summary>
    public PeerIdentity Identify(X509Certificate2? certificate, EndPoint? peer)
    {
        string address = peer is IPEndPoint ip
            ? new IPEndPoint(ip.Address.IsIPv4MappedToIPv6 ? ip.Address.MapToIPv4() : ip.Address, ip.Port).ToString()
            : "";
        return certificate is null
            ? new PeerIdentity(null, DateTimeOffset.MaxValue, address)
            : new PeerIdentity(CertificateSubject.Read(certificate), certificate.NotAfter.ToUniversalTime(), address)
            {
                CertificateDigest = PemCertificates.GetDigest(ToPem(certificate)),
                NotBefore = certificate.NotBefore.ToUniversalTime(),
                IsLatestCertificate = certificate.NotAfter.ToUniversalTime() < _options.Time.GetUtcNow() && IsLastCertificate(certificate),
            };
    }

    /// <summary>Registers a callback for when a connection must stop accepting calls. Dispose the result to unregister it.</summary>
    /// <remarks>
    /// Calls are authorized with the certificate presented during the handshake. SwarmKit managers keep connections open indefinitely, so
    /// their calls would fail once it expires. The server therefore closes each connection gracefully halfway through the certificate's
    /// remaining lifetime: in-flight calls continue, and new calls reconnect. This repeats if the client has not renewed yet. Connections
    /// are also closed when the root certificate changes.
    /// </remarks>
    public IDisposable WatchCertificate(PeerIdentity peer, Action close)
    {
        // Give a node with an expired certificate time to renew it.
        TimeSpan half = peer.IsLatestCertificate ? RenewalTime : (peer.NotAfter - _options.Time.GetUtcNow()) / 2;
        TimeSpan delay = TimeSpan.FromTicks(Math.Clamp(half.Ticks, 0, MaxConnectionAge.Ticks));
        return new Watch(
            _options.Time.CreateTimer(_ => close(), null, delay, Timeout.InfiniteTimeSpan),
            _rootReplaced.Token.Register(close)
        );
    }

    public void Dispose() => _credentials.Replaced -= OnReplaced;

    private static ByteString ToPem(X509Certificate2 certificate) => ByteString.CopyFromUtf8(certificate.ExportCertificatePem());

    private bool IsTrusted(X509Certificate? certificate, X509Chain? chain)
    {
        if (certificate is null)
        {
            return true;
        }

        // A client can stall its handshake, so use the current roots rather than those from when it connected.
        string? problem = TlsMaterial.Validate(
            certificate,
            TlsMaterial.GetSent(chain),
            TlsMaterial.Of(_credentials.Current!).Roots,
            CertificatePurpose.Client,
            _options.Time.GetUtcNow()
        );
        if (problem is not null && IsLastCertificate(certificate))
        {
            return true;
        }

        if (problem is not null)
        {
            RpcServerMeter.CertificateRejected();
            RpcServerLog.CertificateRejected(_logger, certificate.Subject, problem);
        }

        return problem is null;
    }

    // A node that was offline for a long time may have an expired certificate or have missed a root rotation, and clients never renew after
    // a rotation. Both must present the exact certificate that the cluster issued to them, so holding an old root key is not enough.
    private bool IsLastCertificate(X509Certificate certificate) =>
        certificate is X509Certificate2 sent && _options.IsLatestCertificate(CertificateSubject.Read(sent).CommonName, ToPem(sent));

    private void OnReplaced(object? sender, EventArgs e)
    {
        if (_credentials.Current is { } now && now.RootPem != _root)
        {
            _root = now.RootPem;
            CancellationTokenSource before = _rootReplaced;
            _rootReplaced = new CancellationTokenSource();
            before.Cancel();
        }
    }

    private sealed record Watch(ITimer Timer, CancellationTokenRegistration RootReplaced) : IDisposable
    {
        public void Dispose()
        {
            Timer.Dispose();
            RootReplaced.Unregister();
        }
    }
}
