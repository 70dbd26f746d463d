// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;

namespace Swarm.Agent.Internal;

/// <summary>
/// Limits the wait for the code of plugins and executors. This code can ignore the cancellation of a call, for example because it blocks its
/// thread. Use it only in a mailbox.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class LimitedWait
{
    /// <summary>Waits until all calls have ended, but not longer than a limit. After the limit, the calls continue.</summary>
    /// <param name="calls">
    /// The calls. Each must be an async method that runs in the current mailbox and handles its errors. Other tasks could continue on another
    /// thread.
    /// </param>
    /// <param name="limit">The maximum time for all calls together.</param>
    /// <param name="time">The clock of the mailbox.</param>
    internal static async Task ForAllAsync(IReadOnlyList<Task> calls, TimeSpan limit, TimeProvider time)
    {
        using var end = new CancellationTokenSource(limit, time);
        foreach (Task call in calls)
        {
            try
            {
                await call.WaitAsync(end.Token);
            }
            catch (OperationCanceledException)
            {
                // The call continues.
            }
        }
    }

    /// <summary>Waits for a time. A cancellation ends the wait without an error. Works also outside of a mailbox.</summary>
    public static async Task DelayAsync(TimeSpan delay, TimeProvider time, CancellationToken cancellationToken)
    {
        try
        {
            await Task.Delay(delay, time, cancellationToken);
        }
        catch (OperationCanceledException)
        {
            // The caller checks its token.
        }
    }
}
