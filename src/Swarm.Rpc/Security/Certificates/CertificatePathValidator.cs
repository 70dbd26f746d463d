// SPDX-License-Identifier: Apache-2.0
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Swarm.Rpc.Internal;

namespace Swarm.Rpc;

/// <summary>
/// Validates a certificate by building a path to a trusted root, using the subset of RFC 5280 §6 that clusters need. Does not use the
/// network, revocation lists or system roots. Thread-safe.
/// </summary>
/// <remarks>
/// .NET's chain builder cannot handle root rotation, in which the old root cross-signs a new root with the same name. It treats any
/// certificate whose subject matches its issuer as a root and stops there.
/// </remarks>
internal static class CertificatePathValidator
{
    /// <summary>The maximum number of intermediate certificates in a path.</summary>
    public const int MaxDepth = 8;

    private const int MaxSignatureChecks = 64;
    private const string ServerAuthentication = "1.3.6.1.5.5.7.3.1";
    private const string ClientAuthentication = "1.3.6.1.5.5.7.3.2";

    // Extensions that are either checked here or impose no path constraints.
    private static readonly string[] KnownCritical = ["2.5.29.15", "2.5.29.17", "2.5.29.19", "2.5.29.37", "2.5.29.14", "2.5.29.35"];

    /// <summary>Validates a peer's certificate.</summary>
    /// <param name="leaf">The peer's certificate.</param>
    /// <param name="intermediates">The untrusted intermediate certificates that the peer sent.</param>
    /// <param name="roots">The trusted roots.</param>
    /// <param name="purpose">Whether the peer is the server or the client.</param>
    /// <returns>The reason validation failed, or null if the certificate is trusted.</returns>
    public static string? FindProblem(
        X509Certificate2 leaf,
        IReadOnlyList<X509Certificate2> intermediates,
        IReadOnlyList<X509Certificate2> roots,
        CertificatePurpose purpose,
        DateTimeOffset now
    )
    {
        try
        {
            var search = new Search(intermediates, roots, now);
            if (CheckLeaf(leaf, purpose, now) is { } leafProblem)
            {
                return leafProblem;
            }

            if (search.FindPath(leaf, []))
            {
                return null;
            }

            // Either side's TLS library may have dropped the cross certificates.
            if (EmbeddedIssuers.Read(leaf) is { Count: > 0 } embedded && new Search(embedded, roots, now).FindPath(leaf, []))
            {
                return null;
            }

            return search.Problem ?? "the certificate is not signed by a trusted root";
        }
        catch (CryptographicException e)
        {
            return $"the certificate is corrupt: {e.Message}";
        }
    }

    /// <summary>Checks whether a certificate has the given DNS name, ignoring case.</summary>
    public static bool HasName(X509Certificate2 certificate, string name)
    {
        foreach (X509Extension extension in certificate.Extensions)
        {
            if (extension.Oid?.Value != "2.5.29.17")
            {
                continue;
            }

            try
            {
                var names = new X509SubjectAlternativeNameExtension(extension.RawData);
                return names.EnumerateDnsNames().Any(n => string.Equals(n, name, StringComparison.OrdinalIgnoreCase));
            }
            catch (CryptographicException)
            {
                return false;
            }
        }

        return false;
    }

    private static string? CheckLeaf(X509Certificate2 leaf, CertificatePurpose purpose, DateTimeOffset now)
    {
        string? problem = CheckTime(leaf, now) ?? CheckCritical(leaf);
        if (problem is not null)
        {
            return problem;
        }

        string desired = purpose == CertificatePurpose.Server ? ServerAuthentication : ClientAuthentication;
        X509EnhancedKeyUsageExtension? usage = leaf.Extensions.OfType<X509EnhancedKeyUsageExtension>().FirstOrDefault();
        return usage is null || usage.EnhancedKeyUsages.Cast<Oid>().Any(o => o.Value == desired)
            ? null
            : $"the certificate cannot be used as a {(purpose == CertificatePurpose.Server ? "server" : "client")} certificate";
    }

    private static string? CheckTime(X509Certificate2 certificate, DateTimeOffset now)
    {
        DateTimeOffset from = certificate.NotBefore.ToUniversalTime();
        DateTimeOffset to = certificate.NotAfter.ToUniversalTime();
        if (now < from)
        {
            return $"the certificate is not valid before {from:u}. Check the clocks.";
        }

        return now > to ? $"the certificate expired at {to:u}" : null;
    }

    private static string? CheckCritical(X509Certificate2 certificate)
    {
        X509Extension? unknown = certificate.Extensions.FirstOrDefault(e => e.Critical && !KnownCritical.Contains(e.Oid?.Value));
        return unknown is null ? null : $"the certificate has an unknown critical extension ({unknown.Oid?.Value})";
    }

    private sealed class Search(IReadOnlyList<X509Certificate2> intermediates, IReadOnlyList<X509Certificate2> roots, DateTimeOffset now)
    {
        private int _checksLeft = MaxSignatureChecks;

        // Why an issuer with a matching signature was rejected, which is the most useful failure to report.
        public string? Problem { get; private set; }

        public bool FindPath(X509Certificate2 child, List<X509Certificate2> path)
        {
            foreach (X509Certificate2 root in roots)
            {
                if (IsIssuer(root, child, path))
                {
                    return true;
                }
            }

            if (path.Count >= MaxDepth)
            {
                return false;
            }

            foreach (X509Certificate2 next in intermediates)
            {
                if (next.Equals(child) || path.Any(next.Equals) || !IsIssuer(next, child, path))
                {
                    continue;
                }

                if (FindPath(next, [.. path, child]))
                {
                    return true;
                }
            }

            return false;
        }

        private bool IsIssuer(X509Certificate2 issuer, X509Certificate2 child, List<X509Certificate2> path)
        {
            if (
                !issuer.SubjectName.RawData.AsSpan().SequenceEqual(child.IssuerName.RawData)
                || _checksLeft-- <= 0
                || !CertificateSignature.Verify(child, issuer)
            )
            {
                return false;
            }

            // A cluster created with an incorrect clock can have a root that is not yet valid. Trust anchors need no validity check (RFC
            // 5280 §6.1.1).
            bool isEarlyRoot = now < issuer.NotBefore.ToUniversalTime() && roots.Contains(issuer);
            string? problem = (isEarlyRoot ? null : CheckTime(issuer, now)) ?? CheckCritical(issuer) ?? CheckMayIssue(issuer, child, path);
            if (problem is not null)
            {
                Problem = $"the issuer ({issuer.Subject}) is not trusted: {problem}";
            }

            return problem is null;
        }

        private static string? CheckMayIssue(X509Certificate2 issuer, X509Certificate2 child, List<X509Certificate2> path)
        {
            var basic = issuer.Extensions.OfType<X509BasicConstraintsExtension>().FirstOrDefault();
            if (basic is not { CertificateAuthority: true })
            {
                return "the issuer is not a certificate authority";
            }

            var usage = issuer.Extensions.OfType<X509KeyUsageExtension>().FirstOrDefault();
            if (usage is not null && !usage.KeyUsages.HasFlag(X509KeyUsageFlags.KeyCertSign))
            {
                return "the issuer is not allowed to sign certificates";
            }

            // Count the CAs after the leaf (the first element), up to and including the child. Self-issued certificates don't count (RFC
            // 5280 §6.1.4 l).
            int authorities = path.Append(child).Skip(1).Count(c => !c.SubjectName.RawData.AsSpan().SequenceEqual(c.IssuerName.RawData));
            return basic.HasPathLengthConstraint && authorities > basic.PathLengthConstraint
                ? "the certificate path is longer than the issuer allows"
                : null;
        }
    }
}
