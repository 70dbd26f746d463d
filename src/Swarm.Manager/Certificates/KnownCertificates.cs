// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Rpc;
using Swarm.Rpc.Internal;

namespace Swarm.Manager;

/// <summary>
/// Recognizes a node's most recent certificate. Managers accept it even after it expires or the root is rotated, so that a node can renew
/// after a long time offline. A signature from a previous root is not enough.
/// </summary>
internal static class KnownCertificates
{
    /// <summary>
    /// The engine label that holds the digest of the certificate a node is still using after a newer one was issued, which it may not have
    /// received. The label is removed when the node opens a session with the new certificate.
    /// </summary>
    public const string Label = "swarm.ext.v1.former-certificate";

    private static readonly TimeSpan NewNodeTime = TimeSpan.FromSeconds(5);

    /// <summary>Checks whether a certificate is a node's most recent one.</summary>
    /// <param name="issuer">Reads the certificate.</param>
    /// <param name="node">The node, or null if it was removed.</param>
    /// <param name="certificatePem">The certificate, optionally followed by its chain.</param>
    /// <returns>
    /// True if this is the last certificate issued to the node, or if it matches <see cref="Label"/> and grants no more than the node's
    /// current role.
    /// </returns>
    public static bool Contains(CertificateIssuer issuer, Node? node, ByteString certificatePem)
    {
        if (node is null)
        {
            return false;
        }

        string digest = PemCertificates.GetDigest(certificatePem);
        return IsIssued(node, digest)
            || (
                node.Description is { } description
                && GetLabel(description) == digest
                && IsWithinRole(node, issuer.ReadSubject(certificatePem).Subject.OrganizationalUnit)
            );
    }

    /// <summary>Checks whether a peer's certificate was issued after the one stored for its node.</summary>
    public static bool IsNewer(CertificateIssuer issuer, Node? node, PeerIdentity peer, DateTimeOffset now)
    {
        if (node?.Certificate is not { } stored || stored.Status?.State == IssuanceStatus.Types.State.Pending)
        {
            return true;
        }

        if (stored.Certificate_.IsEmpty)
        {
            // A renewal is pending. A demoted manager can request one at any time, so that alone proves nothing.
            return peer.NotBefore + ClusterCa.Backdate > node.Meta?.UpdatedAt.ToTime();
        }

        DateTimeOffset validFrom = issuer.ReadSubject(stored.Certificate_).NotBefore;
        if (IsIssued(node, peer.CertificateDigest))
        {
            return false;
        }

        // Certificate times have one-second resolution. Accept a tie only for a new node, which may be promoted within its first second,
        // because any node can force a tie by renewing twice.
        bool isNewNode = validFrom + ClusterCa.Backdate - node.Meta?.CreatedAt.ToTime() < NewNodeTime;

        // A stored time in the future came from a bad clock and can't be used for ordering.
        return peer.NotBefore > validFrom || (peer.NotBefore == validFrom && isNewNode) || validFrom > now;
    }

    // A demoted manager may still have its manager certificate.
    private static bool IsWithinRole(Node node, string role) =>
        role == SwarmRoleNames.Worker || (role == SwarmRoleNames.Manager && node.Role == NodeRole.Manager);

    /// <summary>Records which certificate a node is using before it is issued a new one.</summary>
    /// <param name="digest">
    /// The digest of the certificate that the node authenticated with. If empty, the last known certificate is assumed.
    /// </param>
    /// <returns>The updated node, or the same instance if nothing changed.</returns>
    public static Node RecordCurrent(Node node, string digest)
    {
        if (node.Description is not { } description)
        {
            return node;
        }

        string former = GetLabel(description);
        string used;
        if (digest.Length > 0)
        {
            used = digest;
        }
        else if (former.Length > 0 || node.Certificate is not { Certificate_.IsEmpty: false } issued)
        {
            used = former;
        }
        else
        {
            used = PemCertificates.GetDigest(issued.Certificate_);
        }

        return used == former ? node : node.WithDescription(WithLabel(description, used));
    }

    /// <summary>Records the session's certificate in the description that the node sent.</summary>
    /// <param name="sent">The description. If it already contains <see cref="Label"/>, the label is replaced.</param>
    /// <param name="digest">The digest of the certificate that the node authenticated with, or an empty string if unknown.</param>
    public static NodeDescription AddSession(NodeDescription sent, string digest) =>
        GetLabel(sent) == digest ? sent : WithLabel(sent, digest);

    /// <summary>
    /// Keeps <see cref="Label"/> until the node uses its most recently issued certificate. Without the label, managers could reject the
    /// node when it reconnects to fetch that certificate.
    /// </summary>
    /// <returns>The description to store.</returns>
    public static NodeDescription Complete(Node stored, NodeDescription next)
    {
        string used = GetLabel(next);
        string label;
        if (used.Length == 0 && stored.Description is { } last)
        {
            label = GetLabel(last);
        }
        else if (IsIssued(stored, used))
        {
            label = "";
        }
        else
        {
            label = used;
        }

        return label == used ? next : WithLabel(next, label);
    }

    private static bool IsIssued(Node node, string digest) =>
        node.Certificate is { Certificate_.IsEmpty: false } issued && PemCertificates.GetDigest(issued.Certificate_) == digest;

    private static string GetLabel(NodeDescription description) => description.Engine?.Labels.GetValueOrDefault(Label) ?? "";

    private static NodeDescription WithLabel(NodeDescription description, string digest)
    {
        // Our nodes and Docker's always describe an engine. Don't add one, because the scheduler treats an engine without plugins
        // differently from no engine.
        if (description.Engine is null)
        {
            return description;
        }

        EngineDescription engine = description.Engine.Clone();
        engine.Labels.Remove(Label);
        if (digest.Length > 0)
        {
            engine.Labels.Add(Label, digest);
        }

        return description.WithEngine(engine);
    }
}
