// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Testing;

/// <summary>Options for a <see cref="ClusterScenario"/>.</summary>
public sealed class ClusterScenarioOptions
{
    /// <summary>The seed. The same seed gives the same run.</summary>
    /// <value>Default: 1.</value>
    public ulong Seed { get; set; } = 1;

    /// <summary>The number of nodes, including the manager.</summary>
    /// <value>Default: 3. At least 2.</value>
    public int Nodes { get; set; } = 3;

    /// <summary>The initial number of tasks in three replicated services. A global service adds one task for each node.</summary>
    /// <value>Default: 300. At least 3.</value>
    public int Tasks { get; set; } = 300;

    /// <summary>The number of requests and faults before the faults end.</summary>
    /// <value>Default: 30. At least 4.</value>
    public int Faults { get; set; } = 30;

    /// <summary>The probability that a message is lost, and the probability that a message breaks its connection.</summary>
    /// <value>Default: 0.01. Range: 0 … 1.</value>
    public double LossProbability { get; set; } = 0.01;

    /// <summary>The maximum time from a write to its commit in the manager's log.</summary>
    /// <value>Default: 50 ms.</value>
    public TimeSpan MaxCommitDelay { get; set; } = TimeSpan.FromMilliseconds(50);

    /// <summary>The maximum difference between the clock of a worker and the clock of the manager, in both directions.</summary>
    /// <value>Default: 5 min.</value>
    public TimeSpan MaxClockOffset { get; set; } = TimeSpan.FromMinutes(5);

    /// <summary>The maximum simulated time from the end of the faults to convergence, not counting a quarantine of replicas.</summary>
    /// <value>Default: 5 min.</value>
    public TimeSpan ConvergeTimeout { get; set; } = TimeSpan.FromMinutes(5);
}
