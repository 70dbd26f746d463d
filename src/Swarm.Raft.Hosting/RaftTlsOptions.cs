// SPDX-License-Identifier: Apache-2.0
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Swarm.Unix;
using Swarm.Unix.Internal;

namespace Swarm.Raft.Hosting;

/// <summary>The certificates for mutual TLS (mTLS) between the members of a <see cref="RaftGroup"/>, as objects or as files.</summary>
public sealed class RaftTlsOptions
{
    private X509Certificate2? _loadedCertificate;
    private X509Certificate2? _loadedCaCertificate;

    /// <summary>
    /// Gets or sets this member's certificate, including its private key. The default is null. Without a certificate, TLS is disabled, and
    /// the member can listen only on a loopback address unless <see cref="AllowUnauthenticated"/> is set.
    /// </summary>
    public X509Certificate2? Certificate { get; set; }

    /// <summary>
    /// Gets or sets the certificate of the CA that issued the member certificates. Required with <see cref="Certificate"/>. Anyone with a
    /// certificate from this CA can connect as any member, so use a dedicated CA for each group.
    /// </summary>
    public X509Certificate2? CaCertificate { get; set; }

    /// <summary>
    /// Gets or sets the path to this member's PEM or PFX certificate, as an alternative to <see cref="Certificate"/> for use in
    /// configuration. The default is null.
    /// </summary>
    public string? CertificatePath { get; set; }

    /// <summary>
    /// Gets or sets the path to the private key for a PEM certificate. If null (the default), the key is read from
    /// <see cref="CertificatePath"/>.
    /// </summary>
    public string? CertificateKeyPath { get; set; }

    /// <summary>Gets or sets the password for the PFX file or PEM key, or null (the default) if the key is not encrypted.</summary>
    public string? CertificatePassword { get; set; }

    /// <summary>
    /// Gets or sets the path to the PEM or DER CA certificate, as an alternative to <see cref="CaCertificate"/> for use in configuration. The
    /// default is null.
    /// </summary>
    public string? CaCertificatePath { get; set; }

    /// <summary>
    /// Gets or sets whether this member may listen beyond loopback without a certificate. Anyone who can reach the port can then read and
    /// modify the replicated state. The default is false.
    /// </summary>
    public bool AllowUnauthenticated { get; set; }

    internal X509Certificate2? EffectiveCertificate => Certificate ?? _loadedCertificate;

    internal X509Certificate2? EffectiveCaCertificate => CaCertificate ?? _loadedCaCertificate;

    internal void LoadFiles(List<string> errors)
    {
        _loadedCertificate = null;
        _loadedCaCertificate = null;

        // Treat an empty path as an error, so that a blank environment variable cannot silently disable TLS.
        if (CertificatePath is { } certificate)
        {
            RaftGroupOptions.Check(
                errors,
                Certificate is null,
                $"Tls.{nameof(CertificatePath)}",
                "and Certificate are both set. Remove one of them"
            );
            RaftGroupOptions.Try(errors, $"Tls.{nameof(CertificatePath)} '{certificate}'", () =>
                _loadedCertificate = LoadCertificate(certificate)
            );
        }
        else
        {
            RaftGroupOptions.Check(
                errors,
                CertificateKeyPath is null && CertificatePassword is null,
                $"Tls.{nameof(CertificatePath)}",
                "is required with CertificateKeyPath or CertificatePassword"
            );
        }

        if (CaCertificatePath is { } authority)
        {
            RaftGroupOptions.Check(
                errors,
                CaCertificate is null,
                $"Tls.{nameof(CaCertificatePath)}",
                $"and {nameof(CaCertificate)} are both set. Remove one of them"
            );
            RaftGroupOptions.Try(errors, $"Tls.{nameof(CaCertificatePath)} '{authority}'", () =>
                _loadedCaCertificate = LoadAuthority(ApplicationFolders.Resolve(authority))
            );
        }
    }

    // Certificates and PKCS#12 files are ASN.1 sequences that are too long for a one-byte length.
    private static bool IsDer(byte[] content) => content is [0x30, >= 0x80, ..];

    private static X509Certificate2 LoadAuthority(string file)
    {
        byte[] content = UserFiles.ReadBytes(file);
        return IsDer(content)
            ? X509CertificateLoader.LoadCertificate(content)
            : X509Certificate2.CreateFromPem(UserFiles.Decode(content, file));
    }

    private X509Certificate2 LoadCertificate(string path)
    {
        string file = ApplicationFolders.Resolve(path);
        string? key = CertificateKeyPath is null ? null : ApplicationFolders.Resolve(CertificateKeyPath);
        byte[] content = UserFiles.ReadBytes(file);
        return TlsKeys.Adopt(
            IsDer(content) ? TlsKeys.LoadPkcs12(content, CertificatePassword) : TlsKeys.LoadPemFiles(file, key ?? file, CertificatePassword)
        );
    }
}
