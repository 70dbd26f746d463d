// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Google.Protobuf;
using Swarm.Api;
using Swarm.Core;
using Swarm.Rpc.Internal;

namespace Swarm.Rpc;

/// <summary>
/// The identity of a node: its certificate, its key and the root certificate that it trusts. Immutable: a renewal creates a new object.
/// <see cref="ToString"/> never returns the key.
/// </summary>
public sealed class NodeCredentials : IPeerCredentials
{
    private NodeCredentials(CertificateKeyPair pair, ByteString rootPem, NodeCertificateInfo info)
    {
        Pair = pair;
        RootPem = rootPem;
        Info = info;
    }

    /// <inheritdoc/>
    public CertificateKeyPair Pair { get; }

    /// <summary>Gets the root certificates that this node trusts, in PEM.</summary>
    public ByteString RootPem { get; }

    /// <summary>Gets the content of the certificate.</summary>
    internal NodeCertificateInfo Info { get; }

    /// <summary>Gets the digest of the certificate, from <see cref="PemCertificates.GetDigest"/>.</summary>
    internal string Digest => field ??= PemCertificates.GetDigest(Pair.CertificatePem);

    /// <summary>Gets the id of the node.</summary>
    public string NodeId => Info.NodeId;

    /// <summary>Gets the id of the cluster.</summary>
    public string Organization => Info.Organization;

    /// <summary>Gets the role of the node.</summary>
    public NodeRole Role => Info.Role;

    /// <summary>Gets the start of the validity.</summary>
    public DateTimeOffset NotBefore => Info.NotBefore;

    /// <summary>Gets the end of the validity.</summary>
    public DateTimeOffset NotAfter => Info.NotAfter;

    /// <summary>
    /// Gets the information about the certificate that a node sends to managers. With it, managers can follow a root rotation.
    /// </summary>
    /// <remarks>Only for other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public NodeTLSInfo TlsInfo =>
        new()
        {
            TrustRoot = RootPem,
            CertIssuerSubject = Info.IssuerSubject,
            CertIssuerPublicKey = Info.IssuerPublicKey,
        };

    /// <summary>
    /// Creates credentials. Does not check whether the certificate is trusted. To check this, use <see cref="CertificateIssuer.Verify"/>.
    /// </summary>
    /// <param name="issuer">Reads the certificate.</param>
    /// <param name="pair">The certificate and its key.</param>
    /// <param name="rootPem">The root certificates to trust.</param>
    /// <exception cref="SwarmException">InvalidArgument: this is not a node certificate, or the key does not belong to it.</exception>
    public static NodeCredentials Create(CertificateIssuer issuer, CertificateKeyPair pair, ByteString rootPem)
    {
        NodeCertificateInfo info = issuer.Read(pair.CertificatePem, rootPem);
        if (!issuer.IsKeyOf(pair.CertificatePem, pair.KeyPem))
        {
            throw new SwarmException(SwarmErrorCode.InvalidArgument, "the private key does not belong to the node's certificate");
        }

        return new NodeCredentials(pair, rootPem, info);
    }

    /// <summary>Creates credentials with the same certificate and other root certificates.</summary>
    /// <param name="issuer">Reads the certificate.</param>
    /// <param name="rootPem">The root certificates to trust.</param>
    /// <returns>The new credentials.</returns>
    /// <remarks>Only for other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public NodeCredentials WithRoot(CertificateIssuer issuer, ByteString rootPem) => Create(issuer, Pair, rootPem);

    /// <inheritdoc/>
    public override string ToString() =>
        $"{SwarmRoleNames.OrganizationalUnit(Role)} {NodeId} of cluster {Organization}, valid until {NotAfter:u}";
}
