// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Swarm.Api;
using Swarm.Security;

namespace Swarm.Rpc;

/// <summary>Options for an <see cref="AuthorizationInterceptor"/>.</summary>
public sealed class AuthorizationOptions
{
    /// <summary>Gets the credentials of this node. They define the cluster and the identity of local callers.</summary>
    public required NodeCredentialsSource Credentials { get; init; }

    /// <summary>Gets a function that returns the identity of the peer of a call.</summary>
    public required Func<ServerCallContext, PeerIdentity> Peer { get; init; }

    /// <summary>Gets a function that returns which callers may call a method. Default: <see cref="MethodRoles.Of"/>.</summary>
    public Func<string, AllowedCallers> Roles { get; init; } = MethodRoles.Of;

    /// <summary>
    /// Gets a function that returns true for the id of a node that was removed from the cluster, or of a client that was revoked. Default:
    /// there is no such id.
    /// </summary>
    public Func<string, bool> IsBlacklisted { get; init; } = static _ => false;

    /// <summary>
    /// Gets a function that returns the role of a worker that calls a method for clients: <see cref="CallerRole.Client"/>,
    /// <see cref="CallerRole.ReadOnlyClient"/>, or <see cref="CallerRole.None"/> to reject the call. If the function throws a
    /// <c>SwarmException</c>, the worker receives this error. Default: None.
    /// </summary>
    public Func<CallerRole> WorkerClientRole { get; init; } = static () => CallerRole.None;

    /// <summary>Gets the clock. Default: the system clock.</summary>
    public TimeProvider Time { get; init; } = TimeProvider.System;
}
