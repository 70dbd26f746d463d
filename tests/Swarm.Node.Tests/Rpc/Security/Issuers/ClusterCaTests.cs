// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics;
using System.Formats.Asn1;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Google.Protobuf;
using Swarm.Api;
using Swarm.Core;
using Swarm.Rpc.Internal;

namespace Swarm.Rpc.Tests;

public class ClusterCaTests
{
    private static readonly CertificateIssuer Issuer = CertificateIssuer.Default;
    private readonly ClusterCa _ca = ClusterCa.Create(Issuer, TestTime.Now);

    [Fact]
    public void Create_Root_HasTheFormOfSwarmKit()
    {
        using X509Certificate2 root = PemCertificates.Read(_ca.CertificatePem)[0];
        Assert.Equal("CN=swarm-ca", root.Subject);
        Assert.Equal("MBMxETAPBgNVBAMTCHN3YXJtLWNh", Convert.ToBase64String(root.SubjectName.RawData));
        Assert.Equal(TestTime.Now.AddYears(20).UtcDateTime, root.NotAfter.ToUniversalTime());
        Assert.Equal("1.2.840.10045.3.1.7", ECCurveOf(root));
        var usage = root.Extensions.OfType<X509KeyUsageExtension>().Single();
        Assert.True(usage.Critical && usage.KeyUsages == (X509KeyUsageFlags.KeyCertSign | X509KeyUsageFlags.CrlSign));
        var basic = root.Extensions.OfType<X509BasicConstraintsExtension>().Single();
        Assert.True(basic.Critical && basic.CertificateAuthority);
        Assert.Single(root.Extensions.OfType<X509SubjectKeyIdentifierExtension>());
        Assert.Equal("sha256:" + Convert.ToHexStringLower(SHA256.HashData(_ca.CertificatePem.Span)), _ca.Digest);
    }

    [Theory]
    [InlineData(NodeRole.Worker, "swarm-worker", new[] { "swarm-worker", "node1" })]
    [InlineData(NodeRole.Manager, "swarm-manager", new[] { "swarm-manager", "node1", "swarm-ca" })]
    public void IssueCredentials_Node_HasTheFormOfSwarmKit(NodeRole role, string unit, string[] names)
    {
        NodeCredentials credentials = _ca.IssueCredentials("node1", role, "cluster1", SwarmDefaults.NodeCertificateExpiry, TestTime.Now);
        using X509Certificate2 certificate = PemCertificates.Read(credentials.Pair.CertificatePem)[0];

        Assert.Equal(
            ["2.5.4.10=cluster1", $"2.5.4.11={unit}", "2.5.4.3=node1"],
            certificate
                .SubjectName.EnumerateRelativeDistinguishedNames(reversed: false)
                .Select(p => $"{p.GetSingleElementType().Value}={p.GetSingleElementValue()}")
        );
        Assert.Equal(names, new X509SubjectAlternativeNameExtension(certificate.Extensions["2.5.29.17"]!.RawData).EnumerateDnsNames());
        var usage = certificate.Extensions.OfType<X509KeyUsageExtension>().Single();
        Assert.True(usage.Critical && usage.KeyUsages == (X509KeyUsageFlags.DigitalSignature | X509KeyUsageFlags.KeyEncipherment));
        Assert.Equal(
            ["1.3.6.1.5.5.7.3.1", "1.3.6.1.5.5.7.3.2"],
            certificate.Extensions.OfType<X509EnhancedKeyUsageExtension>().Single().EnhancedKeyUsages.Cast<Oid>().Select(o => o.Value)
        );
        var basic = certificate.Extensions.OfType<X509BasicConstraintsExtension>().Single();
        Assert.True(basic.Critical && !basic.CertificateAuthority);
        using X509Certificate2 root = PemCertificates.Read(_ca.CertificatePem)[0];
        Assert.Equal(
            root.Extensions.OfType<X509SubjectKeyIdentifierExtension>().Single().SubjectKeyIdentifierBytes.ToArray(),
            certificate.Extensions.OfType<X509AuthorityKeyIdentifierExtension>().Single().KeyIdentifier!.Value.ToArray()
        );
        Assert.Single(certificate.Extensions.OfType<X509SubjectKeyIdentifierExtension>());
        Assert.Equal(TestTime.Now - TimeSpan.FromHours(1), credentials.NotBefore);
        Assert.Equal(TestTime.Now + TimeSpan.FromDays(90), credentials.NotAfter);
        Assert.Equal(("node1", "cluster1", role), (credentials.NodeId, credentials.Organization, credentials.Role));
        Assert.Equal(root.SubjectName.RawData, credentials.TlsInfo.CertIssuerSubject.ToByteArray());
        Assert.Equal(root.PublicKey.ExportSubjectPublicKeyInfo(), credentials.TlsInfo.CertIssuerPublicKey.ToByteArray());
    }

    [Theory]
    [InlineData("node-1", "13066e6f64652d31")]
    [InlineData("n\u00f6de", "0c056ec3b66465")]
    [InlineData("a_b", "0c03615f62")]
    public void Encode_Name_IsAPrintableStringIfPossible(string name, string value)
    {
        X500DistinguishedName subject = new CertificateSubject("cluster1", "swarm-worker", name).Encode();

        // The value follows the common name OID, 2.5.4.3.
        Assert.EndsWith("0603550403" + value, Convert.ToHexStringLower(subject.RawData), StringComparison.Ordinal);
    }

    [Fact]
    public void IssueNodeCertificate_ShortValidity_IsRaisedToOneHour()
    {
        NodeCredentials credentials = _ca.IssueCredentials("n", NodeRole.Worker, "c", TimeSpan.FromSeconds(1), TestTime.Now);
        Assert.Equal(TestTime.Now + TimeSpan.FromHours(1), credentials.NotAfter);
    }

    [Fact]
    public void IssueNodeCertificate_BeyondTheRoot_EndsWithTheRoot()
    {
        NodeCredentials credentials = _ca.IssueCredentials(
            "n",
            NodeRole.Worker,
            "c",
            TimeSpan.FromDays(90),
            TestTime.Now.AddYears(20).AddDays(-1)
        );
        Assert.Equal(TestTime.Now.AddYears(20), credentials.NotAfter);
    }

    // Times from 2050 onward use a different encoding.
    [Theory]
    [InlineData(2030, false)]
    [InlineData(2049, true)]
    public void Issue_Certificate_HasTheBytesThatDotNetEncodes(int year, bool isRsa)
    {
        var from = new DateTimeOffset(year, 12, 31, 1, 2, 3, 456, TimeSpan.FromHours(2));
        using AsymmetricAlgorithm key = isRsa ? RSA.Create(2048) : ECDsa.Create(ECCurve.NamedCurves.nistP384);
        X509SignatureGenerator signer = key is RSA rsa
            ? X509SignatureGenerator.CreateForRSA(rsa, RSASignaturePadding.Pkcs1)
            : X509SignatureGenerator.CreateForECDsa((ECDsa)key);
        var name = new X500DistinguishedName("CN=root");
        using X509Certificate2 root = new CertificateRequest(name, signer.PublicKey, HashAlgorithmName.SHA256).Create(
            name,
            signer,
            from,
            from.AddYears(1),
            [1]
        );
        var pair = new CertificateKeyPair(
            ByteString.CopyFromUtf8(root.ExportCertificatePem()),
            ByteString.CopyFromUtf8(key.ExportPkcs8PrivateKeyPem())
        );
        var subject = new CertificateSubject("c", SwarmRoleNames.Worker, "n");
        ByteString request = Issuer.CreateRequest().CertificatePem;
        Issuer.CheckRequest(request);

        using X509Certificate2 issued = PemCertificates.Read(Issuer.Issue(pair, request, subject, from, from.AddDays(2)))[0];

        PublicKey requested = CertificateRequest.LoadSigningRequestPem(request.ToStringUtf8(), HashAlgorithmName.SHA256).PublicKey;
        var same = new CertificateRequest(subject.Encode(), requested, HashAlgorithmName.SHA256);
        issued.Extensions.ToList().ForEach(same.CertificateExtensions.Add);
        using X509Certificate2 expected = same.Create(name, signer, from, from.AddDays(2), issued.SerialNumberBytes.Span);
        static byte[] Signed(X509Certificate2 c) =>
            new AsnReader(c.RawData, AsnEncodingRules.DER).ReadSequence().ReadEncodedValue().ToArray();
        Assert.Equal(Signed(expected), Signed(issued));
        Assert.True(CertificateSignature.Verify(issued, root));
    }

    [Fact]
    public void Issue_KeyOfAnotherRoot_IsRejected()
    {
        var pair = new CertificateKeyPair(_ca.CertificatePem, Issuer.CreateRequest().KeyPem);
        var e = Assert.Throws<SwarmException>(() =>
            Issuer.Issue(
                pair,
                Issuer.CreateRequest().CertificatePem,
                new CertificateSubject("c", SwarmRoleNames.Worker, "n"),
                TestTime.Now,
                TestTime.Now
            )
        );
        Assert.Equal(SwarmErrorCode.FailedPrecondition, e.Code);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void OpenRoot_WrongKeyOrNoCertificate_DisposesTheKey(bool hasCertificate)
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);

        Assert.Throws<SwarmException>(() =>
            OperatingSystemCertificateIssuer.OpenRoot(hasCertificate ? _ca.CertificatePem : ByteString.Empty, key)
        );

        Assert.Throws<ObjectDisposedException>(key.ExportPkcs8PrivateKey);
    }

    [Fact]
    public void IssueNodeCertificate_RequestThatFailedItsCheck_IsRejected()
    {
        byte[] der = PemBytes(Issuer.CreateRequest().CertificatePem);
        der[^1] ^= 1;
        ByteString request = ToPem(der);
        Assert.Throws<SwarmException>(() => Issuer.CheckRequest(request));
        Assert.Throws<SwarmException>(() =>
            _ca.IssueNodeCertificate(request, "n", NodeRole.Worker, "c", TimeSpan.FromDays(1), TestTime.Now)
        );
    }

    [Fact]
    public void CheckRequest_SmallCurve_IsRejected()
    {
        using var weak = ECDsa.Create(ECCurve.CreateFromValue("1.3.132.0.33"));
        var request = new CertificateRequest("CN=x", weak, HashAlgorithmName.SHA256);
        var e = Assert.Throws<SwarmException>(() => Issuer.CheckRequest(ByteString.CopyFromUtf8(request.CreateSigningRequestPem())));
        Assert.Contains("at least 256 bits", e.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void IssueNodeCertificate_TwoCertificates_HaveDifferentSerialNumbers()
    {
        ByteString request = Issuer.CreateRequest().CertificatePem;
        string[] serials =
        [
            .. Enumerable
                .Range(0, 20)
                .Select(_ =>
                    PemCertificates
                        .Read(_ca.IssueNodeCertificate(request, "n", NodeRole.Worker, "c", TimeSpan.FromDays(1), TestTime.Now))[0]
                        .SerialNumber
                )
                .Distinct(),
        ];
        Assert.Equal(20, serials.Length);
    }

    [Theory]
    [InlineData("")]
    [InlineData("nonsense")]
    [InlineData("-----BEGIN CERTIFICATE REQUEST-----\nAAAA\n-----END CERTIFICATE REQUEST-----\n")]
    public void CheckRequest_Nonsense_IsRejected(string pem)
    {
        var e = Assert.Throws<SwarmException>(() => Issuer.CheckRequest(ByteString.CopyFromUtf8(pem)));
        Assert.Equal(SwarmErrorCode.InvalidArgument, e.Code);
    }

    [Fact]
    public void CheckRequest_AnyByteOfItsBodyFlipped_IsRejected()
    {
        byte[] der = PemBytes(Issuer.CreateRequest().CertificatePem);
        Issuer.CheckRequest(ToPem(der));
        for (int i = 0; i < der.Length; i += 7)
        {
            byte[] damaged = [.. der];
            damaged[i] ^= 0x04;
            Assert.Throws<SwarmException>(() => Issuer.CheckRequest(ToPem(damaged)));
        }
    }

    [Fact]
    public void CheckRequest_WeakKey_IsRejected()
    {
        using var weak = RSA.Create(1024);
        var request = new CertificateRequest("CN=x", weak, HashAlgorithmName.SHA256, RSASignaturePadding.Pkcs1);
        var e = Assert.Throws<SwarmException>(() => Issuer.CheckRequest(ByteString.CopyFromUtf8(request.CreateSigningRequestPem())));
        Assert.Contains("RSA key of at least 2048", e.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Constructor_KeyOfAnotherRoot_IsRejected()
    {
        ClusterCa other = ClusterCa.Create(Issuer, TestTime.Now);
        var e = Assert.Throws<SwarmException>(() => new ClusterCa(Issuer, new CertificateKeyPair(_ca.CertificatePem, other.KeyPem)));
        Assert.Equal(SwarmErrorCode.FailedPrecondition, e.Code);
        _ = new ClusterCa(Issuer, new CertificateKeyPair(_ca.CertificatePem, _ca.KeyPem));
    }

    [Fact]
    public void CreateToken_Twice_DiffersInTheSecretOnly()
    {
        JoinToken one = _ca.CreateToken();
        JoinToken other = _ca.CreateToken();
        Assert.Equal(one.RootDigest, other.RootDigest);
        Assert.NotEqual(one.Text, other.Text);
        one.CheckRoot(_ca.CertificatePem);
    }

    [Fact]
    public void ToString_NothingWithAKey_ShowsIt()
    {
        NodeCredentials credentials = _ca.IssueCredentials("n", NodeRole.Worker, "c", TimeSpan.FromDays(1), TestTime.Now);
        Assert.All([$"{credentials}", $"{credentials.Pair}", $"{_ca}"], text =>
            Assert.DoesNotContain("PRIVATE", text, StringComparison.Ordinal)
        );
        Assert.Contains("PRIVATE", credentials.Pair.KeyPem.ToStringUtf8(), StringComparison.Ordinal);
    }

    [Fact]
    public void Verify_OtherRootOrOtherTime_IsRejected()
    {
        NodeCredentials credentials = _ca.IssueCredentials("n", NodeRole.Worker, "c", TimeSpan.FromDays(1), TestTime.Now);
        ByteString certificate = credentials.Pair.CertificatePem;
        Issuer.Verify(certificate, _ca.CertificatePem, TestTime.Now);
        string Rejection(ByteString root, DateTimeOffset now) =>
            Assert.Throws<SwarmException>(() => Issuer.Verify(certificate, root, now)).Message;
        Assert.Contains(
            "not signed by",
            Rejection(ClusterCa.Create(Issuer, TestTime.Now).CertificatePem, TestTime.Now),
            StringComparison.Ordinal
        );
        Assert.Contains("expired", Rejection(_ca.CertificatePem, TestTime.Now.AddDays(2)), StringComparison.Ordinal);
        Assert.Contains("not valid before", Rejection(_ca.CertificatePem, TestTime.Now.AddDays(-2)), StringComparison.Ordinal);
    }

    [Fact]
    [Level(TestLevel.Long)]
    [Needs("openssl")]
    public void IssuedCertificate_OpenSsl_VerifiesIt()
    {
        ClusterCa ca = ClusterCa.Create(Issuer, DateTimeOffset.UtcNow);
        NodeCredentials credentials = ca.IssueCredentials(
            "node1",
            NodeRole.Manager,
            "cluster1",
            TimeSpan.FromDays(90),
            DateTimeOffset.UtcNow
        );
        string directory = Directory.CreateTempSubdirectory("swarm-security-").FullName;
        try
        {
            File.WriteAllBytes($"{directory}/root.pem", ca.CertificatePem.ToByteArray());
            File.WriteAllBytes($"{directory}/node.pem", credentials.Pair.CertificatePem.ToByteArray());
            File.WriteAllBytes($"{directory}/node.key", credentials.Pair.KeyPem.ToByteArray());
            foreach (string purpose in new[] { "sslserver", "sslclient" })
            {
                string verified = OpenSsl($"verify -x509_strict -purpose {purpose} -CAfile {directory}/root.pem {directory}/node.pem");
                Assert.Contains("node.pem: OK", verified, StringComparison.Ordinal);
            }

            string subject = OpenSsl($"x509 -in {directory}/node.pem -noout -subject -nameopt sep_comma_plus");
            Assert.Contains("subject=O=cluster1,OU=swarm-manager,CN=node1", subject, StringComparison.Ordinal);
            Assert.Equal(OpenSsl($"x509 -in {directory}/node.pem -noout -pubkey"), OpenSsl($"pkey -in {directory}/node.key -pubout"));
            Assert.Contains(
                "OK",
                OpenSsl($"req -verify -noout -in {Write(directory, Issuer.CreateRequest().CertificatePem)}"),
                StringComparison.Ordinal
            );
        }
        finally
        {
            Directory.Delete(directory, recursive: true);
        }
    }

    private static string Write(string directory, ByteString content)
    {
        File.WriteAllBytes($"{directory}/request.pem", content.ToByteArray());
        return $"{directory}/request.pem";
    }

    private static string OpenSsl(string arguments)
    {
        using Process process = Process.Start(
            new ProcessStartInfo("openssl", arguments) { RedirectStandardOutput = true, RedirectStandardError = true }
        )!;
        string output = process.StandardOutput.ReadToEnd();
        string errors = process.StandardError.ReadToEnd();
        process.WaitForExit();
        Assert.True(process.ExitCode == 0, output + errors);
        return output + errors;
    }

    private static string ECCurveOf(X509Certificate2 certificate)
    {
        using ECDsa key = certificate.GetECDsaPublicKey()!;
        return key.ExportParameters(false).Curve.Oid.Value ?? key.ExportParameters(false).Curve.Oid.FriendlyName!;
    }

    private static byte[] PemBytes(ByteString pem)
    {
        string text = pem.ToStringUtf8();
        PemFields fields = PemEncoding.Find(text);
        return Convert.FromBase64String(text[fields.Base64Data]);
    }

    private static ByteString ToPem(byte[] der) => ByteString.CopyFromUtf8(new string(PemEncoding.Write("CERTIFICATE REQUEST", der)));
}
