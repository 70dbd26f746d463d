// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;

namespace Swarm.Rpc;

/// <summary>
/// Runs a check before each message of a response stream. If the check throws, the message is not sent and the call ends.
/// </summary>
/// <param name="inner">The response stream.</param>
/// <param name="check">The check.</param>
internal sealed class CheckedStreamWriter<T>(IServerStreamWriter<T> inner, Action check) : IServerStreamWriter<T>
{
    public WriteOptions? WriteOptions
    {
        get => inner.WriteOptions;
        set => inner.WriteOptions = value;
    }

    public Task WriteAsync(T message)
    {
        check();
        return inner.WriteAsync(message);
    }

    public Task WriteAsync(T message, CancellationToken cancellationToken)
    {
        check();
        return inner.WriteAsync(message, cancellationToken);
    }
}
