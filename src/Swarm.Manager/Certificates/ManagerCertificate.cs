// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Google.Protobuf;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Rpc;
using Swarm.Store;

namespace Swarm.Manager.Internal;

/// <summary>
/// Issues a manager's certificate from the cluster state in its local log. This lets a cluster recover after all its managers were offline
/// long enough for their certificates to expire. Thread-safe.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class ManagerCertificate
{
    /// <summary>Issues a certificate to a manager. Must be called only from that manager's process.</summary>
    /// <param name="issuer">Creates keys and signatures.</param>
    /// <param name="options">The manager's options, which determine whether it can use external CAs.</param>
    /// <param name="state">The cluster state from the manager's log.</param>
    /// <param name="expired">The manager's most recent credentials.</param>
    /// <param name="cancellationToken">Cancels calls to external CAs.</param>
    /// <returns>The new credentials. The caller must save them.</returns>
    /// <exception cref="SwarmException">
    /// <see cref="SwarmErrorCode.FailedPrecondition"/> if the node is no longer a manager or the log has no signing key. Other codes mean
    /// that the external CA did not issue the certificate.
    /// </exception>
    public static async Task<NodeCredentials> IssueAsync(
        CertificateIssuer issuer,
        SwarmManagerOptions options,
        StoreView state,
        NodeCredentials expired,
        DateTimeOffset now,
        CancellationToken cancellationToken = default
    )
    {
        ArgumentNullException.ThrowIfNull(issuer);
        ArgumentNullException.ThrowIfNull(state);
        ArgumentNullException.ThrowIfNull(expired);
        Cluster cluster =
            state.Get<Cluster>(expired.Organization) is { } stored && state.Get<Node>(expired.NodeId)?.Role == NodeRole.Manager
                ? stored
                : throw new SwarmException(
                    SwarmErrorCode.FailedPrecondition,
                    $"the log does not contain node {expired.NodeId} as a manager of cluster {expired.Organization}"
                );
        if (ExternalSigner.GetAddresses(cluster).Count == 0)
        {
            TimeSpan life = (cluster.Spec?.CaConfig?.NodeCertExpiry).OrDefault(SwarmDefaults.NodeCertificateExpiry);
            return ClusterCaLoader.Open(issuer, cluster, state).IssueCredentials(expired.NodeId, NodeRole.Manager, cluster.Id, life, now);
        }

        CertificateKeyPair request = issuer.CreateRequest();
        ByteString certificate = await new ExternalSigner(options.ExternalCaClient, issuer).SignAsync(
            cluster,
            FormerRoots.Read(state),
            ExternalCertificateRequest.ForNode(request.CertificatePem, expired.NodeId, NodeRole.Manager, cluster.Id),
            now,
            cancellationToken
        );
        return NodeCredentials.Create(issuer, new CertificateKeyPair(certificate, request.KeyPem), cluster.RootCa.CaCert);
    }
}
