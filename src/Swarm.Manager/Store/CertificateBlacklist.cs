// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf.WellKnownTypes;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>Blocks certificates of removed nodes and revoked clients. All managers reject them. Thread-safe.</summary>
/// <remarks>
/// A node can have several valid certificates: each renewal creates a new one. The state contains only the newest. An older certificate can
/// expire later, if the validity period of the cluster was longer at that time. So <see cref="ChangeSpec"/> stores when the last
/// certificate with a longer validity expires. It is an entry of the blacklist with the key <see cref="EarlierValidityKey"/>.
/// </remarks>
internal static class CertificateBlacklist
{
    /// <summary>
    /// The key of the entry that does not block a certificate. Its expiry time is the end of all certificates that were issued before the
    /// validity period was shortened.
    /// </summary>
    public const string EarlierValidityKey = "swarm.ext.v1.earlier-validity";

    /// <summary>Blocks the certificates with an id. A controller removes the entry some time after the expiry time.</summary>
    /// <param name="cluster">The cluster object in this transaction.</param>
    /// <param name="id">The id in the certificates.</param>
    /// <param name="expiry">
    /// The expiry time of the last certificate with this id. Null if it is unknown. Then the entry stays forever. If the id is already
    /// blocked, the later time counts.
    /// </param>
    public static void Add(IStoreTransaction tx, Cluster cluster, string id, Timestamp? expiry)
    {
        ArgumentNullException.ThrowIfNull(tx);
        ArgumentNullException.ThrowIfNull(cluster);
        ArgumentException.ThrowIfNullOrEmpty(id);
        tx.Update(With(cluster, id, expiry));
    }

    /// <summary>Blocks all certificates of a node until the last of them has expired.</summary>
    /// <param name="cluster">The cluster object in this transaction.</param>
    /// <param name="nodeId">The id of the node.</param>
    /// <param name="notAfter">The expiry time of the node's newest certificate. Null if it is unknown.</param>
    public static void AddNode(IStoreTransaction tx, Cluster cluster, string nodeId, DateTimeOffset? notAfter = null)
    {
        ArgumentNullException.ThrowIfNull(tx);
        ArgumentNullException.ThrowIfNull(cluster);
        DateTimeOffset last = tx.Now.ToDateTimeOffset().After(GetValidity(cluster.Spec));
        if (notAfter > last)
        {
            last = notAfter.Value;
        }

        if (
            cluster.BlacklistedCertificates.TryGetValue(EarlierValidityKey, out BlacklistedCertificate? earlier)
            && earlier.Expiry.ToTime() is { } end
            && end > last
        )
        {
            last = end;
        }

        Add(tx, cluster, nodeId, Timestamp.FromDateTimeOffset(last));
    }

    /// <summary>
    /// Changes the spec of a cluster. If this shortens the validity period of certificates, the result contains when the last certificate
    /// with the longer period expires.
    /// </summary>
    /// <param name="cluster">The stored cluster object. It does not change.</param>
    /// <param name="spec">The new spec.</param>
    /// <returns>A copy of the cluster object with the new spec.</returns>
    public static Cluster ChangeSpec(Cluster cluster, ClusterSpec spec, DateTimeOffset now)
    {
        ArgumentNullException.ThrowIfNull(cluster);
        ArgumentNullException.ThrowIfNull(spec);
        TimeSpan before = GetValidity(cluster.Spec);
        Cluster changed = cluster.WithSpec(spec);
        return GetValidity(spec) < before ? With(changed, EarlierValidityKey, Timestamp.FromDateTimeOffset(now.After(before))) : changed;
    }

    // The certificate authority increases shorter periods to the minimum.
    private static TimeSpan GetValidity(ClusterSpec? spec)
    {
        TimeSpan validity = (spec?.CaConfig?.NodeCertExpiry).OrDefault(SwarmDefaults.NodeCertificateExpiry);
        return validity < SwarmDefaults.MinNodeCertificateExpiry ? SwarmDefaults.MinNodeCertificateExpiry : validity;
    }

    private static Cluster With(Cluster cluster, string id, Timestamp? expiry)
    {
        var entries = new SortedDictionary<string, BlacklistedCertificate>(cluster.BlacklistedCertificates, StringComparer.Ordinal);
        if (!entries.TryGetValue(id, out BlacklistedCertificate? known) || (known.Expiry.ToTime() is { } end && !(expiry.ToTime() <= end)))
        {
            entries[id] = new BlacklistedCertificate { Expiry = expiry };
        }

        return cluster.WithBlacklistedCertificates(entries);
    }
}
