// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Rpc.InMemory;

/// <summary>A flow-control window that limits the number of unread messages a writer can send. Thread-safe.</summary>
internal sealed class SendWindow(int size)
{
    private readonly Lock _gate = new();
    private int _available = size;
    private TaskCompletionSource? _waiter;
    private Func<Exception>? _end;

    /// <summary>Reserves space for one message, waiting if the window is full.</summary>
    public Task AcquireAsync()
    {
        lock (_gate)
        {
            if (_end is not null)
            {
                return Task.FromException(_end());
            }

            if (_waiter is not null)
            {
                throw new InvalidOperationException("a stream supports only one write at a time. Await each write.");
            }

            if (_available > 0)
            {
                _available--;
                return Task.CompletedTask;
            }

            _waiter = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            return _waiter.Task;
        }
    }

    public void Release()
    {
        TaskCompletionSource? waiter;
        lock (_gate)
        {
            waiter = _waiter;
            _waiter = null;
            if (waiter is null)
            {
                _available++;
            }
        }

        waiter?.TrySetResult();
    }

    public void End(Func<Exception> error)
    {
        TaskCompletionSource? waiter;
        lock (_gate)
        {
            _end ??= error;
            waiter = _waiter;
            _waiter = null;
        }

        waiter?.TrySetException(error());
    }
}
