// SPDX-License-Identifier: Apache-2.0
using Swarm.Rpc;
using Swarm.Runtime;
using Swarm.Scheduler;
using Swarm.Store;

namespace Swarm.Testing;

/// <summary>Options for a <see cref="SimulatedCluster"/>.</summary>
public sealed class SimulatedClusterOptions
{
    /// <summary>Gets or sets the random seed. The same seed reproduces the same run.</summary>
    /// <value>The default is 1.</value>
    public ulong Seed { get; set; } = 1;

    /// <summary>Gets or sets the number of workers. The cluster's single manager also runs tasks.</summary>
    /// <value>From 0 to 1,000. The default is 2.</value>
    public int Workers { get; set; } = 2;

    /// <summary>Gets or sets the network latency and faults that apply once the cluster has started.</summary>
    /// <value>The default is 0.1 to 5 ms of latency with no message loss.</value>
    public SimulatedNetworkOptions Network { get; set; } = new();

    /// <summary>Gets or sets the maximum time the manager's disk stays busy after a write, blocking later writes.</summary>
    /// <value>The default is zero.</value>
    internal TimeSpan MaxCommitDelay { get; set; }

    /// <summary>
    /// Gets or sets the maximum clock skew between a worker and the manager, in either direction. A worker gets a new random offset each
    /// time it starts.
    /// </summary>
    /// <value>The default is zero. The maximum is 1 hour, because certificates are backdated by that much.</value>
    internal TimeSpan MaxClockOffset { get; set; }

    /// <summary>Creates a node's volume plugins, given its name. The default is null, which disables volumes.</summary>
    internal Func<string, IVolumePlugins>? CreateVolumePlugins { get; set; }

    /// <summary>Gets or sets each node's generic resources, such as <c>gpu=a,gpu=b</c> or <c>license=3</c>.</summary>
    /// <value>Empty by default.</value>
    public IReadOnlyList<string> GenericResources { get; set; } = [];

    /// <summary>Gets or sets each node's CPU capacity, in billionths of a CPU. If 0, tasks that reserve CPU cannot run.</summary>
    /// <value>The default is 1,000 CPUs.</value>
    public long NanoCpus { get; set; } = 1_000_000_000_000;

    /// <summary>Gets or sets each node's memory, in bytes.</summary>
    /// <value>The default is 1 TiB.</value>
    public long MemoryBytes { get; set; } = 1L << 40;

    /// <summary>Creates additional executors each time a node starts, given its name and clock.</summary>
    internal Func<string, TimeProvider, IExecutor[]> CreateExecutors { get; set; } = static (_, _) => [];

    /// <summary>Whether executors from <c>CreateExecutors</c> take precedence over the in-process executor.</summary>
    internal bool PrefersCreatedExecutors { get; set; }

    internal IReadOnlyList<Func<IController>> Controllers { get; set; } = [];

    internal IReadOnlyList<IPlacementPlugin> PlacementPlugins { get; set; } = [];
}
