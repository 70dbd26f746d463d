// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Runtime.ExceptionServices;
using System.Threading.Channels;
using Grpc.Core;

namespace Swarm.Rpc.Internal;

/// <summary>One of several logical streams multiplexed over a gRPC call. Supports one reader and one writer, on any threads.</summary>
/// <typeparam name="TRead">The incoming message type.</typeparam>
/// <typeparam name="TWrite">The outgoing message type.</typeparam>
/// <param name="write">Writes a message to the shared call.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class Substream<TRead, TWrite>(Func<TWrite, Task> write)
    : IAsyncStreamReader<TRead>,
        IServerStreamWriter<TWrite>,
        IClientStreamWriter<TWrite>
{
    private readonly Channel<TRead> _received = Channel.CreateBounded<TRead>(1);
    private volatile Exception? _error;

    /// <inheritdoc/>
    public TRead Current { get; private set; } = default!;

    /// <inheritdoc/>
    public WriteOptions? WriteOptions { get; set; }

    /// <summary>Delivers a message to the reader, waiting until the previous one has been consumed.</summary>
    public async Task DeliverAsync(TRead message, CancellationToken cancellationToken)
    {
        while (!_received.Writer.TryWrite(message) && await _received.Writer.WaitToWriteAsync(cancellationToken))
        {
            // Space is available, so retry.
        }
    }

    /// <summary>Completes the incoming stream.</summary>
    /// <param name="error">The exception to throw to the reader after the last message, or null to complete normally.</param>
    public void End(Exception? error)
    {
        _error ??= error;
        _received.Writer.TryComplete();
    }

    /// <inheritdoc/>
    public async Task<bool> MoveNext(CancellationToken cancellationToken)
    {
        if (await _received.Reader.WaitToReadAsync(cancellationToken) && _received.Reader.TryRead(out TRead? message))
        {
            Current = message;
            return true;
        }

        if (_error is { } error)
        {
            ExceptionDispatchInfo.Throw(error);
        }

        return false;
    }

    /// <inheritdoc/>
    public Task WriteAsync(TWrite message) => write(message);

    /// <inheritdoc/>
    public Task WriteAsync(TWrite message, CancellationToken cancellationToken) => write(message);

    /// <summary>Does nothing, because other streams still share the call.</summary>
    public Task CompleteAsync() => Task.CompletedTask;
}
