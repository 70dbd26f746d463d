// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;

namespace Swarm.Runtime.Internal;

/// <summary>
/// Helpers for waking and canceling waiters. Each waiter has a separate completion source, because <c>Task.WaitAsync</c> on a shared one
/// would resume on another thread, even under simulation.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class Waiters
{
    /// <summary>Wakes and removes all waiters. Do not call it while holding the list's lock.</summary>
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

    /// <summary>Cancels a waiter when the token is canceled. Dispose the result to unregister.</summary>
    public static CancellationTokenRegistration CancelWith(this TaskCompletionSource waiter, CancellationToken cancellationToken) =>
        cancellationToken.UnsafeRegister(static (state, token) => ((TaskCompletionSource)state!).TrySetCanceled(token), waiter);
}
