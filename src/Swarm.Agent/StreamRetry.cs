// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Grpc.Core;
using Swarm.Core;
using Swarm.Rpc;

namespace Swarm.Agent.Internal;

/// <summary>Calculates the backoff for reopening a stream to the leader within a session. This class is not thread-safe.</summary>
/// <param name="time">The clock used to time attempts.</param>
/// <param name="first">The initial delay, which doubles after each failure up to 16 times this value.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class StreamRetry(TimeProvider time, TimeSpan first)
{
    private readonly ExponentialBackoff _afterFailure = new(time, first, 16 * first);

    // Retry sooner after a leader change, because the manager holds the next call until a new leader is elected.
    private readonly ExponentialBackoff _afterElection = new(time, first / 16, 2 * first);

    /// <summary>Gets the delay until the next attempt.</summary>
    /// <param name="error">The error that closed the stream, or null.</param>
    public TimeSpan Next(Exception? error) =>
        error is RpcException e
        && !RpcErrors.IsTransportError(e)
        && RpcErrors.ToSwarmException(e).Code is SwarmErrorCode.NotLeader or SwarmErrorCode.Unavailable
            ? _afterElection.Next()
            : _afterFailure.Next();
}
