// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Rpc.Internal;

namespace Swarm.Rpc;

/// <summary>
/// The progress of a change of the root certificate. The change ends when all nodes that are available have a certificate of the new root.
/// Immutable.
/// </summary>
/// <param name="Renewed">The nodes that have a certificate of the new root.</param>
/// <param name="Waiting">The nodes that still need such a certificate. The change waits for them.</param>
/// <param name="Offline">
/// The nodes that still need such a certificate but are not available. The change waits for them only for a short time. They can
/// return later.
/// </param>
public sealed record RootRotationProgress(IReadOnlyList<Node> Renewed, IReadOnlyList<Node> Waiting, IReadOnlyList<Node> Offline)
{
    /// <summary>Gets the number of all nodes.</summary>
    public int Total => Renewed.Count + Waiting.Count + Offline.Count;

    /// <summary>Calculates the progress from the cluster state.</summary>
    /// <param name="issuer">Reads the new root certificate.</param>
    /// <param name="cluster">The cluster. It does not need to contain keys.</param>
    /// <param name="nodes">All nodes of the cluster.</param>
    /// <returns>The progress. Null if the cluster does not change its root certificate now.</returns>
    /// <exception cref="SwarmException">InvalidArgument: the new root certificate is damaged.</exception>
    public static RootRotationProgress? Of(CertificateIssuer issuer, Cluster cluster, IEnumerable<Node> nodes)
    {
        ArgumentNullException.ThrowIfNull(issuer);
        ArgumentNullException.ThrowIfNull(cluster);
        ArgumentNullException.ThrowIfNull(nodes);
        if (cluster.RootCa?.RootRotation is not { } rotation)
        {
            return null;
        }

        CertificateAuthorityInfo authority = issuer.ReadAuthority(rotation.CaCert);
        ILookup<int, Node> groups = nodes.ToLookup(node =>
        {
            if (authority.IsIssuerOf(node))
            {
                return 0;
            }

            return node.Status?.State == NodeStatus.Types.State.Ready ? 1 : 2;
        });
        return new RootRotationProgress([.. groups[0]], [.. groups[1]], [.. groups[2]]);
    }
}
