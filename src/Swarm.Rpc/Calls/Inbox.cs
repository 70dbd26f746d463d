// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;

namespace Swarm.Rpc;

/// <summary>Buffers a stream's unread messages, bounded by the sender's flow-control window. Thread-safe.</summary>
/// <remarks>
/// gRPC's <c>ReadAllAsync</c> awaits without capturing the mailbox's synchronization context. Completing that await while a context is
/// current would queue the continuation to the thread pool and break determinism. For mailboxes that don't use the thread pool, reads are
/// therefore completed with the context cleared, so such continuations run inline. Continuations that captured a mailbox are still posted
/// to it.
/// </remarks>
/// <param name="inPlace">
/// True to complete reads inline, without a synchronization context. The continuations must not run application code.
/// </param>
/// <param name="taken">Called each time a message is consumed, so that the sender can send another.</param>
internal sealed class Inbox(bool inPlace, Action taken)
{
    private readonly Lock _gate = new();
    private readonly Queue<Packet> _messages = new();
    private Waiter? _waiter;
    private Func<Exception?>? _end;

    public void Put(Packet message)
    {
        Waiter? waiter;
        lock (_gate)
        {
            if (_end is not null)
            {
                return;
            }

            waiter = _waiter;
            _waiter = null;
            if (waiter is null)
            {
                _messages.Enqueue(message);
                return;
            }
        }

        taken();
        Complete(waiter, w =>
        {
            try
            {
                w.Take(message);
                w.Done.TrySetResult(true);
            }
            catch (Exception e)
            {
                // Report parse failures to the reader rather than faulting the mailbox.
                w.Done.TrySetException(e);
            }
        });
    }

    /// <summary>Completes the stream.</summary>
    /// <param name="error">Returns the exception for reads past the end, or null if the stream completed normally.</param>
    /// <param name="discard">True to discard unread messages.</param>
    public void End(Func<Exception?> error, bool discard)
    {
        Waiter? waiter;
        lock (_gate)
        {
            if (_end is not null && !discard)
            {
                return;
            }

            if (discard)
            {
                _messages.Clear();
            }

            _end = error;
            waiter = _waiter;
            _waiter = null;
        }

        if (waiter is not null)
        {
            Complete(waiter, w => Finish(w.Done, error()));
        }
    }

    /// <summary>Waits for the next message.</summary>
    /// <param name="take">Receives the message.</param>
    /// <param name="cancellationToken">Cancels the wait, not the stream.</param>
    /// <returns>False at the end of the stream.</returns>
    public Task<bool> MoveNextAsync(Action<Packet> take, CancellationToken cancellationToken)
    {
        if (cancellationToken.IsCancellationRequested)
        {
            return Task.FromCanceled<bool>(cancellationToken);
        }

        Packet? message;
        Waiter waiter;
        lock (_gate)
        {
            if (_waiter is not null)
            {
                throw new InvalidOperationException("a stream supports only one read at a time. Await each read.");
            }

            waiter = new Waiter(take, inPlace ? TaskCreationOptions.None : TaskCreationOptions.RunContinuationsAsynchronously);
            if (!_messages.TryDequeue(out message))
            {
                if (_end is not null)
                {
                    Finish(waiter.Done, _end());
                    return waiter.Done.Task;
                }

                _waiter = waiter;
            }
        }

        if (message is not null)
        {
            taken();
            take(message);
            return Task.FromResult(true);
        }

        waiter.Registration = cancellationToken.Register(() => Cancel(waiter, cancellationToken));
        return waiter.Done.Task;
    }

    /// <summary>Reads the next message. Returns null at the end of the stream.</summary>
    public async Task<Packet?> ReadAsync()
    {
        Packet? message = null;
        await MoveNextAsync(m => message = m, CancellationToken.None);
        return message;
    }

    private void Cancel(Waiter waiter, CancellationToken cancellationToken)
    {
        lock (_gate)
        {
            if (_waiter != waiter)
            {
                return;
            }

            _waiter = null;
        }

        Complete(waiter, w => w.Done.TrySetCanceled(cancellationToken));
    }

    private void Complete(Waiter waiter, Action<Waiter> complete)
    {
        waiter.Registration.Unregister();
        SynchronizationContext? before = SynchronizationContext.Current;
        if (inPlace)
        {
            SynchronizationContext.SetSynchronizationContext(null);
        }

        try
        {
            complete(waiter);
        }
        finally
        {
            SynchronizationContext.SetSynchronizationContext(before);
        }
    }

    private static void Finish(TaskCompletionSource<bool> done, Exception? error)
    {
        if (error is null)
        {
            done.TrySetResult(false);
        }
        else
        {
            done.TrySetException(error);
        }
    }

    private sealed class Waiter(Action<Packet> take, TaskCreationOptions options)
    {
        public TaskCompletionSource<bool> Done { get; } = new(options);

        public Action<Packet> Take { get; } = take;

        public CancellationTokenRegistration Registration { get; set; }
    }
}

/// <summary>Reads a stream of messages, on the client or on the server.</summary>
internal sealed class InboxReader<T> : IAsyncStreamReader<T>
{
    private readonly Inbox _inbox;
    private readonly Action<Packet> _take;

    public InboxReader(Inbox inbox, Marshaller<T> marshaller)
    {
        _inbox = inbox;
        _take = packet => Current = packet.Open(marshaller);
    }

    public T Current { get; private set; } = default!;

    // Intentionally not async. See the remarks on Inbox.
    public Task<bool> MoveNext(CancellationToken cancellationToken) => _inbox.MoveNextAsync(_take, cancellationToken);
}
