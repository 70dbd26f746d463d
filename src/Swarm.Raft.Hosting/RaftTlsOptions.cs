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
    private X509Certificate2? _loadedAuthority;

    /// <summary>
    /// Gets or sets the certificate of this member, with its private key. Null by default: no TLS. Then everyone who can connect to the
    /// port can read and change the replicated state.
    /// </summary>
    public X509Certificate2? Certificate { get; set; }

    /// <summary>
    /// Gets or sets the certificate of the authority that issued the certificates of all members. Required with <see cref="Certificate"/>.
    /// Every program with a certificate of this authority can connect as any member. So use a separate authority for each group.
    /// </summary>
    public X509Certificate2? Authority { get; set; }

    /// <summary>
    /// Gets or sets the path of a PEM or PFX file with the certificate of this member. Null by default. Use it instead of
    /// <see cref="Certificate"/> in a configuration.
    /// </summary>
    public string? CertificatePath { get; set; }

    /// <summary>
    /// Gets or sets the path of the private key for a PEM certificate. Null by default: the key is in <see cref="CertificatePath"/>.
    /// </summary>
    public string? CertificateKeyPath { get; set; }

    /// <summary>
    /// Gets or sets the password of the PFX file or of the PEM key. Null by default: the key is not encrypted.
    /// </summary>
    public string? CertificatePassword { get; set; }

    /// <summary>
    /// Gets or sets the path of a PEM or DER file with the certificate of the authority. Null by default. Use it instead of
    /// <see cref="Authority"/> in a configuration.
    /// </summary>
    public string? AuthorityPath { get; set; }

    internal X509Certificate2? UsedCertificate => Certificate ?? _loadedCertificate;

    internal X509Certificate2? UsedAuthority => Authority ?? _loadedAuthority;

    internal void LoadFiles(List<string> errors)
    {
        _loadedCertificate = null;
        _loadedAuthority = null;

        // An empty environment variable is an error, because it must not switch TLS off.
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

        if (AuthorityPath is { } authority)
        {
            RaftGroupOptions.Check(
                errors,
                Authority is null,
                $"Tls.{nameof(AuthorityPath)}",
                "and Authority are both set. Remove one of them"
            );
            RaftGroupOptions.Try(errors, $"Tls.{nameof(AuthorityPath)} '{authority}'", () =>
                _loadedAuthority = X509CertificateLoader.LoadCertificate(File.ReadAllBytes(ApplicationFolders.Resolve(authority)))
            );
        }
    }

    private X509Certificate2 LoadCertificate(string path)
    {
        string file = ApplicationFolders.Resolve(path);
        string? key = CertificateKeyPath is null ? null : ApplicationFolders.Resolve(CertificateKeyPath);
        byte[] content = File.ReadAllBytes(file);
        if (!PemEncoding.TryFindUtf8(content, out _))
        {
            return TlsKeys.Adopt(TlsKeys.LoadPkcs12(content, CertificatePassword));
        }

        return TlsKeys.Adopt(TlsKeys.LoadPemFiles(file, key ?? file, CertificatePassword));
    }
}
