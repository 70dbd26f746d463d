// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf.WellKnownTypes;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>Blocks the certificates of removed nodes and revoked clients on all managers. Thread-safe.</summary>
/// <remarks>
/// Renewal can leave a node with several valid certificates, but only the newest is stored. If the cluster's validity period has been
/// shortened, an older one may outlive it. <see cref="ChangeSpec"/> therefore records when the last longer-lived certificate expires, in
/// the blacklist entry keyed by <see cref="EarlierValidityKey"/>.
/// </remarks>
internal static class CertificateBlacklist
{
    /// <summary>
    /// The key of a sentinel entry that blocks nothing. It expires once all certificates issued before the validity period was shortened
    /// have expired.
    /// </summary>
    public const string EarlierValidityKey = "swarm.ext.v1.earlier-validity";

    /// <summary>Blocks all certificates issued to an ID. A controller prunes the entry some time after it expires.</summary>
    /// <param name="cluster">The cluster object in this transaction.</param>
    /// <param name="id">The ID that the certificates were issued to.</param>
    /// <param name="expiry">
    /// When the last of the certificates expires, or null if unknown, which makes the entry permanent. If the ID is already blocked, the
    /// later time wins.
    /// </param>
    public static void Add(IStoreTransaction tx, Cluster cluster, string id, Timestamp? expiry)
    {
        ArgumentNullException.ThrowIfNull(tx);
        ArgumentNullException.ThrowIfNull(cluster);
        ArgumentException.ThrowIfNullOrEmpty(id);
        tx.Update(With(cluster, id, expiry));
    }

    /// <summary>Blocks all of a node's certificates until the last one expires.</summary>
    /// <param name="cluster">The cluster object in this transaction.</param>
    /// <param name="nodeId">The node ID.</param>
    /// <param name="notAfter">When the node's newest certificate expires, or null if unknown.</param>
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
    /// Applies a new cluster spec. If it shortens the certificate validity period, also records when the last longer-lived certificate
    /// expires.
    /// </summary>
    /// <param name="cluster">The stored cluster object, which is not modified.</param>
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

    // The CA raises shorter validity periods to the minimum.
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
