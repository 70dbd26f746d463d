// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf.WellKnownTypes;
using Swarm.Client;
using Swarm.Core;

namespace Swarm.EndToEnd.Testing;

/// <summary>Configures a cluster's heartbeat period. A node is marked DOWN three periods after its last heartbeat.</summary>
public static class Heartbeats
{
    /// <summary>
    /// The period for tests that don't need a node to go DOWN. A busy machine can delay heartbeats by many seconds, which with the default
    /// period would cause healthy tasks to be replaced.
    /// </summary>
    public static readonly TimeSpan LongPeriod = TimeSpan.FromMinutes(1);

    /// <summary>Sets the heartbeat period. Each node picks it up on its next heartbeat.</summary>
    public static async Task SetHeartbeatPeriodAsync(this SwarmClient client, TimeSpan period)
    {
        string cluster = (await client.Clusters.ResolveAsync(SwarmDefaults.ClusterName)).Id;
        await client.Clusters.UpdateAsync(cluster, spec => (spec.Dispatcher ??= new()).HeartbeatPeriod = Duration.FromTimeSpan(period));
    }
}
