// SPDX-License-Identifier: Apache-2.0
using Swarm.Scheduler.Internal;

namespace Swarm.Scheduler;

/// <summary>The built-in placement plugins.</summary>
public static class PlacementPlugins
{
    /// <summary>
    /// Gets the built-in plugins in execution order: resources, runtimes and drivers, constraints, platform, host ports, replicas per node,
    /// networks, cluster volumes, and the spread and binpack strategies. Readiness is not listed, because it is always checked first.
    /// </summary>
    /// <value>The instances can be shared across schedulers and threads.</value>
    public static IReadOnlyList<IPlacementPlugin> Default { get; } =
    [
        new ResourceFilter(),
        new PluginFilter(),
        new ConstraintFilter(),
        new PlatformFilter(),
        new HostPortFilter(),
        new MaxReplicasFilter(),
        new NetworkReachFilter(),
        new ClusterVolumeFilter(),
        new SpreadScorePlugin(),
        new BinPackPlugin(),
    ];
}
