// SPDX-License-Identifier: Apache-2.0
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Cryptography.X509Certificates;
using Swarm.Unix;

namespace Swarm.Raft;

/// <summary>Secures connections between members with mutual TLS. Both certificates must be issued by the same CA.</summary>
internal static class PeerTls
{
    internal static async Task<Stream> ConnectAsync(
        Stream inner,
        X509Certificate2 certificate,
        X509Certificate2 authority,
        CancellationToken stop
    )
    {
        var stream = new SslStream(inner);
        await stream.AuthenticateAsClientAsync(CreateClientOptions(certificate, authority), stop);
        return stream;
    }

    internal static Stream Connect(Stream inner, X509Certificate2 certificate, X509Certificate2 authority)
    {
        var stream = new SslStream(inner);
        stream.AuthenticateAsClient(CreateClientOptions(certificate, authority));
        return stream;
    }

    internal static Stream Accept(Stream inner, X509Certificate2 certificate, X509Certificate2 authority)
    {
        var stream = new SslStream(inner);
        stream.AuthenticateAsServer(
            new SslServerAuthenticationOptions
            {
                ServerCertificateContext = SslStreamCertificateContext.Create(TlsKeys.Prepare(certificate), null, offline: true),
                AllowTlsResume = false,
                ClientCertificateRequired = true,
                CertificateChainPolicy = CreatePolicy(authority),
                RemoteCertificateValidationCallback = IsMember,
            }
        );
        return stream;
    }

    private static SslClientAuthenticationOptions CreateClientOptions(X509Certificate2 certificate, X509Certificate2 authority) =>
        new()
        {
            // The certificate only has to prove group membership, so the host name is not validated.
            TargetHost = "swarm-raft",
            ClientCertificateContext = SslStreamCertificateContext.Create(TlsKeys.Prepare(certificate), null, offline: true),
            AllowTlsResume = false,
            CertificateChainPolicy = CreatePolicy(authority),
            RemoteCertificateValidationCallback = IsMember,
        };

    private static X509ChainPolicy CreatePolicy(X509Certificate2 authority) =>
        new()
        {
            TrustMode = X509ChainTrustMode.CustomRootTrust,
            CustomTrustStore = { authority },
            RevocationMode = X509RevocationMode.NoCheck,
            DisableCertificateDownloads = true,
        };

    private static bool IsMember(object sender, X509Certificate? certificate, X509Chain? chain, SslPolicyErrors errors) =>
        certificate is not null && (errors & ~SslPolicyErrors.RemoteCertificateNameMismatch) == SslPolicyErrors.None;
}
