// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Rpc;
using Swarm.Rpc.Internal;

namespace Swarm.Client;

/// <summary>
/// The progress of a root CA rotation, which completes once every available node has a certificate issued by the new root. Immutable.
/// </summary>
public sealed record RootRotationProgress
{
    /// <summary>Gets the nodes that have a certificate issued by the new root.</summary>
    public required IReadOnlyList<Node> Renewed { get; init; }

    /// <summary>Gets the available nodes that have yet to renew. The rotation waits for them.</summary>
    public required IReadOnlyList<Node> Waiting { get; init; }

    /// <summary>
    /// Gets the unavailable nodes that have yet to renew. The rotation waits for them only briefly, but they can reconnect later.
    /// </summary>
    public required IReadOnlyList<Node> Offline { get; init; }

    /// <summary>Gets the total number of nodes.</summary>
    public int Total => Renewed.Count + Waiting.Count + Offline.Count;

    /// <summary>Calculates the progress from the cluster state.</summary>
    /// <param name="cluster">The cluster. Its keys may be redacted.</param>
    /// <param name="nodes">All nodes in the cluster.</param>
    /// <returns>The progress, or null if no rotation is in progress.</returns>
    /// <exception cref="SwarmException">InvalidArgument: the new root certificate is corrupt.</exception>
    public static RootRotationProgress? Of(Cluster cluster, IEnumerable<Node> nodes)
    {
        ArgumentNullException.ThrowIfNull(cluster);
        ArgumentNullException.ThrowIfNull(nodes);
        if (cluster.RootCa?.RootRotation is not { } rotation)
        {
            return null;
        }

        CertificateAuthorityInfo ca = CertificateIssuer.Default.ReadCaCertificate(rotation.CaCert);
        ILookup<int, Node> groups = nodes.ToLookup(node =>
        {
            if (ca.IsIssuerOf(node))
            {
                return 0;
            }

            return node.Status?.State == NodeStatus.Types.State.Ready ? 1 : 2;
        });
        return new RootRotationProgress
        {
            Renewed = [.. groups[0]],
            Waiting = [.. groups[1]],
            Offline = [.. groups[2]],
        };
    }
}
