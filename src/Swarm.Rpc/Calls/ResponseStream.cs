// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;

namespace Swarm.Rpc;

/// <summary>
/// Guards a response stream for services that may return while another task is still writing. The server reuses a completed call's
/// resources for the next call on the connection, so a leftover write could corrupt that call's responses.
/// </summary>
/// <param name="inner">The underlying response stream, which must support canceling writes.</param>
#pragma warning disable CA1001 // The token source has no timer, and a write may use its token after completion.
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
                return Task.FromException(new InvalidOperationException(_ended ? "the call has ended" : "the call has already completed"));
            }

            // Don't capture the service's mailbox, which may shut down before the call completes.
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
    /// Cancels any pending write, in which case the call is aborted and the client receives an error instead of the result. Call this after
    /// the service method returns.
    /// </summary>
    /// <returns>A task that completes when no write is pending.</returns>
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
            // The write would otherwise hang if the client has stopped reading.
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
