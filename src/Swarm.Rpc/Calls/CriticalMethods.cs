// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;

namespace Swarm.Rpc;

/// <summary>
/// Identifies the time-critical methods that use links: those that Raft and node sessions depend on, plus any that features declare.
/// </summary>
internal static class CriticalMethods
{
    /// <param name="method">The full gRPC method name: "/package.Service/Method".</param>
    /// <param name="declared">The full names of the methods that features declare.</param>
    public static bool Contains(string method, IReadOnlyList<string> declared) =>
        declared.Contains(method) || MethodPolicy.Of(method).IsCritical;
}
