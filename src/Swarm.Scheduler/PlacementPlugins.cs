// SPDX-License-Identifier: Apache-2.0
using Swarm.Scheduler.Internal;

namespace Swarm.Scheduler;

/// <summary>The placement plugins of this package.</summary>
public static class PlacementPlugins
{
    /// <summary>
    /// Gets all plugins of this package, in the order in which they run: resources, runtimes and drivers, constraints, platform, host
    /// ports, replicas per node, networks, cluster volumes, and the strategies spread and binpack. Readiness is not included, because it is
    /// always checked first.
    /// </summary>
    /// <value>You can use the same instances in several schedulers, and from several threads.</value>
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
