// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using Google.Protobuf;
using Grpc.Core;
using Microsoft.Extensions.Logging;
using Swarm.Api.Ext;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Unix;

namespace Swarm.Gateway.Serving;

/// <summary>The certificate state of a host name served by the gateway.</summary>
/// <param name="Source">Where the certificate comes from.</param>
/// <param name="Pem">The certificate and its key, as received.</param>
/// <param name="Certificate">The TLS certificate, or null if there is none.</param>
internal sealed record ServedHost(HostStatus.Types.Source Source, ByteString Pem, SslStreamCertificateContext? Certificate)
{
    /// <summary>Gets whether the leader is going to order the first certificate.</summary>
    public bool AwaitsCertificate { get; init; }
}

/// <summary>
/// Watches the cluster's certificates. Their validity is never checked against this node's clock. This class is thread-safe.
/// </summary>
internal sealed class GatewayCertificates(CallInvoker managers, TimeProvider time, ILogger logger)
{
    private readonly TaskCompletionSource _loaded = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly Lock _lock = new();
    private volatile Dictionary<string, ServedHost> _hosts = [];
    private volatile string _thumbprint = "";
    private volatile byte[]? _saved;
    private volatile bool _isDenied;

    /// <summary>Gets a task that completes once the initial certificates have loaded.</summary>
    public Task Loaded => _loaded.Task;

    /// <summary>Gets the thumbprint of the cluster's ACME account, or an empty string if there is none.</summary>
    public string Thumbprint => _thumbprint;

    /// <summary>Gets the serialized hosts, including private keys, for <see cref="Restore"/>, or null if they haven't loaded yet.</summary>
    public byte[]? Saved => _saved;

    /// <summary>Gets whether the leader has denied this node access to the keys.</summary>
    public bool IsDenied => _isDenied;

    /// <summary>Restores the certificates saved by the previous process, unless the leader has already responded.</summary>
    public void Restore(byte[] saved)
    {
        lock (_lock)
        {
            if (_saved is null && !_isDenied)
            {
                Apply(HostChanges.Parser.ParseFrom(saved), []);
            }
        }
    }

    /// <summary>Finds a host by name, falling back to the most specific wildcard, as routing does.</summary>
    /// <param name="host">The host name, which .NET has already decoded from Punycode.</param>
    public ServedHost? Find(string host)
    {
        host = host.TrimEnd('.');
        try
        {
            host = Ascii.IsValid(host) ? host : new IdnMapping().GetAscii(host);
        }
        catch (ArgumentException)
        {
            return null;
        }

        Dictionary<string, ServedHost> hosts = _hosts;
        int dot = host.IndexOf('.', StringComparison.Ordinal);
        if (hosts.TryGetValue(host, out ServedHost? found))
        {
            // A certificate wildcard matches exactly one DNS label.
            if (found is not null && found.Certificate is null && found.Source != HostStatus.Types.Source.None && dot >= 0)
            {
                return found with { Certificate = hosts.GetValueOrDefault("*" + host[dot..])?.Certificate };
            }

            return found;
        }

        // Use the wildcard certificate for deeper subdomains too. Clients may reject it, but they won't reach the service unencrypted.
        for (; dot >= 0 && found is null; dot = host.IndexOf('.', dot + 1))
        {
            found = hosts.GetValueOrDefault("*" + host[dot..]);
        }

        return found;
    }

    /// <summary>Watches for certificate changes until <paramref name="stop"/> is canceled.</summary>
    public async Task RunAsync(CancellationToken stop)
    {
        var delay = new ExponentialBackoff(time, TimeSpan.FromMilliseconds(100), TimeSpan.FromSeconds(5));
        string reported = "";
        while (!stop.IsCancellationRequested)
        {
            bool hasResponded = false;
            try
            {
                using AsyncServerStreamingCall<HostChanges> call = new Gateways.GatewaysClient(managers).Follow(
                    new(),
                    cancellationToken: stop
                );
                var next = new Dictionary<string, ServedHost>(StringComparer.OrdinalIgnoreCase);
                await foreach (HostChanges changes in call.ResponseStream.ReadAllAsync(stop))
                {
                    hasResponded = true;
                    reported = "";
                    _isDenied = false;
                    lock (_lock)
                    {
                        Apply(changes, next);
                    }
                }
            }
            catch (Exception e)
            {
                string reason = e is RpcException rpc ? rpc.Status.Detail : e.Message;
                _isDenied |= e is RpcException { StatusCode: StatusCode.PermissionDenied };
                if (e is RpcException { StatusCode: StatusCode.Unimplemented })
                {
                    reason = "a manager does not support HTTPS. Upgrade all managers";
                    _loaded.TrySetResult();
                }

                // Every leader change breaks the stream, so log only if the next call also fails. Don't log the local rejection from a node
                // that hasn't joined a cluster yet.
                bool isIdle = e is SwarmException { Code: SwarmErrorCode.Unavailable };
                if (!hasResponded && !isIdle && reason != reported && !stop.IsCancellationRequested)
                {
                    GatewayLog.CertificatesNotUpdated(logger, reported = reason);
                }
            }

            await Task.Delay(delay.Next(), time, stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private void Apply(HostChanges changes, Dictionary<string, ServedHost> next)
    {
        foreach (string host in changes.Removed)
        {
            next.Remove(host);
        }

        foreach (GatewayHost host in changes.Changed)
        {
            ServedHost? known = _hosts.GetValueOrDefault(host.Host);
            if (host.Pem.IsEmpty)
            {
                next[host.Host] = new ServedHost(host.Source, host.Pem, null) { AwaitsCertificate = host.AwaitsCertificate };
                continue;
            }

            SslStreamCertificateContext? certificate = host.Pem == known?.Pem ? known.Certificate : Load(host);
            next[host.Host] =
                certificate is null && known?.Certificate is not null
                    ? known with
                    {
                        Source = host.Source,
                    }
                    : new ServedHost(host.Source, host.Pem, certificate);
        }

        if (changes.IsComplete)
        {
            _hosts = new Dictionary<string, ServedHost>(next, StringComparer.OrdinalIgnoreCase);
            _thumbprint = changes.AccountThumbprint;
            var all = new HostChanges { IsComplete = true, AccountThumbprint = _thumbprint };
            all.Changed.Add(
                next.Select(static h => new GatewayHost
                {
                    Host = h.Key,
                    Source = h.Value.Source,
                    Pem = h.Value.Pem,
                    AwaitsCertificate = h.Value.AwaitsCertificate,
                })
            );
            _saved = all.ToByteArray();
            _loaded.TrySetResult();
        }
    }

    // The previous certificate is left to the garbage collector because open connections may still use it.
    private SslStreamCertificateContext? Load(GatewayHost host)
    {
        try
        {
            string pem = host.Pem.ToStringUtf8();
            X509Certificate2 certificate = TlsKeys.LoadPem(pem, pem);
            var chain = new X509Certificate2Collection();
            chain.ImportFromPem(pem);

            // Otherwise, .NET ends the chain at a root that this machine trusts, and drops the cross-signed one that older clients need.
            SslCertificateTrust trust = SslCertificateTrust.CreateForX509Collection([chain[^1]]);
            return SslStreamCertificateContext.Create(TlsKeys.Adopt(certificate), chain, offline: true, trust);
        }
        catch (Exception e) when (e is CryptographicException or ArgumentException or NotSupportedException)
        {
            GatewayLog.CertificateNotUsable(logger, host.Host, e.Message);
            return null;
        }
    }
}
