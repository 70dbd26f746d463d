// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Hosting;

/// <summary>
/// Specifies whether the cluster automatically moves running work between hosts. See <see cref="NodePlacementOptions.Rebalance"/>.
/// </summary>
public enum RebalanceMode
{
    /// <summary>Work moves from heavily loaded hosts to lightly loaded ones.</summary>
    Automatic,

    /// <summary>The cluster does not move running work to or from this host, unless an operator requests it.</summary>
    Never,
}
