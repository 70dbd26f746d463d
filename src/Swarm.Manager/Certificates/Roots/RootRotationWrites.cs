// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Rpc;
using Swarm.Store;
using Issuance = Swarm.Api.IssuanceStatus.Types.State;

namespace Swarm.Manager;

/// <summary>
/// The store transactions of a change of the root certificate. They have the same form as in SwarmKit. So a manager of another kind can
/// continue the change.
/// </summary>
internal static class RootRotationWrites
{
    /// <summary>Requests new certificates from nodes. Nodes that already renew their certificate do not change.</summary>
    public static void Request(IStoreTransaction tx, IEnumerable<string> nodeIds)
    {
        foreach (string id in nodeIds)
        {
            if (
                tx.Get<Node>(id) is { Certificate: { } certificate } node
                && certificate.Status?.State is not (Issuance.Renew or Issuance.Pending or Issuance.Rotate)
            )
            {
                tx.Update(node.WithCertificate(certificate.WithStatus(new IssuanceStatus { State = Issuance.Rotate })));
            }
        }
    }

    /// <summary>
    /// Replaces the root certificate with the new one. The join tokens contain the digest of the root certificate, so they change, too.
    /// </summary>
    /// <param name="finish">The new root. If the cluster has another new root since then, nothing changes.</param>
    /// <param name="workerSecret">The secret of the new join token for workers.</param>
    /// <param name="managerSecret">The secret of the new join token for managers.</param>
    public static void Finish(IStoreTransaction tx, RootRotationOutput.Finish finish, byte[] workerSecret, byte[] managerSecret)
    {
        if (
            tx.All<Cluster>().FirstOrDefault() is not { RootCa.RootRotation: { } rotation } cluster
            || !rotation.CaCert.Equals(finish.NewRoot)
        )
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

        // Nodes receive the new root with their next session. Until then, they need the cross certificate, too.
        FormerRoots.Add(tx, rotation.CrossSignedCaCert);
    }
}
