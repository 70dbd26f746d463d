// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Rpc;
using Swarm.Rpc.Internal;

namespace Swarm.Client;

/// <summary>
/// The progress of a change of the root certificate. The change ends when all nodes that are available have a certificate of the new root.
/// Immutable.
/// </summary>
public sealed record RootRotationProgress
{
    /// <summary>Gets the nodes that have a certificate of the new root.</summary>
    public required IReadOnlyList<Node> Renewed { get; init; }

    /// <summary>Gets the nodes that still need such a certificate. The change waits for them.</summary>
    public required IReadOnlyList<Node> Waiting { get; init; }

    /// <summary>
    /// Gets the nodes that still need such a certificate but are not available. The change waits for them only for a short time. They can
    /// return later.
    /// </summary>
    public required IReadOnlyList<Node> Offline { get; init; }

    /// <summary>Gets the number of all nodes.</summary>
    public int Total => Renewed.Count + Waiting.Count + Offline.Count;

    /// <summary>Calculates the progress from the cluster state.</summary>
    /// <param name="cluster">The cluster. It does not need to contain keys.</param>
    /// <param name="nodes">All nodes of the cluster.</param>
    /// <returns>The progress. Null if the cluster does not change its root certificate now.</returns>
    /// <exception cref="SwarmException">InvalidArgument: the new root certificate is damaged.</exception>
    public static RootRotationProgress? Of(Cluster cluster, IEnumerable<Node> nodes)
    {
        ArgumentNullException.ThrowIfNull(cluster);
        ArgumentNullException.ThrowIfNull(nodes);
        if (cluster.RootCa?.RootRotation is not { } rotation)
        {
            return null;
        }

        CertificateAuthorityInfo authority = OperatingSystemCertificateIssuer.Instance.ReadAuthority(rotation.CaCert);
        ILookup<int, Node> groups = nodes.ToLookup(node =>
        {
            if (authority.IsIssuerOf(node))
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
