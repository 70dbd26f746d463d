// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Manager;

/// <summary>Options for <see cref="LeaderForwarding"/>.</summary>
internal sealed class LeaderForwardingOptions
{
    /// <summary>The maximum time a call waits for a leader, unless its deadline comes sooner.</summary>
    internal static readonly TimeSpan LeaderWaitTimeout = TimeSpan.FromSeconds(10);

    /// <summary>
    /// Gets or sets the delay between attempts to reach the leader, from 1 ms to 60 seconds. A leadership change triggers an immediate
    /// retry. The default is 100 ms.
    /// </summary>
    public TimeSpan RetryDelay { get; set; } = TimeSpan.FromMilliseconds(100);

    /// <summary>How long a forwarded call can go unanswered before its connection is probed.</summary>
    internal static readonly TimeSpan SlowCallThreshold = FailoverBudget.SlowCall;

    /// <summary>How long in-flight calls wait for the former leader after a leadership change.</summary>
    internal static readonly TimeSpan FormerLeaderTimeout = TimeSpan.FromSeconds(2);

    /// <summary>
    /// Gets or sets the maximum number of calls that can be waiting for a leader. Additional calls are rejected. Must be at least 1. The
    /// default is 4,096.
    /// </summary>
    public int MaxWaiting { get; set; } = 4096;

    /// <summary>
    /// How long the cluster must be leaderless before stale reads are served to callers that accept them. This is longer than a normal
    /// election.
    /// </summary>
    internal static readonly TimeSpan StaleReadDelay = TimeSpan.FromSeconds(3);

    /// <summary>Validates the options.</summary>
    /// <exception cref="ArgumentException">A value is out of range. The message names the option.</exception>
    internal void Validate()
    {
        OptionCheck.Range(RetryDelay.TotalMilliseconds, 1, 60_000, nameof(RetryDelay) + " in ms");
        OptionCheck.AtLeast(MaxWaiting, 1, nameof(MaxWaiting));
    }
}
