// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Agent.Threading;

/// <summary>
/// An asynchronous auto-reset event for a single waiter. If there is no waiter, it stays set until the next wait. Use it from one mailbox
/// only.
/// </summary>
internal sealed class AsyncAutoResetEvent
{
    private TaskCompletionSource? _waiter;
    private bool _isSet;

    /// <summary>Sets the event, releasing the current or next waiter.</summary>
    internal void Set()
    {
        if (_waiter is { } waiter)
        {
            _waiter = null;
            waiter.SetResult();
        }
        else
        {
            _isSet = true;
        }
    }

    /// <summary>Waits until the event is set, then resets it.</summary>
    /// <returns>A task that completes when the event is set.</returns>
    internal Task WaitAsync()
    {
        if (_isSet)
        {
            _isSet = false;
            return Task.CompletedTask;
        }

        _waiter = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        return _waiter.Task;
    }
}
