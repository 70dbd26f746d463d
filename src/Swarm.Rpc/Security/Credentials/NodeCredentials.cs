// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Google.Protobuf;
using Swarm.Api;
using Swarm.Core;
using Swarm.Rpc.Internal;

namespace Swarm.Rpc;

/// <summary>
/// A node's certificate, private key and trusted root. Instances are immutable, so renewal creates a new one. <see cref="ToString"/> never
/// reveals the key.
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

    /// <summary>Gets the PEM-encoded root certificates that this node trusts.</summary>
    public ByteString RootPem { get; }

    /// <summary>Gets the parsed certificate details.</summary>
    internal NodeCertificateInfo Info { get; }

    /// <summary>Gets the certificate digest computed by <see cref="PemCertificates.GetDigest"/>.</summary>
    internal string Digest => field ??= PemCertificates.GetDigest(Pair.CertificatePem);

    /// <summary>Gets the node ID.</summary>
    public string NodeId => Info.NodeId;

    /// <summary>Gets the cluster ID.</summary>
    public string Organization => Info.Organization;

    /// <summary>Gets the node's role.</summary>
    public NodeRole Role => Info.Role;

    /// <summary>Gets the time at which the certificate becomes valid.</summary>
    public DateTimeOffset NotBefore => Info.NotBefore;

    /// <summary>Gets the certificate's expiration time.</summary>
    public DateTimeOffset NotAfter => Info.NotAfter;

    /// <summary>Gets the certificate details that the node reports so that managers can track root rotation.</summary>
    /// <remarks>Intended for use by other Swarm packages only.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public NodeTLSInfo TlsInfo =>
        new()
        {
            TrustRoot = RootPem,
            CertIssuerSubject = Info.IssuerSubject,
            CertIssuerPublicKey = Info.IssuerPublicKey,
        };

    /// <summary>
    /// Creates credentials without checking whether the certificate is trusted. Use <see cref="CertificateIssuer.Verify"/> for that.
    /// </summary>
    /// <param name="issuer">The issuer used to parse the certificate.</param>
    /// <param name="pair">The certificate and its key.</param>
    /// <param name="rootPem">The root certificates to trust.</param>
    /// <exception cref="SwarmException">InvalidArgument: the certificate is not a node certificate or does not match the key.</exception>
    public static NodeCredentials Create(CertificateIssuer issuer, CertificateKeyPair pair, ByteString rootPem)
    {
        NodeCertificateInfo info = issuer.Read(pair.CertificatePem, rootPem);
        if (!issuer.MatchesKey(pair.CertificatePem, pair.KeyPem))
        {
            throw new SwarmException(SwarmErrorCode.InvalidArgument, "the private key does not match the node's certificate");
        }

        return new NodeCredentials(pair, rootPem, info);
    }

    /// <summary>Creates a copy of these credentials with different trusted roots.</summary>
    /// <param name="issuer">The issuer used to parse the certificate.</param>
    /// <param name="rootPem">The root certificates to trust.</param>
    /// <returns>The new credentials.</returns>
    /// <remarks>Intended for use by other Swarm packages only.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public NodeCredentials WithRoot(CertificateIssuer issuer, ByteString rootPem) => Create(issuer, Pair, rootPem);

    /// <inheritdoc/>
    public override string ToString() =>
        $"{SwarmRoleNames.OrganizationalUnit(Role)} {NodeId} of cluster {Organization}, valid until {NotAfter:u}";
}
