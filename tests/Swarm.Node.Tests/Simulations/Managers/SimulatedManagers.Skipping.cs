// SPDX-License-Identifier: Apache-2.0
using Swarm.Testing;

namespace Swarm.Hosting.Tests.Lifecycle;

/// <summary>Support for simulations that span many days.</summary>
internal sealed partial class SimulatedManagers
{
    // Raft uses this mailbox's clock. A leader steps down if it sees a long period without responses.
    private const string RaftClockMailbox = "raft-clock";

    private static readonly TimeSpan LongDelay = TimeSpan.FromMinutes(5);

    /// <summary>
    /// Gets whether starting a machine closes its previous connections. Otherwise, connections that it opened before an unnoticed crash
    /// stay open and keep the old node in memory.
    /// </summary>
    public bool EndsOldConnections { get; init; }

    public SimulatedOperator Operator => _operator;

    /// <summary>Skips idle time, up to the given time or the next long timer. Each short timer fires once.</summary>
    public void Skip(DateTimeOffset end)
    {
        // Without network delays, each overdue heartbeat arrives before the overdue timer that would report it missing.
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
