// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Jobs;

/// <summary>Keeps a handler that middleware stopped awaiting from outliving its attempt. Thread-safe.</summary>
internal sealed class HandlerCalls(HostedAttempt attempt, CancellationToken stop) : IAsyncDisposable
{
    private readonly Lock _lock = new();
    private readonly CancellationTokenSource _abandoned = new();
    private readonly List<Task> _running = [];
    private bool _isClosed;

    public async Task RunAsync(Func<CancellationToken, Task> handler, CancellationToken token)
    {
        var done = new TaskCompletionSource();
        lock (_lock)
        {
            if (_isClosed)
            {
                throw new InvalidOperationException("The attempt has already completed. Middleware must await next before it returns.");
            }

            _running.Add(done.Task);
            attempt.MiddlewareToken = token == stop ? CancellationToken.None : token;
        }

        try
        {
            // Whatever token the middleware passes, the handler must still stop when the host loses its lease.
            using var linked = CancellationTokenSource.CreateLinkedTokenSource(token, stop, _abandoned.Token);
            await handler(linked.Token);
        }
        finally
        {
            lock (_lock)
            {
                _running.Remove(done.Task);
            }

            done.SetResult();
        }
    }

    /// <summary>Rejects further calls, cancels the running ones, and waits for them.</summary>
    public async ValueTask DisposeAsync()
    {
        Task running;
        lock (_lock)
        {
            _isClosed = true;
            running = Task.WhenAll(_running);
        }

        try
        {
            if (!running.IsCompleted)
            {
                Abandon();
            }
        }
        finally
        {
            // Wait even if a cancellation callback throws.
            await running;
            _abandoned.Dispose();
        }
    }

    private void Abandon()
    {
        attempt.MiddlewareToken = _abandoned.Token;
        _abandoned.Cancel();
    }
}
