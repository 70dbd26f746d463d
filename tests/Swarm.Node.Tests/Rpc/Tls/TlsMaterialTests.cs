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
    private readonly ClusterCa _ca = ClusterCa.Create(CertificateIssuer.Default, DateTimeOffset.UtcNow);

    [Fact]
    public async Task Context_OfBothSides_ConnectsWithMutualTls()
    {
        (X509Certificate2Collection atServer, X509Certificate2Collection atClient) = await ConnectAsync(
            TlsMaterial.Of(Issue("manager1", NodeRole.Manager)),
            TlsMaterial.Of(Issue("worker1", NodeRole.Worker))
        );
        Assert.Equal("worker1", CertificateSubject.Read(atServer[0]).CommonName);
        Assert.Equal("manager1", CertificateSubject.Read(atClient[0]).CommonName);
    }

    /// <summary>
    /// After a root rotation, nodes send the new root cross-signed by the old one. .NET treats that certificate as a root and has no public
    /// way to send it, so <see cref="TlsMaterial"/> sets a private field. If this test fails on a new .NET version, that field has changed.
    /// </summary>
    [Fact]
    public async Task Context_CrossCertificateThatLooksLikeARoot_IsSent()
    {
        NodeCredentials plain = Issue("worker1", NodeRole.Worker);
        using X509Certificate2 cross = CrossSign();
        var credentials = NodeCredentials.Create(
            CertificateIssuer.Default,
            new CertificateKeyPair(
                ByteString.CopyFromUtf8(plain.Pair.CertificatePem.ToStringUtf8() + cross.ExportCertificatePem() + "\n"),
                plain.Pair.KeyPem
            ),
            _ca.CertificatePem
        );
        var material = TlsMaterial.Of(credentials);
        Assert.Equal([cross], material.Context.IntermediateCertificates);

        (X509Certificate2Collection atServer, _) = await ConnectAsync(TlsMaterial.Of(Issue("manager1", NodeRole.Manager)), material);

        // Other platforms may omit it. The next test shows that nodes don't need it.
        Assert.True(atServer.Contains(cross) || !OperatingSystem.IsLinux());
    }

    /// <summary>Windows and macOS can omit cross certificates, because they build the chain themselves.</summary>
    [Theory]
    [InlineData(CertificatePurpose.Server)]
    [InlineData(CertificatePurpose.Client)]
    public void Validate_PeerSendsNoChainAfterTwoRotations_IsTrustedWithEachFormerRootOnly(CertificatePurpose purpose)
    {
        CertificateIssuer issuer = CertificateIssuer.Default;
        DateTimeOffset now = DateTimeOffset.UtcNow;
        CertificateKeyPair[] roots = [issuer.CreateRoot(now), issuer.CreateRoot(now), issuer.CreateRoot(now)];
        ByteString crosses = ByteString.CopyFrom([
            .. issuer.CrossSign(roots[1], roots[2].CertificatePem),
            .. issuer.CrossSign(roots[0], roots[1].CertificatePem),
        ]);
        NodeCredentials node = new ClusterCa(issuer, roots[2], roots[1].CertificatePem, crosses).IssueCredentials(
            "n",
            NodeRole.Manager,
            "c",
            TimeSpan.FromDays(1),
            now
        );
        using X509Certificate2 leaf = PemCertificates.Read(node.Pair.CertificatePem)[0];
        string? Validate(ByteString root) => TlsMaterial.Validate(leaf, sent: [], TlsMaterial.OpenRoots(root), purpose, now);

        Assert.All(roots, root => Assert.Null(Validate(root.CertificatePem)));
        MessageAssert.Mentions(Validate(_ca.CertificatePem), "trusted root");
    }

    [Theory]
    [InlineData("data:application/pkix-cert;base64,*", "the certificate is corrupt")]
    [InlineData("data:application/pkix-cert;base64,AAAA", "the certificate is corrupt")]
    [InlineData("http://ca.example.com/root.cer", "the certificate is not signed by a trusted root")]
    [InlineData("ROOT", "the certificate is not signed by a trusted root")]
    public void Validate_UnknownPeerNamesAnIssuer_IsRejected(string address, string expected)
    {
        using X509Certificate2 root = PemCertificates.Read(_ca.CertificatePem)[0];
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest(root.SubjectName, key, HashAlgorithmName.SHA256);
        string embedded = address.Replace(
            "ROOT",
            "data:application/pkix-cert;base64," + Convert.ToBase64String(root.RawData),
            StringComparison.Ordinal
        );
        request.CertificateExtensions.Add(new X509AuthorityInformationAccessExtension(null, [embedded]));
        DateTimeOffset now = DateTimeOffset.UtcNow;
        using X509Certificate2 stranger = request.CreateSelfSigned(now.AddHours(-1), now.AddHours(1));

        Assert.StartsWith(expected, TlsMaterial.Validate(stranger, [], [root], CertificatePurpose.Client, now), StringComparison.Ordinal);
    }

    private NodeCredentials Issue(string id, NodeRole role) =>
        _ca.IssueCredentials(id, role, "cluster1", TimeSpan.FromDays(1), DateTimeOffset.UtcNow);

    /// <summary>
    /// Cross-signs the root with another key. Like Go, it keeps the subject and extensions, so the certificate names itself as its issuer.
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

    /// <summary>Connects a client to a server.</summary>
    /// <returns>The certificates that each side received, starting with the peer's own.</returns>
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
