// SPDX-License-Identifier: Apache-2.0
using System.Security.Cryptography;
using Google.Protobuf;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Store;
using Issuance = Swarm.Api.IssuanceStatus.Types.State;

namespace Swarm.Manager;

/// <summary>Stores the result of a signing request, unless the node has since sent a different request.</summary>
internal sealed record CertificateWrite(string NodeId, ByteString Request, NodeRole Role, ByteString Certificate, string Error)
{
    public void Apply(IStoreTransaction transaction)
    {
        Node? node = transaction.Get<Node>(NodeId);
        if (node?.Certificate is { } before && CertificateWrites.NeedsSignature(node) && before.Csr.Equals(Request) && before.Role == Role)
        {
            Certificate after = before.ShallowCopy();
            after.Certificate_ = Certificate;
            after.Status = new IssuanceStatus { State = Error.Length == 0 ? Issuance.Issued : Issuance.Failed, Err = Error };
            transaction.Update(node.WithCertificate(after));
        }
    }
}

/// <summary>Store transactions and status checks for the certificate service.</summary>
internal static class CertificateWrites
{
    /// <summary>Checks whether a node's certificate request is waiting to be signed.</summary>
    public static bool NeedsSignature(Node node) =>
        node.Certificate is { } certificate && !certificate.Csr.IsEmpty && certificate.Status?.State is Issuance.Pending or Issuance.Renew;

    /// <summary>Checks whether a node's certificate request has reached a final state.</summary>
    public static bool IsFinal(Node node) => node.Certificate?.Status?.State is Issuance.Issued or Issuance.Failed or Issuance.Rotate;

    /// <summary>Creates the store object for a node joining with a token.</summary>
    /// <param name="reservation">The name that the node is reserved for, or an empty string.</param>
    /// <exception cref="SwarmException">The token is not valid for this cluster.</exception>
    public static Node Join(IStoreTransaction transaction, IssueNodeCertificateRequest request, string reservation = "")
    {
        Cluster? cluster = transaction.All<Cluster>().FirstOrDefault();
        NodeRole role = JoinTokenCheck.GetRole(cluster, request.Token, reservation);

        // Derive the ID from the CSR, so that a retry after a lost response doesn't create a duplicate node.
        string id = SwarmId.Format(SHA256.HashData(request.Csr.Span).AsSpan(0, SwarmId.RandomBytes));
        if (transaction.Get<Node>(id) is { } known)
        {
            return known;
        }

        var node = new Node
        {
            Id = id,
            Role = role,
            Spec = new NodeSpec
            {
                Annotations = new Annotations(),
                DesiredRole = role,
                Membership = NodeSpec.Types.Membership.Accepted,
                Availability = request.Availability,
            },
            Status = new NodeStatus { State = NodeStatus.Types.State.Unknown },
            Certificate = new Certificate
            {
                Role = role,
                Csr = request.Csr,
                Cn = id,
                Status = new IssuanceStatus { State = Issuance.Pending },
            },

            // Docker Engines take the port from their node object.
            VXLANUDPPort = cluster?.VXLANUDPPort ?? 0,
        };
        if (reservation.Length > 0)
        {
            node.Spec.Annotations.Labels[ReservedNodes.Label] = reservation;
        }

        transaction.Create(node);
        return node;
    }

    /// <summary>Stores a member's request for a new certificate. The certificate will have the node's current role.</summary>
    /// <param name="request">The PEM-encoded certificate request.</param>
    /// <param name="digest">The digest of the certificate that the node authenticated with, or an empty string if unknown.</param>
    /// <exception cref="SwarmException">The node is not a member of the cluster.</exception>
    public static Node Renew(IStoreTransaction transaction, string nodeId, ByteString request, string digest)
    {
        Node node = transaction.Get<Node>(nodeId)
            ?? throw new SwarmException(
                SwarmErrorCode.NotFound,
                $"node {nodeId} is not a member of this cluster or has been removed. Rejoin with a join token"
            );
        if (NeedsSignature(node) && node.Certificate.Csr.Equals(request) && node.Certificate.Role == node.Role)
        {
            return node;
        }

        Node updated = KnownCertificates
            .RecordCurrent(node, digest)
            .WithCertificate(
                new Certificate
                {
                    Role = node.Role,
                    Csr = request,
                    Cn = nodeId,
                    Status = new IssuanceStatus { State = Issuance.Renew },
                }
            );
        transaction.Update(updated);
        return updated;
    }
}
