// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Tests;

/// <summary>Options for a <see cref="ClusterScenario"/>.</summary>
internal sealed class ClusterScenarioOptions
{
    /// <summary>Gets or sets the random seed. The same seed reproduces the same run.</summary>
    /// <value>The default is 1.</value>
    public ulong Seed { get; set; } = 1;

    /// <summary>Gets or sets the number of nodes, including the manager.</summary>
    /// <value>Must be at least 2. The default is 3.</value>
    public int Nodes { get; set; } = 3;

    /// <summary>
    /// Gets or sets the initial number of tasks, split across three replicated services. A global service adds one more per node.
    /// </summary>
    /// <value>Must be at least 3. The default is 300.</value>
    public int Tasks { get; set; } = 300;

    /// <summary>Gets or sets the number of requests and faults to inject.</summary>
    /// <value>Must be at least 4. The default is 30.</value>
    public int Faults { get; set; } = 30;

    /// <summary>Gets or sets the per-message probability used for both message loss and connection resets.</summary>
    /// <value>From 0 to 1. The default is 0.01.</value>
    public double LossProbability { get; set; } = 0.01;

    /// <summary>Gets or sets the maximum commit latency of the manager's log.</summary>
    /// <value>The default is 50 ms.</value>
    public TimeSpan MaxCommitDelay { get; set; } = TimeSpan.FromMilliseconds(50);

    /// <summary>Gets or sets the maximum clock skew between a worker and the manager, in either direction.</summary>
    /// <value>The default is 5 minutes.</value>
    public TimeSpan MaxClockOffset { get; set; } = TimeSpan.FromMinutes(5);

    /// <summary>Gets or sets the simulated time allowed for convergence after faults stop, excluding any replica quarantine.</summary>
    /// <value>The default is 5 minutes.</value>
    public TimeSpan ConvergeTimeout { get; set; } = TimeSpan.FromMinutes(5);
}
