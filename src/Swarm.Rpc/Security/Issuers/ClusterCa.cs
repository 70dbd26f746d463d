// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Security.Cryptography;
using Google.Protobuf;
using Swarm.Api;
using Swarm.Core;
using Swarm.Rpc.Internal;

namespace Swarm.Rpc;

/// <summary>
/// The certificate authority of a cluster. It creates join tokens and issues certificates. Immutable and thread-safe.
/// </summary>
public sealed class ClusterCa
{
    /// <summary>The time by which the validity of a certificate starts in the past: 1 h. It allows clocks to differ.</summary>
    /// <remarks>Only for other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public static readonly TimeSpan Backdate = TimeSpan.FromHours(1);

    private readonly CertificateIssuer _issuer;
    private readonly CertificateKeyPair _root;
    private readonly ByteString _crossCertificatesPem;

    /// <summary>Creates a certificate authority from an existing root.</summary>
    /// <param name="issuer">Creates keys and signatures.</param>
    /// <param name="root">The root certificate and its key.</param>
    /// <exception cref="SwarmException">FailedPrecondition: the key does not belong to the certificate.</exception>
    public ClusterCa(CertificateIssuer issuer, CertificateKeyPair root)
        : this(issuer, root, root.CertificatePem, ByteString.Empty) { }

    /// <summary>
    /// Creates a certificate authority for a cluster that changes its root, or has changed it. New certificates contain the cross
    /// certificates. So nodes that trust only an earlier root accept them.
    /// </summary>
    /// <param name="issuer">Creates keys and signatures.</param>
    /// <param name="root">The root certificate that signs, with its key.</param>
    /// <param name="trustedPem">The root certificate that the nodes of the cluster trust now, in PEM.</param>
    /// <param name="crossCertificatesPem">
    /// Certificates for newer roots that older roots signed, in PEM. The newest must be the first. Can be empty.
    /// </param>
    /// <exception cref="SwarmException">FailedPrecondition: the key does not belong to the certificate.</exception>
    public ClusterCa(CertificateIssuer issuer, CertificateKeyPair root, ByteString trustedPem, ByteString crossCertificatesPem)
    {
        if (!issuer.IsKeyOf(root.CertificatePem, root.KeyPem))
        {
            throw new SwarmException(
                SwarmErrorCode.FailedPrecondition,
                "the root key does not belong to the root certificate. Use a key and a certificate that were created together."
            );
        }

        _issuer = issuer;
        _root = root;
        _crossCertificatesPem = crossCertificatesPem;
        CertificatePem = trustedPem;
        Digest = DigestOf(trustedPem);
    }

    /// <summary>Gets the root certificate in PEM, with exactly the bytes that joining nodes receive.</summary>
    public ByteString CertificatePem { get; }

    /// <summary>Gets the key that signs, in PEM. This is a secret.</summary>
    public ByteString KeyPem => _root.KeyPem;

    /// <summary>Gets the SHA-256 hash of the root certificate's PEM bytes, as <c>sha256:HEX</c>.</summary>
    /// <remarks>Only for other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public string Digest { get; }

    /// <summary>Creates a certificate authority with a new root.</summary>
    /// <param name="issuer">Creates keys and signatures.</param>
    /// <returns>The certificate authority. Its root is valid for 20 years.</returns>
    public static ClusterCa Create(CertificateIssuer issuer, DateTimeOffset now) => new(issuer, issuer.CreateRoot(now));

    /// <summary>Computes the digest of a root certificate in the form that cluster objects contain.</summary>
    /// <param name="rootPem">The exact PEM bytes.</param>
    /// <returns><c>sha256:</c> and 64 hexadecimal digits.</returns>
    /// <remarks>Only for other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public static string DigestOf(ByteString rootPem) => "sha256:" + Convert.ToHexStringLower(SHA256.HashData(rootPem.Span));

    /// <summary>Creates a join token with a new secret. To rotate a token, create a new one.</summary>
    public JoinToken CreateToken() => JoinToken.Create(CertificatePem, _issuer.CreateTokenSecret());

    /// <summary>Creates the secret for a key that the nodes of the cluster share.</summary>
    /// <returns>16 random bytes.</returns>
    public byte[] CreateSecret() => _issuer.CreateTokenSecret();

    /// <summary>Issues a node certificate.</summary>
    /// <param name="requestPem">The node's certificate request.</param>
    /// <param name="nodeId">The id of the node.</param>
    /// <param name="role">The role of the node.</param>
    /// <param name="organization">The id of the cluster.</param>
    /// <param name="validity">
    /// How long the certificate is valid from now. The minimum is <see cref="SwarmDefaults.MinNodeCertificateExpiry"/>: shorter values are
    /// increased to it.
    /// </param>
    /// <param name="now">The current time. The validity starts <see cref="Backdate"/> earlier.</param>
    /// <returns>The certificate in PEM.</returns>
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

    /// <summary>Issues a client certificate. A client is a program that may call the control API but is not a node.</summary>
    /// <param name="requestPem">The client's certificate request.</param>
    /// <param name="clientId">The id of the client.</param>
    /// <param name="unit">One of the <see cref="SwarmRoleNames"/> of clients.</param>
    /// <param name="organization">The id of the cluster.</param>
    /// <param name="validity">How long the certificate is valid from now. It ends at the latest with the root certificate.</param>
    /// <param name="now">The current time. The validity starts <see cref="Backdate"/> earlier.</param>
    /// <returns>The certificate in PEM.</returns>
    /// <exception cref="SwarmException">InvalidArgument: the request is not valid.</exception>
    /// <remarks>Only for other Swarm packages.</remarks>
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
        if (unit is not (SwarmRoleNames.Client or SwarmRoleNames.ReadOnlyClient or SwarmRoleNames.RestrictedClient))
        {
            throw new ArgumentOutOfRangeException(nameof(unit));
        }

        return Issue(requestPem, new CertificateSubject(organization, unit, clientId), validity, now);
    }

    /// <summary>
    /// Creates a key and issues a certificate for the node of this process. The first manager of a cluster uses this method for itself.
    /// </summary>
    /// <param name="nodeId">The id of the node.</param>
    /// <param name="role">The role of the node.</param>
    /// <param name="organization">The id of the cluster.</param>
    /// <param name="validity">How long the certificate is valid from now.</param>
    public NodeCredentials IssueCredentials(string nodeId, NodeRole role, string organization, TimeSpan validity, DateTimeOffset now)
    {
        CertificateKeyPair request = _issuer.CreateRequest();
        ByteString certificate = IssueNodeCertificate(request.CertificatePem, nodeId, role, organization, validity, now);
        return NodeCredentials.Create(_issuer, new CertificateKeyPair(certificate, request.KeyPem), CertificatePem);
    }

    /// <summary>Creates a key and issues a certificate for a client.</summary>
    /// <param name="clientId">The id of the client.</param>
    /// <param name="isReadOnly">Whether the client may only read.</param>
    /// <param name="organization">The id of the cluster.</param>
    /// <param name="validity">How long the certificate is valid from now.</param>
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
