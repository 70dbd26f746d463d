// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;

namespace Swarm.Manager;

/// <summary>
/// The request stream of a forwarded call. The first message is buffered so that a call one leader doesn't accept can be retried with the
/// next. Each message is read only after the previous one is sent, so a slow leader applies backpressure to the caller. Thread-safe.
/// </summary>
internal sealed class ForwardedRequests<T>(IAsyncStreamReader<T> origin, CancellationToken callerCanceled)
    where T : class
{
    private readonly Lock _gate = new();
    private Task<bool>? _reading;
    private T? _first;
    private int _read;
    private bool _complete;

    /// <summary>True if a new attempt can still send all messages.</summary>
    public bool CanRestart
    {
        get
        {
            lock (_gate)
            {
                return _read <= 1;
            }
        }
    }

    /// <summary>
    /// Sends messages to a leader until the stream completes or the attempt is canceled. Errors surface in the call's result instead of
    /// being thrown.
    /// </summary>
    public async Task SendToAsync(IClientStreamWriter<T> leader, CancellationToken attempt)
    {
        try
        {
            for (int sent = 0; await NextAsync(sent, attempt) is { } message; sent++)
            {
                await leader.WriteAsync(message, attempt);
            }

            await leader.CompleteAsync();
        }
        catch (Exception e) when (e is RpcException or OperationCanceledException or InvalidOperationException or IOException)
        {
            // The leader or caller terminated the call. The call's result has the reason.
        }
    }

    /// <summary>Creates a reader for handling the call locally, starting from the first message.</summary>
    public IAsyncStreamReader<T> ToReader() => new Reader(this);

    private async Task<T?> NextAsync(int sent, CancellationToken attempt)
    {
        Task<bool> reading;
        lock (_gate)
        {
            if (sent < _read || _complete)
            {
                return sent < _read ? _first : null;
            }

            // A failed attempt may have started a read. Continue with that read.
            reading = _reading ??= origin.MoveNext(callerCanceled);
        }

        bool more = await WaitAsync(reading, attempt);
        lock (_gate)
        {
            attempt.ThrowIfCancellationRequested();
            _reading = null;
            _complete = !more;
            if (!more)
            {
                return null;
            }

            _read++;
            return _read == 1 ? _first = origin.Current : origin.Current;
        }
    }

    // Canceling the attempt abandons the wait but leaves the read running.
    private static async Task<bool> WaitAsync(Task<bool> reading, CancellationToken attempt)
    {
        var either = new TaskCompletionSource<bool>(TaskCreationOptions.RunContinuationsAsynchronously);
        CancellationTokenRegistration registration = attempt.Register(() => either.TrySetCanceled(attempt));
        try
        {
            _ = CompleteAsync(reading, either);
            return await either.Task;
        }
        finally
        {
            registration.Unregister();
        }
    }

    private static async Task CompleteAsync(Task<bool> reading, TaskCompletionSource<bool> to)
    {
        try
        {
            to.TrySetResult(await reading);
        }
        catch (Exception e) when (e is RpcException or OperationCanceledException or InvalidOperationException or IOException)
        {
            to.TrySetException(e);
        }
    }

    private sealed class Reader(ForwardedRequests<T> source) : IAsyncStreamReader<T>
    {
        private int _taken;
        private T? _current;

        public T Current => _current ?? throw new InvalidOperationException("there is no message yet");

        public async Task<bool> MoveNext(CancellationToken cancellationToken)
        {
            if (await source.NextAsync(_taken, cancellationToken) is not { } next)
            {
                return false;
            }

            _current = next;
            _taken = _taken + 1;
            return true;
        }
    }
}
