// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Rpc;
using Swarm.Rpc.Internal;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>Opens the certificate authority in the cluster object.</summary>
internal static class ClusterAuthority
{
    /// <summary>Creates the certificate authority from the root certificate and key of a cluster.</summary>
    /// <param name="issuer">Creates signatures.</param>
    /// <param name="cluster">The cluster object, with its keys.</param>
    /// <param name="state">The cluster state. It can contain cross certificates for nodes that trust only a former root.</param>
    /// <returns>The certificate authority. While the cluster changes its root, the new root signs.</returns>
    /// <exception cref="SwarmException"><see cref="SwarmErrorCode.FailedPrecondition"/>: the cluster has no key.</exception>
    public static ClusterCa Open(CertificateIssuer issuer, Cluster cluster, IStoreReader state) =>
        Open(issuer, cluster, FormerRoots.Read(state));

    /// <summary>Creates the certificate authority from the root certificate and key of a cluster.</summary>
    /// <param name="issuer">Creates signatures.</param>
    /// <param name="cluster">The cluster object, with its keys.</param>
    /// <param name="crossCertificates">The cross certificates for nodes that trust only a former root, in PEM.</param>
    /// <returns>The certificate authority. While the cluster changes its root, the new root signs.</returns>
    /// <exception cref="SwarmException"><see cref="SwarmErrorCode.FailedPrecondition"/>: the cluster has no key.</exception>
    public static ClusterCa Open(CertificateIssuer issuer, Cluster cluster, ByteString crossCertificates)
    {
        RootCA root = cluster.RootCa ?? new RootCA();
        (ByteString certificate, ByteString key) = root.RootRotation is { } next ? (next.CaCert, next.CaKey) : (root.CaCert, root.CaKey);
        return !key.IsEmpty
            ? new ClusterCa(issuer, new CertificateKeyPair(certificate, key), root.CaCert, GetCrossCertificates(cluster, crossCertificates))
            : throw new SwarmException(
                SwarmErrorCode.FailedPrecondition,
                "this cluster has no key to sign certificates. Add an external certificate authority with its root certificate: "
                    + "swarmctl cluster ca default --external-ca protocol=cfssl,url=https://…"
            );
    }

    /// <summary>Gets the certificates that must follow a new certificate, so that all nodes trust it.</summary>
    /// <param name="cluster">The cluster object.</param>
    /// <param name="crossCertificates">The cross certificates for nodes that trust only a former root, in PEM.</param>
    /// <returns>The certificates in PEM. Empty if all nodes trust the root that signs.</returns>
    public static ByteString GetCrossCertificates(Cluster cluster, ByteString crossCertificates) =>
        cluster.RootCa?.RootRotation is { } next
            ? ByteString.CopyFrom([.. next.CrossSignedCaCert.Span, .. crossCertificates.Span])
            : crossCertificates;

    /// <summary>
    /// Gets the roots that a new client must trust. While the cluster changes its root, these are both roots. So the client also works
    /// after the change.
    /// </summary>
    /// <returns>The root certificates in PEM.</returns>
    public static ByteString GetClientRoots(Cluster cluster) =>
        cluster.RootCa?.RootRotation is { } next
            ? ByteString.CopyFrom([.. cluster.RootCa.CaCert.Span, .. next.CaCert.Span])
            : cluster.RootCa?.CaCert ?? ByteString.Empty;

    /// <summary>Gets the digest of the newest root certificate. It identifies the root that new clients trust.</summary>
    /// <returns><c>sha256:</c> and 64 hexadecimal digits.</returns>
    public static string GetNewestRootDigest(Cluster cluster) =>
        ClusterCa.DigestOf(PemCertificates.Normalize(cluster.RootCa?.RootRotation?.CaCert ?? cluster.RootCa?.CaCert ?? ByteString.Empty));
}

/// <summary>Keeps the certificate authority until the root changes. Reading its key takes much longer than a signature. Thread-safe.</summary>
internal sealed class AuthorityCache(CertificateIssuer issuer)
{
    private volatile Opened? _opened;

    /// <inheritdoc cref="ClusterAuthority.Open(CertificateIssuer, Cluster, ByteString)"/>
    public ClusterCa Get(Cluster cluster, ByteString crossCertificates)
    {
        if (_opened is not { } opened || !Equals(opened.Root, cluster.RootCa) || !opened.CrossCertificates.Equals(crossCertificates))
        {
            _opened = opened = new Opened(cluster.RootCa, crossCertificates, ClusterAuthority.Open(issuer, cluster, crossCertificates));
        }

        return opened.Authority;
    }

    private sealed record Opened(RootCA? Root, ByteString CrossCertificates, ClusterCa Authority);
}
