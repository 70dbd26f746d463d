// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Swarm.Rpc;
using Swarm.Rpc.Internal;

namespace Swarm.Manager;

/// <summary>The authenticated caller of a feature's gRPC method. For a forwarded call, this is the original caller. Immutable.</summary>
public sealed class FeatureCaller
{
    private readonly ICallerIdentity _identity;

    internal FeatureCaller(ICallerIdentity identity) => _identity = identity;

    /// <summary>Gets the node ID, or the client ID if the caller is not a node.</summary>
    public string NodeId => _identity.NodeId;

    /// <summary>Gets the role under which the call was authorized.</summary>
    public CallerRole Role => _identity.Role;

    /// <summary>Gets whether the call came from this process or its control socket. Such calls have this node's identity.</summary>
    public bool IsLocal => _identity.IsLocal;

    /// <summary>Identifies the caller.</summary>
    /// <exception cref="InvalidOperationException">The call was not received by a Swarm node.</exception>
    public static FeatureCaller From(ServerCallContext call)
    {
        ArgumentNullException.ThrowIfNull(call);
        return new FeatureCaller(call.GetCaller());
    }
}
