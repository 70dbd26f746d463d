// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Swarm.Rpc.InMemory;

namespace Swarm.Rpc;

/// <summary>
/// The requests of a call, for a service that can end the call while it still waits for a request. The server uses the memory of an ended
/// call for the next call of the connection. A read that continued after the end could take the request of that call.
/// </summary>
/// <param name="inner">The requests as they arrive from the network.</param>
#pragma warning disable CA1001 // The token source has no timer, and a service can still cancel a read after the end.
internal sealed class RequestStream<T>(IAsyncStreamReader<T> inner) : IAsyncStreamReader<T>
#pragma warning restore CA1001
{
    private readonly CancellationTokenSource _end = new();
    private readonly Lock _gate = new();
    private Task<bool> _reading = Task.FromResult(false);
    private bool _ended;

    public T Current => inner.Current;

    /// <summary>Creates a stream.</summary>
    /// <param name="requests">The requests as they arrive.</param>
    /// <returns>
    /// Null for links and in-memory connections. They need no such stream, and it would continue outside of the mailbox of the service.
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

            // The read must not need the mailbox of the service, because the mailbox can end before the call.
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

    /// <summary>Ends a read that still waits for a request. Call this when the service has ended the call.</summary>
    /// <returns>A task that completes when nothing reads from the connection.</returns>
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
            // The stream throws before the call counts as cancelled. A manager that becomes a worker disconnects this way. This is not a
            // defect.
            throw new RpcException(new Status(StatusCode.Cancelled, "the caller disconnected during the call", e));
        }
        finally
        {
            registration.Unregister();
        }
    }
}
