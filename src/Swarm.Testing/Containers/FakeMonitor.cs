// SPDX-License-Identifier: Apache-2.0
using Swarm.Runtime.Internal;

namespace Swarm.Testing;

/// <summary>A lock with asynchronous waits, which resume in the caller's mailbox and so stay deterministic in a simulation.</summary>
internal sealed class FakeMonitor
{
    private readonly Lock _gate = new();
    private readonly List<TaskCompletionSource> _waiters = [];

    public T Read<T>(Func<T> read)
    {
        lock (_gate)
        {
            return read();
        }
    }

    public void Change(Action change)
    {
        lock (_gate)
        {
            change();
        }

        _waiters.WakeAll(_gate);
    }

    public async Task WaitAsync(Func<bool> condition, CancellationToken cancellationToken)
    {
        while (true)
        {
            cancellationToken.ThrowIfCancellationRequested();
            var changed = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            lock (_gate)
            {
                if (condition())
                {
                    return;
                }

                _waiters.RemoveAll(static waiter => waiter.Task.IsCanceled);
                _waiters.Add(changed);
            }

            using CancellationTokenRegistration registration = changed.CancelWith(cancellationToken);
            await changed.Task;
        }
    }
}
