// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Rpc;
using Swarm.Store;
using Issuance = Swarm.Api.IssuanceStatus.Types.State;

namespace Swarm.Manager;

/// <summary>Store transactions for root rotation. They match SwarmKit's format, so either implementation can continue a rotation.</summary>
internal static class RootRotationWrites
{
    /// <summary>Asks nodes to renew their certificates, skipping those that are already renewing.</summary>
    public static void Request(IStoreTransaction tx, IEnumerable<string> nodeIds)
    {
        foreach (string id in nodeIds)
        {
            Node? node = tx.Get<Node>(id);
            if (
                node?.Certificate is { } certificate
                && certificate.Status?.State is not (Issuance.Renew or Issuance.Pending or Issuance.Rotate)
            )
            {
                tx.Update(node.WithCertificate(certificate.WithStatus(new IssuanceStatus { State = Issuance.Rotate })));
            }
        }
    }

    /// <summary>Switches to the new root certificate and regenerates the join tokens, which contain the root's digest.</summary>
    /// <param name="finish">The new root. Nothing changes if the cluster is no longer rotating to it.</param>
    /// <param name="workerSecret">The secret for the new worker join token.</param>
    /// <param name="managerSecret">The secret for the new manager join token.</param>
    public static void Finish(IStoreTransaction tx, RootRotationOutput.Finish finish, byte[] workerSecret, byte[] managerSecret)
    {
        Cluster? cluster = tx.All<Cluster>().FirstOrDefault();
        if (cluster?.RootCa?.RootRotation is not { } rotation || !rotation.CaCert.Equals(finish.NewRoot))
        {
            return;
        }

        ByteString root = rotation.CaCert;
        tx.Update(
            cluster.WithRootCa(
                new RootCA
                {
                    CaCert = root,
                    CaKey = rotation.CaKey,
                    CaCertHash = ClusterCa.DigestOf(root),
                    JoinTokens = new JoinTokens
                    {
                        Worker = JoinToken.Create(root, workerSecret).Text,
                        Manager = JoinToken.Create(root, managerSecret).Text,
                    },
                    LastForcedRotation = cluster.RootCa.LastForcedRotation,
                }
            )
        );

        // Nodes need the cross certificate until their next session delivers the new root.
        FormerRoots.Add(tx, rotation.CrossSignedCaCert);
    }
}
