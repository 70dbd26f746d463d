// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Grpc.Core;

namespace Swarm.Rpc.Internal;

/// <summary>Lets several writers use one gRPC stream, which accepts only one message at a time. Thread-safe.</summary>
/// <typeparam name="T">The messages of the stream.</typeparam>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class SharedStreamWriter<T>(IAsyncStreamWriter<T> stream)
{
    private readonly Lock _gate = new();
    private Task _last = Task.CompletedTask;

    /// <summary>Writes a message after all earlier ones. If one of them has failed, this write fails, too.</summary>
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
