// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Rpc;
using Swarm.Rpc.Internal;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>Loads the CA stored in the cluster object.</summary>
internal static class ClusterCaLoader
{
    /// <summary>Creates the CA from a cluster's root certificate and key.</summary>
    /// <param name="issuer">Signs certificates.</param>
    /// <param name="cluster">The cluster object, with its keys.</param>
    /// <param name="state">The cluster state, which may contain cross certificates for nodes that trust only a previous root.</param>
    /// <returns>The CA. During a root rotation, it signs with the new root.</returns>
    /// <exception cref="SwarmException"><see cref="SwarmErrorCode.FailedPrecondition"/>: the cluster has no key.</exception>
    public static ClusterCa Open(CertificateIssuer issuer, Cluster cluster, IStoreReader state) =>
        Open(issuer, cluster, FormerRoots.Read(state));

    /// <summary>Creates the CA from a cluster's root certificate and key.</summary>
    /// <param name="issuer">Signs certificates.</param>
    /// <param name="cluster">The cluster object, with its keys.</param>
    /// <param name="crossCertificates">The PEM-encoded cross certificates for nodes that trust only a previous root.</param>
    /// <returns>The CA. During a root rotation, it signs with the new root.</returns>
    /// <exception cref="SwarmException"><see cref="SwarmErrorCode.FailedPrecondition"/>: the cluster has no key.</exception>
    public static ClusterCa Open(CertificateIssuer issuer, Cluster cluster, ByteString crossCertificates)
    {
        RootCA root = cluster.RootCa ?? new RootCA();
        (ByteString certificate, ByteString key) = root.RootRotation is { } next ? (next.CaCert, next.CaKey) : (root.CaCert, root.CaKey);
        return !key.IsEmpty
            ? new ClusterCa(issuer, new CertificateKeyPair(certificate, key), root.CaCert, GetCrossCertificates(cluster, crossCertificates))
            : throw new SwarmException(
                SwarmErrorCode.FailedPrecondition,
                "this cluster has no CA signing key. Add an external CA with its root certificate: "
                    + "swarmctl cluster ca default --external-ca protocol=cfssl,url=https://…"
            );
    }

    /// <summary>Gets the chain to append to a new certificate so that all nodes trust it.</summary>
    /// <param name="cluster">The cluster object.</param>
    /// <param name="crossCertificates">The PEM-encoded cross certificates for nodes that trust only a previous root.</param>
    /// <returns>The PEM-encoded certificates, or an empty value if all nodes trust the signing root.</returns>
    public static ByteString GetCrossCertificates(Cluster cluster, ByteString crossCertificates) =>
        cluster.RootCa?.RootRotation is { } next
            ? ByteString.CopyFrom([.. next.CrossSignedCaCert.Span, .. crossCertificates.Span])
            : crossCertificates;

    /// <summary>
    /// Gets the roots that a new client must trust. During a root rotation, both are included so that the client keeps working afterward.
    /// </summary>
    /// <returns>The PEM-encoded root certificates.</returns>
    public static ByteString GetClientRoots(Cluster cluster) =>
        cluster.RootCa?.RootRotation is { } next
            ? ByteString.CopyFrom([.. cluster.RootCa.CaCert.Span, .. next.CaCert.Span])
            : cluster.RootCa?.CaCert ?? ByteString.Empty;

    /// <summary>Gets the digest of the newest root certificate. It identifies the root that new clients trust.</summary>
    /// <returns><c>sha256:</c> followed by 64 hexadecimal digits.</returns>
    public static string GetNewestRootDigest(Cluster cluster) =>
        ClusterCa.DigestOf(PemCertificates.Normalize(cluster.RootCa?.RootRotation?.CaCert ?? cluster.RootCa?.CaCert ?? ByteString.Empty));
}

/// <summary>Caches the CA until the root changes, because loading its key is much slower than signing. Thread-safe.</summary>
internal sealed class ClusterCaCache(CertificateIssuer issuer)
{
    private volatile Opened? _opened;

    /// <inheritdoc cref="ClusterCaLoader.Open(CertificateIssuer, Cluster, ByteString)"/>
    public ClusterCa Get(Cluster cluster, ByteString crossCertificates)
    {
        if (_opened is not { } opened || !Equals(opened.Root, cluster.RootCa) || !opened.CrossCertificates.Equals(crossCertificates))
        {
            _opened = opened = new Opened(cluster.RootCa, crossCertificates, ClusterCaLoader.Open(issuer, cluster, crossCertificates));
        }

        return opened.Authority;
    }

    private sealed record Opened(RootCA? Root, ByteString CrossCertificates, ClusterCa Authority);
}
