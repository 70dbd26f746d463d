// SPDX-License-Identifier: Apache-2.0
using System.Collections.ObjectModel;
using System.ComponentModel;
using System.Net.Security;
using System.Runtime.CompilerServices;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using Google.Protobuf;
using Swarm.Core;
using Swarm.Unix;

namespace Swarm.Rpc.Internal;

/// <summary>
/// The credentials of a node or client in the form that TLS needs. Each set of credentials is converted only once. Thread-safe.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class TlsMaterial
{
    private static readonly ConditionalWeakTable<IPeerCredentials, TlsMaterial> Opened = [];
    private static readonly ConditionalWeakTable<ByteString, IReadOnlyList<X509Certificate2>> OpenedRoots = [];

    private TlsMaterial(IPeerCredentials credentials)
    {
        IReadOnlyList<X509Certificate2> chain = PemCertificates.Read(credentials.Pair.CertificatePem);
        X509Certificate2 leaf;
        try
        {
            string pem = chain[0].ExportCertificatePem();
            leaf = TlsKeys.LoadPem(pem, Encoding.UTF8.GetString(credentials.Pair.KeyPem.Span));
        }
        catch (CryptographicException)
        {
            // Omit the inner exception to keep key material out of the logs.
            throw new SwarmException(SwarmErrorCode.FailedPrecondition, "the private key cannot be read");
        }

        Context = Build(StoreKey(leaf), [.. chain.Skip(1)]);
        Roots = OpenRoots(credentials.RootPem);
    }

    /// <summary>Gets the certificate, key and intermediate certificates to send.</summary>
    public SslStreamCertificateContext Context { get; }

    /// <summary>Gets the trusted root certificates.</summary>
    public IReadOnlyList<X509Certificate2> Roots { get; }

    /// <summary>Gets the TLS objects for these credentials.</summary>
    public static TlsMaterial Of(NodeCredentials credentials) => Of((IPeerCredentials)credentials);

    internal static TlsMaterial Of(IPeerCredentials credentials) => Opened.GetValue(credentials, static c => new TlsMaterial(c));

    /// <summary>Parses PEM-encoded root certificates. The results are shared and must not be disposed.</summary>
    public static IReadOnlyList<X509Certificate2> OpenRoots(ByteString pem) => OpenedRoots.GetValue(pem, static p =>
        {
            IReadOnlyList<X509Certificate2> roots = PemCertificates.Read(p, "root certificate");
            foreach (X509Certificate2 root in roots)
            {
                CertificateSignature.CacheKey(root);
            }

            return roots;
        });

    /// <summary>
    /// Creates a policy that keeps the platform's chain building minimal and offline, since its validation result is ignored.
    /// </summary>
    public static X509ChainPolicy OfflineChainPolicy() =>
        new()
        {
            RevocationMode = X509RevocationMode.NoCheck,
            TrustMode = X509ChainTrustMode.CustomRootTrust,
            DisableCertificateDownloads = true,
        };

    /// <summary>Gets the intermediate certificates that a peer sent during the handshake.</summary>
    public static IReadOnlyList<X509Certificate2> GetSent(X509Chain? chain) => chain is null ? [] : [.. chain.ChainPolicy.ExtraStore];

    /// <summary>Validates a peer's certificate.</summary>
    /// <returns>The reason the certificate was rejected, or null if it is trusted.</returns>
    public static string? Validate(
        X509Certificate? certificate,
        IReadOnlyList<X509Certificate2> sent,
        IReadOnlyList<X509Certificate2> roots,
        CertificatePurpose purpose,
        DateTimeOffset now
    )
    {
        if (certificate is not X509Certificate2 leaf)
        {
            return "it sent no certificate";
        }

        return CertificatePathValidator.FindProblem(leaf, sent, roots, purpose, now);
    }

    private static X509Certificate2 StoreKey(X509Certificate2 certificate)
    {
        try
        {
            return TlsKeys.Adopt(certificate);
        }
        catch (CryptographicException e)
        {
            throw new SwarmException(
                SwarmErrorCode.FailedPrecondition,
                $"the operating system cannot store the private key for TLS: {e.Message.TrimEnd('.')}. Use an account with a user profile.",
                e
            );
        }
    }

    private static SslStreamCertificateContext Build(X509Certificate2 leaf, X509Certificate2Collection intermediates)
    {
        var context = SslStreamCertificateContext.Create(leaf, intermediates, offline: true);
        if (intermediates.Count > 0 && context.IntermediateCertificates.Count < intermediates.Count)
        {
            // The platform treats a cross certificate (subject equal to issuer) as a root and does not send it.
            try
            {
                IntermediatesOf(context) = new ReadOnlyCollection<X509Certificate2>([.. intermediates]);
            }
            catch (MissingFieldException)
            {
                // This .NET runtime lacks the field. SwarmKit nodes that trust only the old root will reject this node until they receive
                // the new one.
            }
        }

        return context;
    }

    [UnsafeAccessor(UnsafeAccessorKind.Field, Name = "<IntermediateCertificates>k__BackingField")]
    private static extern ref ReadOnlyCollection<X509Certificate2> IntermediatesOf(SslStreamCertificateContext context);
}
