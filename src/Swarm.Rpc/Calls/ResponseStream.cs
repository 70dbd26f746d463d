// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;

namespace Swarm.Rpc;

/// <summary>
/// The responses of a call, for a service that can end the call while another of its tasks still writes a response. The server uses the
/// memory of an ended call for the next call of the connection. A write that continued after the end could damage the responses of that
/// call.
/// </summary>
/// <param name="inner">Sends the responses to the network. It must support the cancellation of writes.</param>
#pragma warning disable CA1001 // The token source has no timer, and a write can still use its token after the end.
internal sealed class ResponseStream<T>(IServerStreamWriter<T> inner) : IServerStreamWriter<T>
#pragma warning restore CA1001
{
    private readonly CancellationTokenSource _end = new();
    private readonly Lock _gate = new();
    private Task _writing = Task.CompletedTask;
    private bool _ended;

    public WriteOptions? WriteOptions
    {
        get => inner.WriteOptions;
        set => inner.WriteOptions = value;
    }

    public Task WriteAsync(T message) => WriteAsync(message, CancellationToken.None);

    public Task WriteAsync(T message, CancellationToken cancellationToken)
    {
        lock (_gate)
        {
            if (_ended || !_writing.IsCompleted)
            {
                return Task.FromException(
                    new InvalidOperationException(
                        _ended ? "the call has ended" : "a stream supports only one write at a time. Await each write."
                    )
                );
            }

            // The write must not need the mailbox of the service, because the mailbox can end before the call.
            SynchronizationContext? context = SynchronizationContext.Current;
            SynchronizationContext.SetSynchronizationContext(null);
            try
            {
                Task writing = cancellationToken.CanBeCanceled
                    ? WriteCancellableAsync(message, cancellationToken)
                    : inner.WriteAsync(message, _end.Token);
                _writing = writing;
                return writing;
            }
            finally
            {
                SynchronizationContext.SetSynchronizationContext(context);
            }
        }
    }

    /// <summary>
    /// Ends a write that still waits for the client. This interrupts the call, so the client receives an error instead of the result of the
    /// call. Call this when the service has ended the call.
    /// </summary>
    /// <returns>A task that completes when nothing writes to the connection.</returns>
    public async Task EndAsync()
    {
        Task writing;
        lock (_gate)
        {
            _ended = true;
            writing = _writing;
        }

        if (!writing.IsCompleted)
        {
            // If the client does not read, the write would otherwise never end.
            await _end.CancelAsync();
            await writing.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private async Task WriteCancellableAsync(T message, CancellationToken cancellationToken)
    {
        using var either = CancellationTokenSource.CreateLinkedTokenSource(_end.Token, cancellationToken);
        await inner.WriteAsync(message, either.Token);
    }
}
