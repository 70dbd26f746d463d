// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Google.Protobuf;
using Swarm.Api;
using Swarm.Rpc.Internal;

#pragma warning disable CA5359 // These tests check which certificates arrive, not whether they are trusted.

namespace Swarm.Rpc.Tests.Tls;

public sealed class TlsMaterialTests
{
    private readonly ClusterCa _ca = ClusterCa.Create(OperatingSystemCertificateIssuer.Instance, DateTimeOffset.UtcNow);

    /// <summary>Windows needs keys from PKCS#12. Other systems can use them too, so this test runs on all systems.</summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Context_OfBothSides_ConnectsWithMutualTls(bool usePkcs12)
    {
        if (OperatingSystem.IsWindows() && !usePkcs12)
        {
            return;
        }

        (X509Certificate2Collection atServer, X509Certificate2Collection atClient) = await ConnectAsync(
            new TlsMaterial(Issue("manager1", NodeRole.Manager), usePkcs12),
            new TlsMaterial(Issue("worker1", NodeRole.Worker), usePkcs12)
        );
        Assert.Equal("worker1", CertificateSubject.Read(atServer[0]).CommonName);
        Assert.Equal("manager1", CertificateSubject.Read(atClient[0]).CommonName);
    }

    /// <summary>
    /// After a rotation of the root, nodes send a certificate of the new root that the old root has signed. .NET treats it as a root and has
    /// no public way to send it, so <see cref="TlsMaterial"/> sets a private field. If this test fails with a new version of .NET, that
    /// field has changed.
    /// </summary>
    [Fact]
    public async Task Context_CrossCertificateThatLooksLikeARoot_IsSent()
    {
        NodeCredentials plain = Issue("worker1", NodeRole.Worker);
        using X509Certificate2 cross = CrossSign();
        var credentials = NodeCredentials.Create(
            OperatingSystemCertificateIssuer.Instance,
            new CertificateKeyPair(
                ByteString.CopyFromUtf8(plain.Pair.CertificatePem.ToStringUtf8() + cross.ExportCertificatePem() + "\n"),
                plain.Pair.KeyPem
            ),
            _ca.CertificatePem
        );
        var material = new TlsMaterial(credentials, OperatingSystem.IsWindows());
        Assert.Equal([cross], material.Context.IntermediateCertificates);

        (X509Certificate2Collection atServer, _) = await ConnectAsync(
            new TlsMaterial(Issue("manager1", NodeRole.Manager), OperatingSystem.IsWindows()),
            material
        );
        Assert.Contains(cross, atServer);
    }

    private NodeCredentials Issue(string id, NodeRole role) =>
        _ca.IssueCredentials(id, role, "cluster1", TimeSpan.FromDays(1), DateTimeOffset.UtcNow);

    /// <summary>
    /// Signs the root with another key. Like Go, it keeps the subject and the extensions. So the certificate names itself as its issuer.
    /// </summary>
    private X509Certificate2 CrossSign()
    {
        using X509Certificate2 root = PemCertificates.Read(_ca.CertificatePem)[0];
        using ECDsa old = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest(root.SubjectName, root.PublicKey, HashAlgorithmName.SHA256);
        request.CertificateExtensions.Add(new X509BasicConstraintsExtension(true, false, 0, true));
        return request.Create(
            root.SubjectName,
            X509SignatureGenerator.CreateForECDsa(old),
            DateTimeOffset.UtcNow.AddHours(-1),
            DateTimeOffset.UtcNow.AddDays(1),
            [7]
        );
    }

    /// <summary>Connects two sides.</summary>
    /// <returns>The certificates that each side has received. The first is the certificate of the peer.</returns>
    private static async Task<(X509Certificate2Collection AtServer, X509Certificate2Collection AtClient)> ConnectAsync(
        TlsMaterial server,
        TlsMaterial client
    )
    {
        CancellationToken cancellationToken = TestContext.Current.CancellationToken;
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        using var tcp = new TcpClient();
        await tcp.ConnectAsync((IPEndPoint)listener.LocalEndpoint, cancellationToken);
        using TcpClient accepted = await listener.AcceptTcpClientAsync(cancellationToken);
        await using var serverSide = new SslStream(accepted.GetStream());
        await using var clientSide = new SslStream(tcp.GetStream());
        X509Certificate2Collection atServer = [];
        X509Certificate2Collection atClient = [];
        await Task.WhenAll(
            serverSide.AuthenticateAsServerAsync(
                new SslServerAuthenticationOptions
                {
                    ServerCertificateContext = server.Context,
                    ClientCertificateRequired = true,
                    RemoteCertificateValidationCallback = (_, certificate, chain, _) => Collect(atServer, certificate, chain),
                },
                cancellationToken
            ),
            clientSide.AuthenticateAsClientAsync(
                new SslClientAuthenticationOptions
                {
                    TargetHost = "manager1",
                    ClientCertificateContext = client.Context,
                    RemoteCertificateValidationCallback = (_, certificate, chain, _) => Collect(atClient, certificate, chain),
                },
                cancellationToken
            )
        );
        return (atServer, atClient);
    }

    private static bool Collect(X509Certificate2Collection received, X509Certificate? certificate, X509Chain? chain)
    {
        foreach (X509Certificate2 one in new[] { (X509Certificate2)certificate! }.Concat(chain!.ChainPolicy.ExtraStore))
        {
            received.Add(X509CertificateLoader.LoadCertificate(one.RawData));
        }

        return true;
    }
}
