// SPDX-License-Identifier: Apache-2.0
using Swarm.Core.Internal;
using Swarm.Manager.Internal;

namespace Swarm.Manager;

/// <summary>Options for <see cref="LeaderForwarding"/>.</summary>
public sealed class LeaderForwardingOptions
{
    /// <summary>The maximum time that a call waits for a leader. A shorter deadline of the call has priority.</summary>
    internal static readonly TimeSpan LeaderWait = TimeSpan.FromSeconds(10);

    /// <summary>
    /// The time between two attempts to send a call to the leader. A leadership change starts the next attempt immediately. Range: 1 ms to
    /// 60 s. Default: 100 ms.
    /// </summary>
    public TimeSpan RetryDelay { get; set; } = TimeSpan.FromMilliseconds(100);

    /// <summary>How long a forwarded call can go unanswered before its connection is probed.</summary>
    internal static readonly TimeSpan SlowCall = FailoverBudget.SlowCall;

    /// <summary>The maximum time that calls in progress wait for a former leader after a leadership change.</summary>
    internal static readonly TimeSpan FormerLeaderTimeout = TimeSpan.FromSeconds(2);

    /// <summary>
    /// The maximum number of calls that can wait for a leader at the same time. More calls are rejected. Minimum: 1. Default: 4,096.
    /// </summary>
    public int MaxWaiting { get; set; } = 4096;

    /// <summary>
    /// The time without a leader after which reads that accept an earlier state receive it. A normal election takes less time.
    /// </summary>
    internal static readonly TimeSpan EarlierStateDelay = TimeSpan.FromSeconds(3);

    /// <summary>Checks the values.</summary>
    /// <exception cref="ArgumentException">A value is out of range. The message names the option.</exception>
    internal void Validate()
    {
        OptionCheck.Range(RetryDelay.TotalMilliseconds, 1, 60_000, nameof(RetryDelay) + " in ms");
        OptionCheck.AtLeast(MaxWaiting, 1, nameof(MaxWaiting));
    }
}
