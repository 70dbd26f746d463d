// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf.WellKnownTypes;
using Swarm.Client;
using Swarm.Core;

namespace Swarm.EndToEnd.Testing;

/// <summary>Sets the heartbeat period of clusters. A node is DOWN three periods after its last heartbeat.</summary>
public static class Heartbeats
{
    /// <summary>
    /// The period for tests that need no DOWN node. On a busy machine, heartbeats can be many seconds late. With the default period, the
    /// managers would then replace healthy tasks.
    /// </summary>
    public static readonly TimeSpan LongPeriod = TimeSpan.FromMinutes(1);

    /// <summary>Sets the period. Each node uses it after its next heartbeat.</summary>
    public static async Task SetHeartbeatPeriodAsync(this SwarmClient client, TimeSpan period)
    {
        string cluster = (await client.Clusters.ResolveAsync(SwarmDefaults.ClusterName)).Id;
        await client.Clusters.UpdateAsync(cluster, spec => (spec.Dispatcher ??= new()).HeartbeatPeriod = Duration.FromTimeSpan(period));
    }
}
