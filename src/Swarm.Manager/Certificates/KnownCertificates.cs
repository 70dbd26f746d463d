// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Rpc;
using Swarm.Rpc.Internal;

namespace Swarm.Manager;

/// <summary>
/// Recognizes the last certificate of a node. Managers accept it after it has expired, or after the cluster has changed its root. So a node
/// that was off for a long time can get a new certificate. The key of a former root is not sufficient for this.
/// </summary>
internal static class KnownCertificates
{
    /// <summary>
    /// The engine label with the digest of the certificate that the node uses, if the cluster has issued a newer certificate to it. The node
    /// may not have received the new certificate. The label disappears when the node opens a session with the new certificate.
    /// </summary>
    public const string Label = "swarm.ext.v1.former-certificate";

    private static readonly TimeSpan NewNodeTime = TimeSpan.FromSeconds(5);

    /// <summary>Checks whether a certificate is the last certificate of a node.</summary>
    /// <param name="issuer">Reads the certificate.</param>
    /// <param name="node">The node. Null if it was removed.</param>
    /// <param name="certificatePem">The certificate. Others can follow it.</param>
    /// <returns>
    /// True if the cluster issued exactly this certificate to the node, and the node has not used a newer certificate yet. Also true for a
    /// certificate in <see cref="Label"/>, if it gives the node no other role than it has.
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

    /// <summary>Checks whether a peer has a certificate that was issued after the stored certificate of its node.</summary>
    public static bool IsNewer(CertificateIssuer issuer, Node? node, PeerIdentity peer, DateTimeOffset now)
    {
        if (node?.Certificate is not { } stored || stored.Status?.State == IssuanceStatus.Types.State.Pending)
        {
            return true;
        }

        if (stored.Certificate_.IsEmpty)
        {
            // The node has requested a renewal. A former manager can cause this at any time.
            return peer.NotBefore + ClusterCa.Backdate > node.Meta?.UpdatedAt.ToTime();
        }

        DateTimeOffset validFrom = issuer.ReadSubject(stored.Certificate_).NotBefore;
        if (IsIssued(node, peer.CertificateDigest))
        {
            return false;
        }

        // Certificates count whole seconds. A new node can be promoted in its first second, but anybody can renew twice in a second.
        bool isNewNode = validFrom + ClusterCa.Backdate - node.Meta?.CreatedAt.ToTime() < NewNodeTime;

        // A stored time in the future is from a wrong clock, and says nothing about the order.
        return peer.NotBefore > validFrom || (peer.NotBefore == validFrom && isNewNode) || validFrom > now;
    }

    // A manager that became a worker can still have its former certificate.
    private static bool IsWithinRole(Node node, string role) =>
        role == SwarmRoleNames.Worker || (role == SwarmRoleNames.Manager && node.Role == NodeRole.Manager);

    /// <summary>Stores which certificate a node uses, before the node gets a new certificate.</summary>
    /// <param name="digest">
    /// The digest of the certificate with which the node called. Empty if it is unknown. Then it is probably the last issued certificate.
    /// </param>
    /// <returns>The changed node. The same object if nothing changes.</returns>
    public static Node Keep(Node node, string digest)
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

    /// <summary>Adds the certificate of a session to the description that the node sent.</summary>
    /// <param name="sent">The description. If it already contains <see cref="Label"/>, the label is replaced.</param>
    /// <param name="digest">The digest of the certificate with which the node called. Empty if it is unknown.</param>
    public static NodeDescription AddSession(NodeDescription sent, string digest) =>
        GetLabel(sent) == digest ? sent : WithLabel(sent, digest);

    /// <summary>
    /// Keeps <see cref="Label"/> only while the node does not use the last certificate that the cluster issued to it. Without the label, the
    /// managers could reject the node when it connects again to get its new certificate.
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
        // All nodes of this project and of Docker describe an engine. To the scheduler, an engine without plugins is not the same as none.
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
