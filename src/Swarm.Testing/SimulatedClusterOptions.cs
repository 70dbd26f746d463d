// SPDX-License-Identifier: Apache-2.0
using Swarm.Runtime;
using Swarm.Scheduler;
using Swarm.Store;

namespace Swarm.Testing;

/// <summary>Options for a <see cref="SimulatedCluster"/>.</summary>
public sealed class SimulatedClusterOptions
{
    /// <summary>The seed of all random numbers. The same seed gives the same run.</summary>
    /// <value>Default: 1.</value>
    public ulong Seed { get; set; } = 1;

    /// <summary>The number of workers. The cluster also has one manager, which runs tasks too.</summary>
    /// <value>Default: 2. Range: 0 … 1000.</value>
    public int Workers { get; set; } = 2;

    /// <summary>The delays and faults of the network after the start of the cluster.</summary>
    /// <value>Default: delays of 0.1 to 5 ms, no losses.</value>
    public SimulatedNetworkOptions Network { get; set; } = new();

    /// <summary>The maximum time that the disk of the manager is busy after a write. Later writes wait in the meantime.</summary>
    /// <value>Default: 0.</value>
    public TimeSpan MaxCommitDelay { get; set; }

    /// <summary>
    /// The maximum difference between the clock of a worker and the clock of the manager, in both directions. Each start of a worker selects a
    /// new difference.
    /// </summary>
    /// <value>Default: 0. At most 1 h, because certificates are valid from one hour before their issue.</value>
    public TimeSpan MaxClockOffset { get; set; }

    /// <summary>The storage system for cluster volumes. Each node has its plugin, and the name of the node is also its id there.</summary>
    /// <value>Default: null. Then the cluster has no volumes.</value>
    public SimulatedStorage? Storage { get; set; }

    /// <summary>The generic resources of each node, for example <c>gpu=a,gpu=b</c> or <c>license=3</c>.</summary>
    /// <value>Default: none.</value>
    public IReadOnlyList<string> GenericResources { get; set; } = [];

    /// <summary>The CPUs of each node, in billionths of a CPU. With 0, tasks with CPU reservations cannot run.</summary>
    /// <value>Default: 1000 CPUs.</value>
    public long NanoCpus { get; set; } = 1_000_000_000_000;

    /// <summary>The memory of each node, in bytes.</summary>
    /// <value>Default: 1 TiB.</value>
    public long MemoryBytes { get; set; } = 1L << 40;

    /// <summary>Creates more executors at each start of a node, from its name and its clock.</summary>
    internal Func<string, TimeProvider, IExecutor[]> CreateExecutors { get; set; } = static (_, _) => [];

    /// <summary>Whether those executors come before the in-process executor, and so are asked about each task first.</summary>
    internal bool PrefersCreatedExecutors { get; set; }

    internal IReadOnlyList<Func<IController>> Controllers { get; set; } = [];

    internal IReadOnlyList<IPlacementPlugin> PlacementPlugins { get; set; } = [];
}
