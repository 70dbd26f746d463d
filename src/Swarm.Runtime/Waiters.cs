// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;

namespace Swarm.Runtime.Internal;

/// <summary>
/// Wakes and cancels callers that wait for a change. Each caller has its own signal, because <c>Task.WaitAsync</c> on a shared signal would
/// continue on another thread, also in a simulation.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class Waiters
{
    /// <summary>Wakes all waiters and removes them. Call it outside of the lock that protects the list.</summary>
    public static void WakeAll(this List<TaskCompletionSource> waiters, Lock gate)
    {
        TaskCompletionSource[] all;
        lock (gate)
        {
            all = [.. waiters];
            waiters.Clear();
        }

        Array.ForEach(all, static waiter => waiter.TrySetResult());
    }

    /// <summary>Cancels a waiter together with a token, until the result is disposed.</summary>
    public static CancellationTokenRegistration CancelWith(this TaskCompletionSource waiter, CancellationToken cancellationToken) =>
        cancellationToken.UnsafeRegister(static (state, token) => ((TaskCompletionSource)state!).TrySetCanceled(token), waiter);
}
