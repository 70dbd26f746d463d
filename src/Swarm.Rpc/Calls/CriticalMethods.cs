// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Rpc;

/// <summary>
/// Identifies the time-critical methods that use links: those that Raft and node sessions depend on, plus any that features declare.
/// </summary>
internal static class CriticalMethods
{
    private static readonly string[] Prefixes =
    [
        "/swarm.ext.v1.RaftLink/",
        "/swarm.ext.v1.Peer/",
        "/docker.swarmkit.v1.Health/",
        "/docker.swarmkit.v1.Dispatcher/",
        "/swarm.ext.v1.ServedNodes/",
    ];

    /// <param name="method">The full gRPC method name: "/package.Service/Method".</param>
    /// <param name="declared">The full names of the methods that features declare.</param>
    public static bool Contains(string method, IReadOnlyList<string> declared) =>
        declared.Contains(method) || Array.Exists(Prefixes, prefix => method.StartsWith(prefix, StringComparison.Ordinal));
}
