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
/// Issues a certificate to a manager with the cluster state in its own log. A cluster needs this if all its managers were off until their
/// certificates expired. Thread-safe.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class ManagerCertificate
{
    /// <summary>Issues a certificate to a manager. Only the process of this manager may call this method.</summary>
    /// <param name="issuer">Creates keys and signatures.</param>
    /// <param name="external">Connects to external certificate authorities. Null if this is not possible.</param>
    /// <param name="state">The cluster state from the log of the manager.</param>
    /// <param name="expired">The last credentials of the manager.</param>
    /// <param name="cancellationToken">Cancels calls to external authorities.</param>
    /// <returns>The new credentials. The caller must save them.</returns>
    /// <exception cref="SwarmException">
    /// <see cref="SwarmErrorCode.FailedPrecondition"/>: the node is no longer a manager, or the log contains no key. Other codes: the
    /// external authority did not issue the certificate.
    /// </exception>
    public static async Task<NodeCredentials> IssueAsync(
        CertificateIssuer issuer,
        IExternalAuthority? external,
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
            return ClusterAuthority.Open(issuer, cluster, state).IssueCredentials(expired.NodeId, NodeRole.Manager, cluster.Id, life, now);
        }

        CertificateKeyPair request = issuer.CreateRequest();
        ByteString certificate = await new ExternalSigner(external, issuer).SignAsync(
            cluster,
            FormerRoots.Read(state),
            ExternalCertificateRequest.ForNode(request.CertificatePem, expired.NodeId, NodeRole.Manager, cluster.Id),
            now,
            cancellationToken
        );
        return NodeCredentials.Create(issuer, new CertificateKeyPair(certificate, request.KeyPem), cluster.RootCa.CaCert);
    }
}
