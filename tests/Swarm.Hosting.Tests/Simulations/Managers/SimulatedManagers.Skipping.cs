// SPDX-License-Identifier: Apache-2.0
using Swarm.Testing;

namespace Swarm.Hosting.Tests.Lifecycle;

/// <summary>The parts for simulations of many days.</summary>
internal sealed partial class SimulatedManagers
{
    // Raft has the clock of this mailbox. A leader steps down if it sees a long time without responses.
    private const string RaftClockMailbox = "raft-clock";

    private static readonly TimeSpan LongDelay = TimeSpan.FromMinutes(5);

    /// <summary>
    /// Gets whether the start of a machine ends its former connections. Otherwise, the connections that it opened before an unnoticed crash
    /// stay open, and keep the former node in memory.
    /// </summary>
    public bool EndsOldConnections { get; init; }

    public SimulatedOperator Operator => _operator;

    /// <summary>Skips quiet time, until a given time or until the next long timer. Each short timer fires once.</summary>
    public void Skip(DateTimeOffset end)
    {
        // Without delays, each late heartbeat arrives before the late timer that would miss it.
        SimulatedNetworkOptions options = Network.Options;
        TimeSpan min = options.MinDelay;
        TimeSpan max = options.MaxDelay;
        options.MinDelay = TimeSpan.Zero;
        options.MaxDelay = TimeSpan.Zero;
        Loop.RunFor(max);
        Loop.Skip(end, LongDelay);
        Loop.RunFor(TimeSpan.Zero);
        options.MinDelay = min;
        options.MaxDelay = max;
    }
}
