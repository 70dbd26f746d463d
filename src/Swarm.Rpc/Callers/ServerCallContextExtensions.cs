// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Grpc.Core;

namespace Swarm.Rpc.Internal;

/// <summary>Extension methods for accessing the caller's identity from a service.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class ServerCallContextExtensions
{
    private static readonly object Key = new();
    private static readonly object ResponseKey = new();

    /// <summary>
    /// Gets the caller's identity, which is set before the service runs for TLS, control socket and in-memory calls alike.
    /// </summary>
    /// <exception cref="InvalidOperationException">The service is not hosted by a Swarm server.</exception>
    public static ICallerIdentity GetCaller(this ServerCallContext context)
    {
        ArgumentNullException.ThrowIfNull(context);
        return context.UserState.TryGetValue(Key, out object? caller)
            ? (ICallerIdentity)caller
            : throw new InvalidOperationException("this call has no caller identity. Serve the service with RpcServer.");
    }

    /// <summary>Gets the caller's identity, or null if the service was invoked directly rather than through a server.</summary>
    public static ICallerIdentity? FindCaller(this ServerCallContext context) =>
        context.UserState.TryGetValue(Key, out object? caller) ? (ICallerIdentity)caller : null;

    /// <summary>Tells <see cref="DisposeAfterResponse"/> how to keep a resource until the transport has sent the response.</summary>
    public static void SetResponseLifetime(this ServerCallContext context, Action<ServerCallContext, IDisposable> register) =>
        context.UserState[ResponseKey] = register;

    /// <summary>Disposes a resource once a unary call's response has been sent, or at once if the transport cannot report that.</summary>
    public static void DisposeAfterResponse(this ServerCallContext context, IDisposable resource)
    {
        if (context.UserState.TryGetValue(ResponseKey, out object? register))
        {
            ((Action<ServerCallContext, IDisposable>)register)(context, resource);
        }
        else
        {
            resource.Dispose();
        }
    }

    /// <summary>Sets the caller's identity. Used by authorization interceptors and by tests that invoke a service directly.</summary>
    internal static void SetCaller(this ServerCallContext context, ICallerIdentity caller)
    {
        ArgumentNullException.ThrowIfNull(context);
        context.UserState[Key] = caller;
    }
}
