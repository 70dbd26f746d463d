// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Hosting;

/// <summary>Whether the cluster moves running work between hosts by itself. See <see cref="NodePlacementOptions.Rebalance"/>.</summary>
public enum RebalanceMode
{
    /// <summary>Work moves from hosts with much work to hosts with little work.</summary>
    Automatic,

    /// <summary>The cluster does not move running work to or from this host, unless an operator requests it.</summary>
    Never,
}
