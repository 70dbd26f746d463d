// SPDX-License-Identifier: Apache-2.0
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Google.Protobuf;
using Swarm.Rpc.Internal;

namespace Swarm.Rpc;

/// <summary>Puts cross certificates into the certificate that needs them, and reads them from there. Thread-safe.</summary>
/// <remarks>
/// TLS of Windows builds the chain that it sends itself, and TLS of macOS the chain that it has received. A cross certificate looks like a
/// root, so both can omit it. But the certificate of the peer always arrives. Its extension Authority Information Access (RFC 5280 §4.2.2.1)
/// lists addresses of issuers, and each cross certificate is a data URL (RFC 2397) there. SwarmKit ignores this extension.
/// </remarks>
internal static class EmbeddedIssuers
{
    private const string AuthorityInformationAccess = "1.3.6.1.5.5.7.1.1";
    private const string Prefix = "data:application/pkix-cert;base64,";

    // A longer path is never valid.
    private const int MaxCount = CertificatePathValidator.MaxDepth;

    /// <summary>Creates the extension for certificates in PEM.</summary>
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

    /// <summary>Reads the certificates in a certificate. They are not trusted.</summary>
    /// <exception cref="CryptographicException">The extension or one of the certificates is damaged.</exception>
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
            : throw new CryptographicException("the address of its issuer is not valid");
    }
}
