// SPDX-License-Identifier: Apache-2.0
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Google.Protobuf;
using Swarm.Rpc.Internal;

namespace Swarm.Rpc;

/// <summary>Embeds cross certificates in a leaf certificate and extracts them. Thread-safe.</summary>
/// <remarks>
/// The Windows TLS stack rebuilds the chain it sends, and macOS rebuilds the chain it receives. Either may drop a cross certificate because
/// it looks like a root. The leaf always arrives, so cross certificates are stored as data URLs (RFC 2397) in its Authority Information
/// Access extension (RFC 5280 §4.2.2.1), which SwarmKit ignores.
/// </remarks>
internal static class EmbeddedIssuers
{
    private const string AuthorityInformationAccess = "1.3.6.1.5.5.7.1.1";
    private const string Prefix = "data:application/pkix-cert;base64,";

    // A longer path is never valid.
    private const int MaxCount = CertificatePathValidator.MaxDepth;

    /// <summary>Creates an extension that embeds the given PEM-encoded certificates.</summary>
    public static X509Extension CreateExtension(ByteString certificatesPem)
    {
        List<string> addresses = [];
        foreach (X509Certificate2 certificate in PemCertificates.Read(certificatesPem, "cross certificate"))
        {
            using (certificate)
            {
                addresses.Add(Prefix + Convert.ToBase64String(certificate.RawDataMemory.Span));
            }
        }

        return new X509AuthorityInformationAccessExtension(ocspUris: null, addresses.Take(MaxCount));
    }

    /// <summary>Extracts the embedded certificates without validating them.</summary>
    /// <exception cref="CryptographicException">The extension or an embedded certificate is malformed.</exception>
    public static IReadOnlyList<X509Certificate2> Read(X509Certificate2 certificate)
    {
        if (certificate.Extensions[AuthorityInformationAccess] is not { } extension)
        {
            return [];
        }

        return
        [
            .. new X509AuthorityInformationAccessExtension(extension.RawData)
                .EnumerateCAIssuersUris()
                .Where(static address => address.StartsWith(Prefix, StringComparison.Ordinal))
                .Take(MaxCount)
                .Select(Load),
        ];
    }

    private static X509Certificate2 Load(string address)
    {
        byte[] content = new byte[address.Length];
        return Convert.TryFromBase64Chars(address.AsSpan(Prefix.Length), content, out int length)
            ? X509CertificateLoader.LoadCertificate(content.AsSpan(0, length))
            : throw new CryptographicException("its issuer URL is not valid");
    }
}
