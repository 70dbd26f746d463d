// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;
using Swarm.Runtime;

namespace Swarm.Testing;

/// <summary>Options for a <see cref="TestCluster"/>.</summary>
public sealed class TestClusterOptions
{
    /// <summary>
    /// Gets or sets the number of managers. Managers also run tasks. Three managers tolerate one failure; five tolerate two.
    /// </summary>
    /// <value>The default and minimum value is 1.</value>
    public int Managers { get; set; } = 1;

    /// <summary>Gets or sets the number of workers.</summary>
    /// <value>The default is 2.</value>
    public int Workers { get; set; } = 2;

    /// <summary>
    /// Gets or sets the seed for cluster IDs, object IDs and random delays. Use a different seed for each cluster in a test. Nodes run on
    /// the thread pool, so event order can still vary between runs.
    /// </summary>
    /// <value>The default is 1.</value>
    public ulong Seed { get; set; } = 1;

    /// <summary>
    /// Gets or sets the clock shared by all nodes. A <see cref="FakeTimeProvider"/> advances only during
    /// <see cref="TestCluster.AdvanceAsync"/> or while another cluster method is waiting.
    /// </summary>
    /// <value>The default is the system clock.</value>
    public TimeProvider Time { get; set; } = TimeProvider.System;

    /// <summary>
    /// Gets or sets a callback that advances <see cref="Time"/>. Required only for fake clocks other than <see cref="FakeTimeProvider"/>.
    /// </summary>
    /// <value>The default is null.</value>
    public Action<TimeSpan>? Advance { get; set; }

    /// <summary>
    /// Gets or sets a callback that registers custom work, controllers, reactors and placement plugins each time a node starts, as an
    /// application would after calling <c>AddSwarmNode</c>. Background services cannot be forcibly terminated, so
    /// <see cref="TestCluster.KillAsync"/> signals them to stop instead.
    /// </summary>
    /// <value>The default is null.</value>
    public Action<ISwarmBuilder>? ConfigureNode { get; set; }

    /// <summary>
    /// Gets or sets a factory that takes a node name and returns executors to add alongside the in-process executor that runs
    /// <see cref="TestCluster.Workload"/>. It is called when the node first starts and when it restarts after
    /// <see cref="TestCluster.KillAsync"/>.
    /// </summary>
    /// <value>By default, no executors are added.</value>
    public Func<string, IReadOnlyList<IExecutor>> Executors { get; set; } = static _ => [];

    /// <summary>Gets or sets the logger factory for all nodes.</summary>
    /// <value>By default, nothing is logged.</value>
    public ILoggerFactory Loggers { get; set; } = NullLoggerFactory.Instance;

    /// <summary>
    /// Gets or sets the startup timeout, measured on the cluster's clock. Startup normally takes under a second but can take minutes on a
    /// busy machine.
    /// </summary>
    /// <value>The default is 5 minutes.</value>
    public TimeSpan StartTimeout { get; set; } = TimeSpan.FromMinutes(5);

    /// <summary>
    /// Gets or sets whether managers detect in-place mutation of stored objects. The check is too slow for very large stores.
    /// </summary>
    internal bool DetectsMutation { get; set; } = true;
}
