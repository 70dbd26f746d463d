// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Scheduler;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>Creates a manager's controllers.</summary>
internal static class OrchestrationControllers
{
    /// <summary>
    /// Creates all controllers in execution order. The order lets a new service's tasks be created and scheduled in a single turn.
    /// </summary>
    /// <param name="options">The options to copy, or null to use the defaults.</param>
    /// <returns>A factory for each controller. The writer calls the factories when a leadership term starts.</returns>
    /// <exception cref="ArgumentException">An option is out of range.</exception>
    public static IReadOnlyList<Func<IController>> Default(OrchestrationOptions? options = null)
    {
        options = options?.Copy() ?? new OrchestrationOptions();
        options.Validate();
        bool startsOnDemand = options.StartsOnDemand;
        return
        [
            () => new OtherClusterLabels(),
            () => options.Admission.Capacity,
            () => new DataLocationController(),
            () => new ServiceRemoval(),
            () => new NodeRemoval(),
            () => new SecretAndConfigUpdates(options.Admission),
            () => new BatchJobScheduler(),
            () => new NodeDrain(),
            OnDemand("replicated", IsWorkload, () => new ReplicatedOrchestrator(options)),
            OnDemand("global", IsWorkload, () => new GlobalOrchestrator(options)),
            OnDemand("replicated-job", IsWorkload, () => new ReplicatedBatchJobOrchestrator(options)),
            OnDemand("global-job", IsWorkload, () => new GlobalBatchJobOrchestrator(options)),
            OnDemand("constraint-enforcer", IsWorkload, () => new ConstraintEnforcer()),
            () => new RebalanceController(options),
            () => new DefaultNetworks(),
            OnDemand("allocator", NetworkAllocator.IsNeededBy, () => new NetworkAllocator(options)),
            OnDemand("scheduler", IsWorkload, () => new SchedulingController(options)),
            OnDemand("volumes", IsWorkload, () => new VolumeController()),
            OnDemand("reaper", IsWorkload, () => new TaskReaper(options)),
            () => new RevisionPruning(options),
            () => new BlacklistPruning(),
            () => new UnusedNodeRemoval(),
        ];

        Func<IController> OnDemand(string name, Func<IStoreObject, bool> isNeededBy, Func<IController> create) =>
            startsOnDemand ? () => new OnDemandController(name, isNeededBy, create) : create;

        static bool IsWorkload(IStoreObject stored) => stored is Service or ClusterTask or Volume;
    }

    /// <summary>Creates the same controllers as <see cref="Default(OrchestrationOptions)"/>, with additional placement plugins.</summary>
    /// <param name="plugins">
    /// The plugins to run after those in the options. Register the same plugins on every manager, since any of them can become the leader.
    /// </param>
    /// <param name="options">The options to copy, or null to use the defaults.</param>
    /// <returns>A factory for each controller. The writer calls the factories when a leadership term starts.</returns>
    /// <exception cref="ArgumentException">An option is out of range, or a plugin has an invalid name or weight.</exception>
    public static IReadOnlyList<Func<IController>> Default(IReadOnlyList<IPlacementPlugin> plugins, OrchestrationOptions? options = null)
    {
        ArgumentNullException.ThrowIfNull(plugins);
        options = options?.Copy() ?? new OrchestrationOptions();
        options.Placement = options.Placement.WithPlugins(plugins);
        return Default(options);
    }
}
