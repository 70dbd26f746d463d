// SPDX-License-Identifier: Apache-2.0
using Swarm.Scheduler;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>Creates the controllers of a manager.</summary>
internal static class OrchestrationControllers
{
    /// <summary>
    /// Creates all controllers, in the order in which the writer runs them. A new service gets its tasks, and the tasks get their nodes, in
    /// one turn.
    /// </summary>
    /// <param name="options">The options. Null means the defaults. Later changes of this object have no effect.</param>
    /// <returns>A factory for each controller. The writer calls the factories when a leadership term starts.</returns>
    /// <exception cref="ArgumentException">An option is out of its range.</exception>
    public static IReadOnlyList<Func<IController>> Default(OrchestrationOptions? options = null)
    {
        options = options?.Copy() ?? new OrchestrationOptions();
        options.Validate();
        return
        [
            () => new OtherClusterLabels(),
            () => new DataLocationController(),
            () => new ServiceRemoval(),
            () => new NodeRemoval(),
            () => new SecretAndConfigUpdates(options.Admission),
            () => new BatchJobScheduler(),
            () => new NodeDrain(),
            () => new ReplicatedOrchestrator(options),
            () => new GlobalOrchestrator(options),
            () => new ReplicatedBatchJobOrchestrator(options),
            () => new GlobalBatchJobOrchestrator(options),
            () => new ConstraintEnforcer(),
            () => new RebalanceController(options),
            () => new DefaultNetworks(),
            () => new NetworkAllocator(options),
            () => new SchedulingController(options),
            () => new VolumeController(),
            () => new TaskReaper(options),
            () => new RevisionPruning(options),
            () => new BlacklistPruning(),
            () => new UnusedNodeRemoval(),
        ];
    }

    /// <summary>Creates the same controllers as <see cref="Default(OrchestrationOptions)"/>, with more placement plugins.</summary>
    /// <param name="plugins">
    /// The plugins. They run after the plugins in the options. Register the same plugins on all managers, because each of them can become
    /// the leader.
    /// </param>
    /// <param name="options">The options. Null means the defaults. Later changes of this object have no effect.</param>
    /// <returns>A factory for each controller. The writer calls the factories when a leadership term starts.</returns>
    /// <exception cref="ArgumentException">An option is out of its range, or a plugin has an invalid name or weight.</exception>
    public static IReadOnlyList<Func<IController>> Default(IReadOnlyList<IPlacementPlugin> plugins, OrchestrationOptions? options = null)
    {
        ArgumentNullException.ThrowIfNull(plugins);
        options = options?.Copy() ?? new OrchestrationOptions();
        options.Placement = options.Placement.WithPlugins(plugins);
        return Default(options);
    }
}
