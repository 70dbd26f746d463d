// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Security.Cryptography;
using Google.Protobuf;
using Swarm.Api;
using Swarm.Core;
using Swarm.Rpc.Internal;

namespace Swarm.Rpc;

/// <summary>A cluster's certificate authority (CA), which creates join tokens and issues certificates. Immutable and thread-safe.</summary>
public sealed class ClusterCa
{
    /// <summary>How far certificates are backdated to allow for clock skew (1 hour).</summary>
    /// <remarks>Intended for use by other Swarm packages only.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public static readonly TimeSpan Backdate = TimeSpan.FromHours(1);

    private readonly CertificateIssuer _issuer;
    private readonly CertificateKeyPair _root;
    private readonly ByteString _crossCertificatesPem;

    /// <summary>Creates a certificate authority from an existing root.</summary>
    /// <param name="issuer">Creates keys and signatures.</param>
    /// <param name="root">The root certificate and its key.</param>
    /// <exception cref="SwarmException">FailedPrecondition: the key does not match the certificate.</exception>
    public ClusterCa(CertificateIssuer issuer, CertificateKeyPair root)
        : this(issuer, root, root.CertificatePem, ByteString.Empty) { }

    /// <summary>
    /// Creates a CA for use during or after a root rotation. Issued certificates include the cross certificates, so nodes that trust only
    /// an earlier root still accept them.
    /// </summary>
    /// <param name="issuer">Creates keys and signatures.</param>
    /// <param name="root">The signing root certificate and its key.</param>
    /// <param name="trustedPem">The PEM-encoded root certificate that the cluster's nodes currently trust.</param>
    /// <param name="crossCertificatesPem">
    /// The PEM-encoded certificates of newer roots cross-signed by older ones, newest first. Can be empty.
    /// </param>
    /// <exception cref="SwarmException">FailedPrecondition: the key does not match the certificate.</exception>
    public ClusterCa(CertificateIssuer issuer, CertificateKeyPair root, ByteString trustedPem, ByteString crossCertificatesPem)
    {
        if (!issuer.MatchesKey(root.CertificatePem, root.KeyPem))
        {
            throw new SwarmException(
                SwarmErrorCode.FailedPrecondition,
                "the root key does not match the root certificate. Use a key and certificate that were created together."
            );
        }

        _issuer = issuer;
        _root = root;
        _crossCertificatesPem = crossCertificatesPem;
        CertificatePem = trustedPem;
        Digest = DigestOf(trustedPem);
    }

    /// <summary>Gets the PEM-encoded root certificate, exactly as joining nodes receive it.</summary>
    public ByteString CertificatePem { get; }

    /// <summary>Gets the PEM-encoded signing key. Treat it as a secret.</summary>
    public ByteString KeyPem => _root.KeyPem;

    /// <summary>Gets the SHA-256 hash of the root certificate's PEM bytes, as <c>sha256:HEX</c>.</summary>
    /// <remarks>Intended for use by other Swarm packages only.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public string Digest { get; }

    /// <summary>Creates a certificate authority with a new root.</summary>
    /// <param name="issuer">Creates keys and signatures.</param>
    /// <returns>The certificate authority. Its root is valid for 20 years.</returns>
    public static ClusterCa Create(CertificateIssuer issuer, DateTimeOffset now) => new(issuer, issuer.CreateRoot(now));

    /// <summary>Computes a root certificate's digest in the format stored in the cluster object.</summary>
    /// <param name="rootPem">The exact PEM bytes.</param>
    /// <returns><c>sha256:</c> followed by 64 hexadecimal digits.</returns>
    /// <remarks>Intended for use by other Swarm packages only.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public static string DigestOf(ByteString rootPem) => "sha256:" + Convert.ToHexStringLower(SHA256.HashData(rootPem.Span));

    /// <summary>Creates a join token with a new secret. To rotate a token, create a new one.</summary>
    public JoinToken CreateToken() => JoinToken.Create(CertificatePem, _issuer.CreateTokenSecret());

    /// <summary>Generates the secret for a cluster-wide shared key.</summary>
    /// <returns>16 random bytes.</returns>
    public byte[] CreateSecret() => _issuer.CreateTokenSecret();

    /// <summary>Issues a node certificate.</summary>
    /// <param name="requestPem">The node's certificate request.</param>
    /// <param name="nodeId">The node ID.</param>
    /// <param name="role">The node's role.</param>
    /// <param name="organization">The cluster ID.</param>
    /// <param name="validity">
    /// The certificate lifetime. Values below <see cref="SwarmDefaults.MinNodeCertificateExpiry"/> are raised to that minimum.
    /// </param>
    /// <param name="now">The current time. The validity period starts <see cref="Backdate"/> earlier.</param>
    /// <returns>The PEM-encoded certificate.</returns>
    /// <exception cref="SwarmException">InvalidArgument: the request is not valid.</exception>
    public ByteString IssueNodeCertificate(
        ByteString requestPem,
        string nodeId,
        NodeRole role,
        string organization,
        TimeSpan validity,
        DateTimeOffset now
    )
    {
        ArgumentException.ThrowIfNullOrEmpty(nodeId);
        ArgumentException.ThrowIfNullOrEmpty(organization);
        TimeSpan life = validity < SwarmDefaults.MinNodeCertificateExpiry ? SwarmDefaults.MinNodeCertificateExpiry : validity;
        return Issue(requestPem, new CertificateSubject(organization, SwarmRoleNames.OrganizationalUnit(role), nodeId), life, now);
    }

    /// <summary>Issues a certificate for a client, an application that calls the control API without being a node.</summary>
    /// <param name="requestPem">The client's certificate request.</param>
    /// <param name="clientId">The client ID.</param>
    /// <param name="unit">One of the client roles in <see cref="SwarmRoleNames"/>.</param>
    /// <param name="organization">The cluster ID.</param>
    /// <param name="validity">The certificate lifetime, capped at the root certificate's expiration.</param>
    /// <param name="now">The current time. The validity period starts <see cref="Backdate"/> earlier.</param>
    /// <returns>The PEM-encoded certificate.</returns>
    /// <exception cref="SwarmException">InvalidArgument: the request is not valid.</exception>
    /// <remarks>Intended for use by other Swarm packages only.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public ByteString IssueClientCertificate(
        ByteString requestPem,
        string clientId,
        string unit,
        string organization,
        TimeSpan validity,
        DateTimeOffset now
    )
    {
        ArgumentException.ThrowIfNullOrEmpty(clientId);
        ArgumentException.ThrowIfNullOrEmpty(organization);
        if (
            unit
            is not (
                SwarmRoleNames.Client
                or SwarmRoleNames.ReadOnlyClient
                or SwarmRoleNames.RestrictedClient
                or SwarmRoleNames.SandboxClient
            )
        )
        {
            throw new ArgumentOutOfRangeException(nameof(unit));
        }

        return Issue(requestPem, new CertificateSubject(organization, unit, clientId), validity, now);
    }

    /// <summary>Generates a key and issues a certificate for the local node. Used to bootstrap a cluster's first manager.</summary>
    /// <param name="nodeId">The node ID.</param>
    /// <param name="role">The node's role.</param>
    /// <param name="organization">The cluster ID.</param>
    /// <param name="validity">The certificate lifetime.</param>
    public NodeCredentials IssueCredentials(string nodeId, NodeRole role, string organization, TimeSpan validity, DateTimeOffset now)
    {
        CertificateKeyPair request = _issuer.CreateRequest();
        ByteString certificate = IssueNodeCertificate(request.CertificatePem, nodeId, role, organization, validity, now);
        return NodeCredentials.Create(_issuer, new CertificateKeyPair(certificate, request.KeyPem), CertificatePem);
    }

    /// <summary>Creates a key and issues a certificate for a client.</summary>
    /// <param name="clientId">The client ID.</param>
    /// <param name="isReadOnly">Whether the client has read-only access.</param>
    /// <param name="organization">The cluster ID.</param>
    /// <param name="validity">The certificate lifetime.</param>
    public ClientCredentials IssueClientCredentials(
        string clientId,
        bool isReadOnly,
        string organization,
        TimeSpan validity,
        DateTimeOffset now
    )
    {
        CertificateKeyPair request = _issuer.CreateRequest();
        string unit = isReadOnly ? SwarmRoleNames.ReadOnlyClient : SwarmRoleNames.Client;
        ByteString certificate = IssueClientCertificate(request.CertificatePem, clientId, unit, organization, validity, now);
        return ClientCredentials.Create(_issuer, new CertificateKeyPair(certificate, request.KeyPem), CertificatePem);
    }

    private ByteString Issue(ByteString requestPem, CertificateSubject subject, TimeSpan validity, DateTimeOffset now)
    {
        ByteString certificate = _issuer.Issue(_root, requestPem, subject, now - Backdate, now + validity, _crossCertificatesPem);
        return _crossCertificatesPem.IsEmpty ? certificate : ByteString.CopyFrom([.. certificate.Span, .. _crossCertificatesPem.Span]);
    }
}
