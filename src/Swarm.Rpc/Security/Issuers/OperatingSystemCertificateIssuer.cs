// SPDX-License-Identifier: Apache-2.0
using System.Formats.Asn1;
using System.Runtime.CompilerServices;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using Google.Protobuf;
using Swarm.Api;
using Swarm.Core;
using Swarm.Rpc.Internal;
using Swarm.Unix;

namespace Swarm.Rpc;

/// <summary>Creates real keys and certificates. See <see cref="CertificateIssuer.Default"/>.</summary>
internal sealed class OperatingSystemCertificateIssuer : CertificateIssuer
{
    private const string AuthorityKeyIdentifier = "2.5.29.35";
    private const string EllipticKey = "1.2.840.10045.2.1";
    private const int RootYears = 20;
    private const int SerialBytes = 16;
    private const int MaxRequestSize = 16 * 1024;
    private const int MinRsaBits = 2048;
    private const int FirstGeneralizedYear = 2050;

    // With OpenSSL 3.0, loading a key or certificate is much slower than signing, so parse each root and request only once.
    private static readonly ConditionalWeakTable<CertificateKeyPair, OpenedRoot> OpenedRoots = [];
    private static readonly ConditionalWeakTable<ByteString, PublicKey> CheckedRequests = [];

    // The DER encoding of OID 1.2.840.10045.3.1.7.
    private static ReadOnlySpan<byte> CurveP256 => [0x06, 0x08, 0x2a, 0x86, 0x48, 0xce, 0x3d, 0x03, 0x01, 0x07];

    /// <inheritdoc/>
    public override CertificateKeyPair CreateRoot(DateTimeOffset now)
    {
        using ECDsa key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var subject = new CertificateSubject("", "", SwarmRoleNames.CertificateAuthority);
        var request = new CertificateRequest(subject.Encode(), key, HashAlgorithmName.SHA256);
        request.CertificateExtensions.Add(
            new X509KeyUsageExtension(X509KeyUsageFlags.KeyCertSign | X509KeyUsageFlags.CrlSign, critical: true)
        );
        request.CertificateExtensions.Add(new X509BasicConstraintsExtension(true, false, 0, critical: true));
        request.CertificateExtensions.Add(new X509SubjectKeyIdentifierExtension(request.PublicKey, critical: false));
        DateTimeOffset from = WholeSeconds(now - ClusterCa.Backdate);
        using X509Certificate2 root = request.Create(
            request.SubjectName,
            X509SignatureGenerator.CreateForECDsa(key),
            from,
            WholeSeconds(now).AddYears(RootYears),
            NewSerial()
        );
        return new CertificateKeyPair(ToPem(root.ExportCertificatePem()), ToPem(key.ExportPkcs8PrivateKeyPem()));
    }

    /// <inheritdoc/>
    public override CertificateKeyPair CreateRequest()
    {
        using ECDsa key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest(new X500DistinguishedNameBuilder().Build(), key, HashAlgorithmName.SHA256);
        return new CertificateKeyPair(ToPem(request.CreateSigningRequestPem()), ToPem(key.ExportPkcs8PrivateKeyPem()));
    }

    /// <inheritdoc/>
    public override void CheckRequest(ByteString requestPem) => CheckedRequests.AddOrUpdate(requestPem, OpenRequest(requestPem).PublicKey);

    internal override ByteString Issue(
        CertificateKeyPair root,
        ByteString requestPem,
        CertificateSubject subject,
        DateTimeOffset notBefore,
        DateTimeOffset notAfter,
        ByteString? crossCertificatesPem = null
    )
    {
        PublicKey key = CheckedRequests.Remove(requestPem, out PublicKey? known) ? known : OpenRequest(requestPem).PublicKey;
        OpenedRoot issuer = OpenedRoots.GetValue(root, static pair => OpenRoot(pair.CertificatePem, OpenKey(pair.KeyPem)));
        var certificate = new CertificateRequest(subject.Encode(), key, HashAlgorithmName.SHA256);
        lock (issuer)
        {
            AddExtensions(certificate, issuer.Certificate, subject.ServerNames);
            if (crossCertificatesPem is { IsEmpty: false })
            {
                certificate.CertificateExtensions.Add(EmbeddedIssuers.CreateExtension(crossCertificatesPem));
            }

            // Don't outlive the root. Once it expires, peers would reject the certificate anyway, with a less helpful error.
            DateTimeOffset rootEnd = issuer.Certificate.NotAfter.ToUniversalTime();
            return ToPem(
                PemEncoding.WriteString("CERTIFICATE", Sign(certificate, issuer, notBefore, notAfter < rootEnd ? notAfter : rootEnd))
            );
        }
    }

    /// <inheritdoc/>
    internal override NodeCertificateInfo Read(ByteString certificatePem, ByteString rootPem)
    {
        IReadOnlyList<X509Certificate2> chain = PemCertificates.Read(certificatePem, "node certificate");
        IReadOnlyList<X509Certificate2> roots = [];
        try
        {
            roots = PemCertificates.Read(rootPem, "root certificate");
            return Read(chain[0], [.. chain.Skip(1), .. roots]);
        }
        finally
        {
            DisposeAll(chain.Concat(roots));
        }
    }

    /// <inheritdoc/>
    public override CertificateInfo ReadSubject(ByteString certificatePem)
    {
        IReadOnlyList<X509Certificate2> chain = PemCertificates.Read(certificatePem);
        try
        {
            return new CertificateInfo(
                CertificateSubject.Read(chain[0]),
                chain[0].NotBefore.ToUniversalTime(),
                chain[0].NotAfter.ToUniversalTime()
            );
        }
        finally
        {
            DisposeAll(chain);
        }
    }

    /// <inheritdoc/>
    public override void Verify(ByteString certificatePem, ByteString rootPem, DateTimeOffset now)
    {
        IReadOnlyList<X509Certificate2> chain = PemCertificates.Read(certificatePem, "node certificate");
        IReadOnlyList<X509Certificate2> roots = PemCertificates.Read(rootPem, "root certificate");
        string? problem = CertificatePathValidator.FindProblem(chain[0], [.. chain.Skip(1)], roots, CertificatePurpose.Client, now);
        DisposeAll(chain.Concat(roots));

        if (problem is not null)
        {
            throw new SwarmException(SwarmErrorCode.Unauthenticated, $"the certificate is not trusted: {problem}");
        }
    }

    /// <inheritdoc/>
    public override bool MatchesKey(ByteString certificatePem, ByteString keyPem)
    {
        try
        {
            using X509Certificate2 certificate = PemCertificates.Read(certificatePem)[0];
            using AsymmetricAlgorithm key = OpenKey(keyPem);
            return certificate.PublicKey.ExportSubjectPublicKeyInfo().AsSpan().SequenceEqual(key.ExportSubjectPublicKeyInfo())
                && TlsKeys.IsIntact(key);
        }
        catch (Exception e) when (e is SwarmException or CryptographicException)
        {
            return false;
        }
    }

    /// <remarks>Intended for use by other Swarm packages only.</remarks>
    public override string? FindCorruption(ByteString rootPem, ByteString? certificatePem)
    {
        IReadOnlyList<X509Certificate2> roots = [];
        IReadOnlyList<X509Certificate2> chain = [];
        try
        {
            roots = PemCertificates.Read(rootPem, "root certificate");
            chain = certificatePem is null ? [] : PemCertificates.Read(certificatePem);
            if (!roots.All(static root => CertificateSignature.Verify(root, root)))
            {
                return "the root certificate does not have a valid self-signature";
            }

            X509Certificate2[] issuers =
            [
                .. chain.Skip(1).Concat(roots).Where(issuer => chain.Count > 0 && MatchesIssuerKeyId(chain[0], issuer)),
            ];
            return issuers.Length > 0 && !issuers.Any(issuer => CertificateSignature.Verify(chain[0], issuer))
                ? "the certificate does not have a valid signature from its issuer"
                : null;
        }
        catch (Exception e) when (e is SwarmException or CryptographicException)
        {
            return e.Message;
        }
        finally
        {
            DisposeAll(chain.Concat(roots));
        }
    }

    /// <inheritdoc/>
    public override byte[] DeriveKey(string secret, ReadOnlySpan<byte> purpose) =>
        Rfc2898DeriveBytes.Pbkdf2(secret, purpose, iterations: 100_000, HashAlgorithmName.SHA256, SHA256.HashSizeInBytes);

    /// <remarks>Intended for use by other Swarm packages only.</remarks>
    public override byte[] CreateTokenSecret() => RandomBytes(JoinToken.SecretBytes);

    /// <remarks>Intended for use by other Swarm packages only.</remarks>
    public override CertificateAuthorityInfo ReadCaCertificate(ByteString caPem)
    {
        using X509Certificate2 ca = OpenCaCertificate(caPem);
        return new CertificateAuthorityInfo(
            ByteString.CopyFrom(ca.SubjectName.RawData),
            ByteString.CopyFrom(ca.PublicKey.ExportSubjectPublicKeyInfo()),
            ca.NotAfter.ToUniversalTime()
        );
    }

    /// <inheritdoc/>
    public override ByteString CrossSign(CertificateKeyPair root, ByteString caPem)
    {
        ArgumentNullException.ThrowIfNull(root);
        using X509Certificate2 ca = OpenCaCertificate(caPem);
        using X509Certificate2 issuer = PemCertificates.Read(root.CertificatePem, "root certificate")[0];
        using AsymmetricAlgorithm signer = OpenKey(root.KeyPem);
        var request = new CertificateRequest(ca.SubjectName, ca.PublicKey, HashAlgorithmName.SHA256);
        foreach (X509Extension extension in ca.Extensions.Where(static e => e.Oid?.Value != AuthorityKeyIdentifier))
        {
            request.CertificateExtensions.Add(extension);
        }

        using X509Certificate2 cross = request.Create(
            issuer.SubjectName,
            Generator(signer),
            ca.NotBefore.ToUniversalTime(),
            ca.NotAfter.ToUniversalTime(),
            NewSerial()
        );
        return CertificateSignature.Verify(cross, issuer)
            ? ToPem(cross.ExportCertificatePem())
            : throw new SwarmException(SwarmErrorCode.FailedPrecondition, "the root key does not match the root certificate");
    }

    /// <inheritdoc/>
    public override ByteString CreateCaRequest(CertificateKeyPair ca)
    {
        ArgumentNullException.ThrowIfNull(ca);
        using X509Certificate2 certificate = OpenCaCertificate(ca.CertificatePem);
        using AsymmetricAlgorithm key = OpenKey(ca.KeyPem);
        CertificateRequest request = key is RSA rsa
            ? new CertificateRequest(certificate.SubjectName, rsa, HashAlgorithmName.SHA256, RSASignaturePadding.Pkcs1)
            : new CertificateRequest(certificate.SubjectName, (ECDsa)key, HashAlgorithmName.SHA256);
        request.CertificateExtensions.Add(new X509BasicConstraintsExtension(true, false, 0, critical: true));
        return ToPem(request.CreateSigningRequestPem());
    }

    /// <summary>Validates a root and prepares it for signing. Takes ownership of the key, disposing it on failure.</summary>
    internal static OpenedRoot OpenRoot(ByteString certificatePem, AsymmetricAlgorithm key)
    {
        IReadOnlyList<X509Certificate2> roots = [];
        try
        {
            roots = PemCertificates.Read(certificatePem, "root certificate");
            var opened = new OpenedRoot(roots[0], Generator(key));

            // Sign a test certificate to confirm that peers will accept this key's signatures.
            var probe = new CertificateRequest(opened.Certificate.SubjectName, opened.Signer.PublicKey, HashAlgorithmName.SHA256);
            using X509Certificate2 signed = probe.Create(
                probe.SubjectName,
                opened.Signer,
                DateTimeOffset.UnixEpoch,
                DateTimeOffset.UnixEpoch,
                NewSerial()
            );
            return CertificateSignature.Verify(signed, opened.Certificate)
                ? opened
                : throw new SwarmException(SwarmErrorCode.FailedPrecondition, "the root key does not match the root certificate");
        }
        catch
        {
            key.Dispose();
            DisposeAll(roots);
            throw;
        }
    }

    private static NodeCertificateInfo Read(X509Certificate2 certificate, IReadOnlyList<X509Certificate2> authorities)
    {
        CertificateSubject subject = CertificateSubject.Read(certificate);
        if (
            !SwarmRoleNames.TryParse(subject.OrganizationalUnit, out NodeRole role)
            || subject.CommonName.Length == 0
            || subject.Organization.Length == 0
        )
        {
            throw new SwarmException(
                SwarmErrorCode.InvalidArgument,
                "this is not a node certificate: its subject must have O (cluster), OU (swarm-manager or swarm-worker) and CN (node)"
            );
        }

        // During a root rotation the new root is not yet trusted, so the issuer may be a cross certificate appended to the node
        // certificate.
        X509Certificate2? issuer = authorities.FirstOrDefault(ca => CertificateSignature.Verify(certificate, ca));
        return new NodeCertificateInfo(
            subject.CommonName,
            role,
            subject.Organization,
            certificate.NotBefore.ToUniversalTime(),
            certificate.NotAfter.ToUniversalTime(),
            ByteString.CopyFrom(certificate.IssuerName.RawData),
            issuer is null ? ByteString.Empty : ByteString.CopyFrom(issuer.PublicKey.ExportSubjectPublicKeyInfo())
        );
    }

    // All roots share a subject, so only the key identifier distinguishes them.
    private static bool MatchesIssuerKeyId(X509Certificate2 certificate, X509Certificate2 issuer) =>
        certificate.Extensions.OfType<X509AuthorityKeyIdentifierExtension>().FirstOrDefault()?.KeyIdentifier is { } named
        && issuer
            .Extensions.OfType<X509SubjectKeyIdentifierExtension>()
            .Any(own => own.SubjectKeyIdentifierBytes.Span.SequenceEqual(named.Span));

    // Encodes the certificate by hand (RFC 5280 §4.1). CertificateRequest.Create produces the same bytes but also loads them, which is
    // slow.
    private static byte[] Sign(CertificateRequest request, OpenedRoot issuer, DateTimeOffset notBefore, DateTimeOffset notAfter)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(notAfter, WholeSeconds(notBefore));
        byte[] algorithm = issuer.Signer.GetSignatureAlgorithmIdentifier(request.HashAlgorithm);
        var writer = new AsnWriter(AsnEncodingRules.DER);
        using (writer.PushSequence())
        {
            using (writer.PushSequence(new Asn1Tag(TagClass.ContextSpecific, 0)))
            {
                // X.509 v3 is encoded as 2.
                writer.WriteInteger(2);
            }

            writer.WriteIntegerUnsigned(NewSerial());
            writer.WriteEncodedValue(algorithm);
            writer.WriteEncodedValue(issuer.Certificate.SubjectName.RawData);
            using (writer.PushSequence())
            {
                WriteTime(writer, notBefore);
                WriteTime(writer, notAfter);
            }

            writer.WriteEncodedValue(request.SubjectName.RawData);
            writer.WriteEncodedValue(request.PublicKey.ExportSubjectPublicKeyInfo());
            using (writer.PushSequence(new Asn1Tag(TagClass.ContextSpecific, 3)))
            using (writer.PushSequence())
            {
                foreach (X509Extension extension in request.CertificateExtensions)
                {
                    WriteExtension(writer, extension);
                }
            }
        }

        byte[] content = writer.Encode();
        writer.Reset();
        using (writer.PushSequence())
        {
            writer.WriteEncodedValue(content);
            writer.WriteEncodedValue(algorithm);
            writer.WriteBitString(issuer.Signer.SignData(content, request.HashAlgorithm));
        }

        return writer.Encode();
    }

    private static void WriteTime(AsnWriter writer, DateTimeOffset time)
    {
        if (time.UtcDateTime.Year < FirstGeneralizedYear)
        {
            writer.WriteUtcTime(time);
        }
        else
        {
            writer.WriteGeneralizedTime(time, omitFractionalSeconds: true);
        }
    }

    private static void WriteExtension(AsnWriter writer, X509Extension extension)
    {
        using (writer.PushSequence())
        {
            writer.WriteObjectIdentifier(extension.Oid!.Value!);
            if (extension.Critical)
            {
                writer.WriteBoolean(true);
            }

            writer.WriteOctetString(extension.RawData);
        }
    }

    // A certificate without server names can be used only as a client certificate.
    private static void AddExtensions(CertificateRequest certificate, X509Certificate2 issuer, string[] serverNames)
    {
        var usages = new OidCollection();
        if (serverNames.Length > 0)
        {
            usages.Add(new Oid("1.3.6.1.5.5.7.3.1"));
        }

        usages.Add(new Oid("1.3.6.1.5.5.7.3.2"));
        var extensions = certificate.CertificateExtensions;
        extensions.Add(new X509KeyUsageExtension(X509KeyUsageFlags.DigitalSignature | X509KeyUsageFlags.KeyEncipherment, critical: true));
        extensions.Add(new X509EnhancedKeyUsageExtension(usages, critical: false));
        extensions.Add(new X509BasicConstraintsExtension(false, false, 0, critical: true));
        extensions.Add(new X509SubjectKeyIdentifierExtension(certificate.PublicKey, critical: false));
        if (issuer.Extensions.OfType<X509SubjectKeyIdentifierExtension>().Any())
        {
            extensions.Add(X509AuthorityKeyIdentifierExtension.CreateFromCertificate(issuer, true, false));
        }

        if (serverNames.Length > 0)
        {
            var names = new SubjectAlternativeNameBuilder();
            Array.ForEach(serverNames, names.AddDnsName);
            extensions.Add(names.Build());
        }
    }

    private static CertificateRequest OpenRequest(ByteString pem)
    {
        if (pem.Length > MaxRequestSize)
        {
            throw new SwarmException(SwarmErrorCode.InvalidArgument, $"the certificate request is larger than {MaxRequestSize} bytes");
        }

        try
        {
            CertificateRequest request = CertificateRequest.LoadSigningRequestPem(
                Encoding.UTF8.GetString(pem.Span),
                HashAlgorithmName.SHA256,
                CertificateRequestLoadOptions.Default,
                RSASignaturePadding.Pkcs1
            );
            CheckStrength(request.PublicKey);
            return request;
        }
        catch (Exception e) when (e is CryptographicException or ArgumentException or FormatException or NotSupportedException)
        {
            throw new SwarmException(SwarmErrorCode.InvalidArgument, $"the certificate request is not valid: {e.Message}", e);
        }
    }

    private static void CheckStrength(PublicKey key)
    {
        // The signature check already validated the key, so for P-256 it is enough to compare the curve OID.
        if (key.Oid.Value == EllipticKey && key.EncodedParameters?.RawData is { } curve && CurveP256.SequenceEqual(curve))
        {
            return;
        }

        using ECDsa? elliptic = key.GetECDsaPublicKey();
        using RSA? rsa = key.GetRSAPublicKey();
        if (elliptic is not { KeySize: >= 256 } && rsa is not { KeySize: >= MinRsaBits })
        {
            throw new SwarmException(
                SwarmErrorCode.InvalidArgument,
                "the certificate request is not valid: "
                    + $"its key must be an elliptic curve key of at least 256 bits or an RSA key of at least {MinRsaBits} bits"
            );
        }
    }

    private static AsymmetricAlgorithm OpenKey(ByteString pem)
    {
        string text = Encoding.UTF8.GetString(pem.Span);
        return TryImport(ECDsa.Create(), text)
            ?? TryImport(RSA.Create(), text)
            ?? throw new SwarmException(SwarmErrorCode.InvalidArgument, "this is not a supported PEM private key");
    }

    // Discard the exception message so that key material cannot leak into logs.
    private static AsymmetricAlgorithm? TryImport(AsymmetricAlgorithm key, string pem)
    {
        try
        {
            key.ImportFromPem(pem);
            return key;
        }
        catch (Exception e) when (e is CryptographicException or ArgumentException or NotSupportedException)
        {
            key.Dispose();
            return null;
        }
    }

    private static X509SignatureGenerator Generator(AsymmetricAlgorithm key) =>
        key is RSA rsa
            ? X509SignatureGenerator.CreateForRSA(rsa, RSASignaturePadding.Pkcs1)
            : X509SignatureGenerator.CreateForECDsa((ECDsa)key);

    private static byte[] NewSerial()
    {
        // Serial numbers must be strictly positive.
        byte[] serial = RandomBytes(SerialBytes);
        serial[0] = (byte)((serial[0] & 0x7f) | 0x40);
        return serial;
    }

#pragma warning disable RS0030 // This class is the I/O adapter for random numbers: keys, tokens and serial numbers.
    private static byte[] RandomBytes(int count) => RandomNumberGenerator.GetBytes(count);
#pragma warning restore RS0030

    private static DateTimeOffset WholeSeconds(DateTimeOffset time) => DateTimeOffset.FromUnixTimeSeconds(time.ToUnixTimeSeconds());

    private static ByteString ToPem(string pem) => ByteString.CopyFromUtf8(pem.EndsWith('\n') ? pem : pem + "\n");

    private static void DisposeAll(IEnumerable<X509Certificate2> certificates)
    {
        foreach (X509Certificate2 certificate in certificates)
        {
            certificate.Dispose();
        }
    }

    private static X509Certificate2 OpenCaCertificate(ByteString pem)
    {
        IReadOnlyList<X509Certificate2> certificates = PemCertificates.Read(pem, "CA certificate");
        if (
            certificates.Count == 1
            && certificates[0].Extensions.OfType<X509BasicConstraintsExtension>().FirstOrDefault() is { CertificateAuthority: true }
        )
        {
            return certificates[0];
        }

        DisposeAll(certificates);

        throw new SwarmException(SwarmErrorCode.InvalidArgument, "expected exactly one certificate, which must be a CA certificate");
    }

    // Lock the instance while using it, because .NET certificates and keys are not thread-safe.
    internal sealed record OpenedRoot(X509Certificate2 Certificate, X509SignatureGenerator Signer);
}
