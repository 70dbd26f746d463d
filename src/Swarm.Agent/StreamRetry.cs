// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Grpc.Core;
using Swarm.Core;
using Swarm.Rpc;

namespace Swarm.Agent.Internal;

/// <summary>The delay before a node opens a stream to the leader again, while its session continues. Not thread-safe.</summary>
/// <param name="time">Measures the duration of the attempts.</param>
/// <param name="first">The delay after the first failure. It doubles up to 16 times this value.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class StreamRetry(TimeProvider time, TimeSpan first)
{
    private readonly ExponentialBackoff _afterFailure = new(time, first, 16 * first);

    // A change of leader is no failure, and the manager lets the next call wait for the new leader.
    private readonly ExponentialBackoff _afterElection = new(time, first / 16, 2 * first);

    /// <summary>Gets the delay until the next attempt.</summary>
    /// <param name="error">The reason why the stream ended, or null.</param>
    public TimeSpan Next(Exception? error) =>
        error is RpcException e
        && !RpcErrors.IsTransportError(e)
        && RpcErrors.ToSwarmException(e).Code is SwarmErrorCode.NotLeader or SwarmErrorCode.Unavailable
            ? _afterElection.Next()
            : _afterFailure.Next();
}
