// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Swarm.Gateway.Tests.Support;

namespace Swarm.Gateway.Tests.Serving;

/// <summary>Tests a chain shaped like Let's Encrypt's, whose new root is also signed by an older one.</summary>
public sealed class CrossSignedChainTests
{
    private const string Host = "shop.example";

    // Long, because the user's trust store has the new root while the test runs.
    [Fact]
    [Level(TestLevel.Long)]
    public async Task Handshake_GatewayTrustsTheNewRoot_ClientWithOnlyTheOldOneAccepts()
    {
        using var older = new TestCertificateAuthority("old root");
        using var newer = new TestCertificateAuthority("new root");
        using ECDsa key = newer.Certificate.GetECDsaPrivateKey()!;
        var request = new CertificateRequest(newer.Certificate.SubjectName, key, HashAlgorithmName.SHA256);
        request.CertificateExtensions.Add(new X509BasicConstraintsExtension(true, false, 0, true));
        using X509Certificate2 crossSigned = request.Create(
            older.Certificate,
            older.Certificate.NotBefore,
            older.Certificate.NotAfter,
            [1]
        );
        using X509Certificate2 leaf = newer.Issue(Host);
        using ECDsa leafKey = leaf.GetECDsaPrivateKey()!;
        using X509Certificate2 root = X509CertificateLoader.LoadCertificate(newer.Certificate.RawData);
        using var store = new X509Store(StoreName.Root, StoreLocation.CurrentUser, OpenFlags.ReadWrite);
        store.Add(root);
        try
        {
            await using var gateway = new HttpsGateway();
            gateway.SendPem(
                Host,
                $"{leaf.ExportCertificatePem()}\n{crossSigned.ExportCertificatePem()}\n{leafKey.ExportPkcs8PrivateKeyPem()}"
            );
            await gateway.StartAsync();
            using var socket = new TcpClient();
            await socket.ConnectAsync(IPAddress.Loopback, gateway.HttpsPort);
            await using var tls = new SslStream(socket.GetStream());
            var policy = new X509ChainPolicy
            {
                TrustMode = X509ChainTrustMode.CustomRootTrust,
                RevocationMode = X509RevocationMode.NoCheck,
            };
            policy.CustomTrustStore.Add(older.Certificate);
            List<string> sent = [];

            await tls.AuthenticateAsClientAsync(
                new SslClientAuthenticationOptions
                {
                    TargetHost = Host,
                    CertificateChainPolicy = policy,
                    RemoteCertificateValidationCallback = (_, _, chain, errors) =>
                    {
                        sent.AddRange(chain!.ChainPolicy.ExtraStore.Select(static c => c.Thumbprint));
                        return errors == SslPolicyErrors.None;
                    },
                }
            );

            Assert.Contains(crossSigned.Thumbprint, sent);
        }
        finally
        {
            store.Remove(root);
        }
    }
}
