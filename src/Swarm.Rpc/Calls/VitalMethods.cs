// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Rpc;

/// <summary>The methods that use links: those that Raft and node sessions depend on, and those that features declare.</summary>
internal static class VitalMethods
{
    private static readonly string[] Prefixes =
    [
        "/swarm.ext.v1.RaftLink/",
        "/swarm.ext.v1.Peer/",
        "/docker.swarmkit.v1.Health/",
        "/docker.swarmkit.v1.Dispatcher/",
        "/swarm.ext.v1.ServedNodes/",
    ];

    /// <param name="method">The full name, as in gRPC: "/package.Service/Method".</param>
    /// <param name="declared">The full names of the features' vital methods.</param>
    public static bool Contains(string method, IReadOnlyList<string> declared) =>
        declared.Contains(method) || Array.Exists(Prefixes, prefix => method.StartsWith(prefix, StringComparison.Ordinal));
}
