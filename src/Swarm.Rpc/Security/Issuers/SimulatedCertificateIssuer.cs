// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Globalization;
using System.Security.Cryptography;
using System.Text;
using Google.Protobuf;
using Swarm.Api;
using Swarm.Core;

namespace Swarm.Rpc.Internal;

/// <summary>
/// Creates simulated certificates without cryptography, for simulations and tests. Anyone can forge them, so never use them for anything
/// else. Not thread-safe: use one issuer for each simulation.
/// </summary>
/// <param name="random">The random number generator, shared with the caller.</param>
/// <remarks>
/// A key is a random number, and a certificate is a line of text containing the key, subject, validity period and issuer key. Output is
/// deterministic for a given seed, and issuing takes microseconds. The <c>Swarm.Rpc</c> in-memory transport checks these certificates on
/// both sides with <see cref="Verify"/>, so tokens, roles, expiration, renewal, root rotation and cluster isolation behave as they do with
/// real certificates.
/// </remarks>
[EditorBrowsable(EditorBrowsableState.Never)]
public class SimulatedCertificateIssuer(SeededRandom random) : CertificateIssuer
{
    private const string Prefix = "-----BEGIN SIMULATED ";

    /// <inheritdoc/>
    public override CertificateKeyPair CreateRoot(DateTimeOffset now)
    {
        string key = NewKey();
        return new CertificateKeyPair(
            Write("ROOT", Public(key), Seconds(now - ClusterCa.Backdate), Seconds(now.AddYears(20))),
            Write("KEY", key)
        );
    }

    /// <inheritdoc/>
    public override CertificateKeyPair CreateRequest()
    {
        string key = NewKey();
        return new CertificateKeyPair(Write("REQUEST", Public(key)), Write("KEY", key));
    }

    /// <inheritdoc/>
    public override void CheckRequest(ByteString requestPem) => _ = Fields(requestPem, "REQUEST", 1, "certificate request");

    internal override ByteString Issue(
        CertificateKeyPair root,
        ByteString requestPem,
        CertificateSubject subject,
        DateTimeOffset notBefore,
        DateTimeOffset notAfter,
        ByteString? crossCertificatesPem = null
    )
    {
        if (!MatchesKey(root.CertificatePem, root.KeyPem))
        {
            throw new SwarmException(SwarmErrorCode.FailedPrecondition, "the root key does not match the root certificate");
        }

        string key = Fields(requestPem, "REQUEST", 1, "certificate request")[0];
        string issuer = Fields(root.CertificatePem, "ROOT", 3, "root certificate")[0];
        return Write(
            "CERTIFICATE",
            key,
            issuer,
            subject.Organization,
            subject.OrganizationalUnit,
            subject.CommonName,
            Seconds(notBefore),
            Seconds(notAfter)
        );
    }

    /// <inheritdoc/>
    internal override NodeCertificateInfo Read(ByteString certificatePem, ByteString rootPem)
    {
        string[] fields = Fields(certificatePem, "CERTIFICATE", 7, "node certificate");
        if (!SwarmRoleNames.TryParse(fields[3], out NodeRole role))
        {
            throw new SwarmException(SwarmErrorCode.InvalidArgument, "this is not a node certificate");
        }

        _ = Fields(rootPem, "ROOT", 3, "root certificate");
        bool known = Blocks(rootPem, "ROOT").Concat(Blocks(certificatePem, "CROSS")).Any(ca => ca[0] == fields[1]);
        return new NodeCertificateInfo(
            fields[4],
            role,
            fields[2],
            Time(fields[5]),
            Time(fields[6]),
            ByteString.CopyFromUtf8(SwarmRoleNames.CertificateAuthority),
            known ? ByteString.CopyFromUtf8(fields[1]) : ByteString.Empty
        );
    }

    /// <inheritdoc/>
    public override CertificateInfo ReadSubject(ByteString certificatePem)
    {
        string[] fields = Fields(certificatePem, "CERTIFICATE", 7, "certificate");
        return new CertificateInfo(new CertificateSubject(fields[2], fields[3], fields[4]), Time(fields[5]), Time(fields[6]));
    }

    /// <inheritdoc/>
    public override void Verify(ByteString certificatePem, ByteString rootPem, DateTimeOffset now)
    {
        string[] fields = Fields(certificatePem, "CERTIFICATE", 7, "certificate");
        _ = Fields(rootPem, "ROOT", 3, "root certificate");
        string? problem;
        if (!FindTrustedKeys(certificatePem, rootPem).Contains(fields[1]))
        {
            problem = "the certificate is not signed by a trusted root";
        }
        else if (now < Time(fields[5]))
        {
            problem = $"the certificate is not valid before {Time(fields[5]):u}. Check the clocks.";
        }
        else if (now > Time(fields[6]))
        {
            problem = $"the certificate expired at {Time(fields[6]):u}";
        }
        else
        {
            problem = null;
        }

        if (problem is not null)
        {
            throw new SwarmException(SwarmErrorCode.Unauthenticated, $"the certificate is not trusted: {problem}");
        }
    }

    /// <inheritdoc/>
    public override bool MatchesKey(ByteString certificatePem, ByteString keyPem)
    {
        string[] certificate = Split(certificatePem);
        string[] key = Split(keyPem);
        return certificate.Length > 1 && key.Length > 1 && key[0] == "KEY" && certificate[1] == Public(key[1]);
    }

    /// <inheritdoc/>
    public override CertificateAuthorityInfo ReadCaCertificate(ByteString caPem)
    {
        string[] fields = Split(caPem) is ["CROSS", ..]
            ? Fields(caPem, "CROSS", 4, "CA certificate")
            : Fields(caPem, "ROOT", 3, "CA certificate");
        return new CertificateAuthorityInfo(
            ByteString.CopyFromUtf8(SwarmRoleNames.CertificateAuthority),
            ByteString.CopyFromUtf8(fields[0]),
            Time(fields[^1])
        );
    }

    /// <inheritdoc/>
    public override ByteString CrossSign(CertificateKeyPair root, ByteString caPem)
    {
        ArgumentNullException.ThrowIfNull(root);
        if (!MatchesKey(root.CertificatePem, root.KeyPem))
        {
            throw new SwarmException(SwarmErrorCode.FailedPrecondition, "the root key does not match the root certificate");
        }

        string[] ca = Fields(caPem, "ROOT", 3, "CA certificate");
        return Write("CROSS", ca[0], Fields(root.CertificatePem, "ROOT", 3, "root certificate")[0], ca[1], ca[2]);
    }

    /// <inheritdoc/>
    public override ByteString CreateCaRequest(CertificateKeyPair ca)
    {
        ArgumentNullException.ThrowIfNull(ca);
        return Write("REQUEST", Fields(ca.CertificatePem, "ROOT", 3, "CA certificate")[0]);
    }

    /// <inheritdoc/>
    public override byte[] DeriveKey(string secret, ReadOnlySpan<byte> purpose) =>
        HMACSHA256.HashData(purpose, Encoding.UTF8.GetBytes(secret));

    /// <inheritdoc/>
    public override byte[] CreateTokenSecret()
    {
        byte[] secret = new byte[JoinToken.SecretBytes];
        random.NextBytes(secret);
        return secret;
    }

    private string NewKey() => random.NextUInt64().ToString("x16", CultureInfo.InvariantCulture);

    private static string Public(string key) => "public-" + new string([.. key.Reverse()]);

    private static string Seconds(DateTimeOffset time) => time.ToUnixTimeSeconds().ToString(CultureInfo.InvariantCulture);

    private static DateTimeOffset Time(string seconds) =>
        DateTimeOffset.FromUnixTimeSeconds(long.Parse(seconds, CultureInfo.InvariantCulture));

    private static ByteString Write(string kind, params string[] fields) =>
        ByteString.CopyFromUtf8($"{Prefix}{kind}-----\n{string.Join('|', fields)}\n-----END SIMULATED {kind}-----\n");

    // A cross certificate contains a CA's key followed by its signer's key.
    private static HashSet<string> FindTrustedKeys(ByteString certificatePem, ByteString rootPem)
    {
        var trusted = Blocks(rootPem, "ROOT").Select(static root => root[0]).ToHashSet(StringComparer.Ordinal);
        string[][] crosses = [.. Blocks(certificatePem, "CROSS")];
        while (Array.Exists(crosses, cross => trusted.Contains(cross[1]) && trusted.Add(cross[0])))
        {
            // Repeat, because the newly trusted key may validate another cross certificate.
        }

        return trusted;
    }

    private static IEnumerable<string[]> Blocks(ByteString pem, string kind)
    {
        string[] lines = Encoding.UTF8.GetString(pem.Span).Split('\n');
        for (int i = 0; i + 1 < lines.Length; i++)
        {
            if (lines[i] == $"{Prefix}{kind}-----")
            {
                yield return lines[i + 1].Split('|');
            }
        }
    }

    private static string[] Fields(ByteString pem, string kind, int count, string what)
    {
        string[] parts = Split(pem);
        return parts.Length == count + 1 && parts[0] == kind
            ? parts[1..]
            : throw new SwarmException(SwarmErrorCode.InvalidArgument, $"the {what} is not valid");
    }

    private static string[] Split(ByteString pem)
    {
        string[] lines = Encoding.UTF8.GetString(pem.Span).Split('\n');
        return lines.Length >= 3 && lines[0].StartsWith(Prefix, StringComparison.Ordinal)
            ? [lines[0][Prefix.Length..].TrimEnd('-'), .. lines[1].Split('|')]
            : [];
    }
}
