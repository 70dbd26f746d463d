// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Grpc.Core;

namespace Swarm.Rpc.Internal;

/// <summary>Extension methods that give services the identity of the caller.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class ServerCallContextExtensions
{
    private static readonly object Key = new();

    /// <summary>
    /// Gets the identity of the caller. It is set before the service runs. It works in the same way over TLS, the control socket and in
    /// memory.
    /// </summary>
    /// <exception cref="InvalidOperationException">The service is not served by this package.</exception>
    public static ICallerIdentity GetCaller(this ServerCallContext context)
    {
        ArgumentNullException.ThrowIfNull(context);
        return context.UserState.TryGetValue(Key, out object? caller)
            ? (ICallerIdentity)caller
            : throw new InvalidOperationException("this call has no caller identity. Serve the service with RpcServer.");
    }

    /// <summary>Gets the identity of the caller. Null if code calls the service directly, without a server.</summary>
    public static ICallerIdentity? FindCaller(this ServerCallContext context) =>
        context.UserState.TryGetValue(Key, out object? caller) ? (ICallerIdentity)caller : null;

    /// <summary>Sets the identity of the caller. Interceptors for authorization use it, and tests that call a service directly.</summary>
    internal static void SetCaller(this ServerCallContext context, ICallerIdentity caller)
    {
        ArgumentNullException.ThrowIfNull(context);
        context.UserState[Key] = caller;
    }
}
