// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Grpc.Core;

namespace Swarm.Rpc.Internal;

/// <summary>Serializes concurrent writes to a gRPC stream, which allows only one at a time. Thread-safe.</summary>
/// <typeparam name="T">The message type.</typeparam>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class SharedStreamWriter<T>(IAsyncStreamWriter<T> stream)
{
    private readonly Lock _gate = new();
    private Task _last = Task.CompletedTask;

    /// <summary>Queues a message behind all earlier writes. Fails if any of them fails.</summary>
    public Task WriteAsync(T message)
    {
        lock (_gate)
        {
            _last = WriteAfterAsync(_last, message);
            return _last;
        }
    }

    private async Task WriteAfterAsync(Task before, T message)
    {
        await before;

        // Some transports do not accept a token here. All transports fail the write when the call ends.
        await stream.WriteAsync(message, CancellationToken.None);
    }
}
