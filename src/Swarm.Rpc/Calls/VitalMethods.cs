// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Rpc;

/// <summary>The methods on which Raft, leases, claims and the sessions of nodes depend. Only they use links.</summary>
internal static class VitalMethods
{
    private static readonly string[] Prefixes =
    [
        "/swarm.ext.v1.Claims/Renew",
        "/swarm.ext.v1.Claims/Follow",
        "/swarm.ext.v1.Claims/Write",
        "/swarm.ext.v1.RaftLink/",
        "/swarm.ext.v1.Peer/",
        "/docker.swarmkit.v1.Health/",
        "/docker.swarmkit.v1.Dispatcher/",
        "/swarm.ext.v1.ServedNodes/",
    ];

    /// <param name="method">The full name, as in gRPC: "/package.Service/Method".</param>
    public static bool Contains(string method) => Array.Exists(Prefixes, prefix => method.StartsWith(prefix, StringComparison.Ordinal));
}
