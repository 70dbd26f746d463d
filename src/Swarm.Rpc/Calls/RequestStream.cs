// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Swarm.Rpc.InMemory;

namespace Swarm.Rpc;

/// <summary>
/// Guards a request stream for services that may return with a read still pending. The server reuses a completed call's resources for the
/// next call on the connection, so a leftover read could consume that call's request.
/// </summary>
/// <param name="inner">The underlying request stream.</param>
#pragma warning disable CA1001 // The token source has no timer, and a service may cancel a read after completion.
internal sealed class RequestStream<T>(IAsyncStreamReader<T> inner) : IAsyncStreamReader<T>
#pragma warning restore CA1001
{
    private readonly CancellationTokenSource _end = new();
    private readonly Lock _gate = new();
    private Task<bool> _reading = Task.FromResult(false);
    private bool _ended;

    public T Current => inner.Current;

    /// <summary>Wraps a request stream if its transport requires it.</summary>
    /// <param name="requests">The stream to wrap.</param>
    /// <returns>
    /// The wrapper, or null for link and in-memory calls, where it is unnecessary and would resume outside the service's mailbox.
    /// </returns>
    public static RequestStream<T>? Create(IAsyncStreamReader<T> requests) =>
        requests is InboxReader<T> ? null : new RequestStream<T>(requests);

    public Task<bool> MoveNext(CancellationToken cancellationToken)
    {
        Task<bool> next;
        lock (_gate)
        {
            if (_ended || cancellationToken.IsCancellationRequested)
            {
                return Task.FromCanceled<bool>(_ended ? new CancellationToken(canceled: true) : cancellationToken);
            }

            if (!_reading.IsCompleted)
            {
                return Task.FromException<bool>(
                    new InvalidOperationException("a stream supports only one read at a time. Await each read.")
                );
            }

            // Don't capture the service's mailbox, which may shut down before the call completes.
            SynchronizationContext? context = SynchronizationContext.Current;
            SynchronizationContext.SetSynchronizationContext(null);
            try
            {
                next = _reading = inner.MoveNext(_end.Token);
            }
            finally
            {
                SynchronizationContext.SetSynchronizationContext(context);
            }
        }

        return next.IsCompletedSuccessfully ? next : AwaitAsync(next, cancellationToken);
    }

    /// <summary>Cancels any pending read. Call this after the service method returns.</summary>
    /// <returns>A task that completes when no read is pending.</returns>
    public async Task EndAsync()
    {
        Task<bool> reading;
        lock (_gate)
        {
            _ended = true;
            reading = _reading;
        }

        if (!reading.IsCompleted)
        {
            await _end.CancelAsync();
            await ((Task)reading).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private async Task<bool> AwaitAsync(Task<bool> next, CancellationToken cancellationToken)
    {
        CancellationTokenRegistration registration = cancellationToken.UnsafeRegister(
            static end => ((CancellationTokenSource)end!).Cancel(),
            _end
        );
        try
        {
            return await next;
        }
        catch (IOException e)
        {
            // On disconnect, the stream throws before the call is marked as canceled. This is expected, for example when a manager is
            // demoted.
            throw new RpcException(new Status(StatusCode.Cancelled, "the caller disconnected during the call", e));
        }
        finally
        {
            registration.Unregister();
        }
    }
}
