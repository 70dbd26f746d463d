// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Manager;

/// <summary>
/// The timeouts that decide whether a healthy host keeps its lease when the leader or a connection fails. They are defined together because
/// they share one budget: detecting the failure, an election with one split vote, and reaching the new leader must all fit within
/// two thirds of <see cref="LeaseDuration"/>, at round trips of up to 100 ms.
/// </summary>
internal static class FailoverBudget
{
    /// <summary>The number of full ticks of silence from a manager after which connections to and from it are probed.</summary>
    public const int ProbeAfterTicks = 3;

    /// <summary>Gets the default, and shortest, lease duration: 6 s.</summary>
    public static TimeSpan LeaseDuration => TimeSpan.FromSeconds(6);

    /// <summary>Gets the default Raft tick: 100 ms. An election timeout is 10 to 15 ticks.</summary>
    public static TimeSpan Tick => LeaseDuration / 60;

    /// <summary>Gets how long a forwarded call can take before its connection is probed: 500 ms.</summary>
    public static TimeSpan SlowCall => LeaseDuration / 12;

    /// <summary>Gets how long a probe waits on an open connection before it also tries a new one.</summary>
    /// <param name="electionTimeout">The minimum election timeout.</param>
    public static TimeSpan RedialAfter(TimeSpan electionTimeout) => electionTimeout * 0.2;
}
