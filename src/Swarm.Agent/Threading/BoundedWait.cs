// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;

namespace Swarm.Agent.Internal;

/// <summary>
/// Provides bounded waits for plugin and executor code, which may block or ignore cancellation. Use it only in a mailbox.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class BoundedWait
{
    /// <summary>Waits for all calls to complete or for a timeout to elapse. Calls that time out keep running.</summary>
    /// <param name="calls">
    /// The calls to await. Each must come from a non-throwing async method running in the current mailbox; other tasks could resume on
    /// another thread.
    /// </param>
    /// <param name="limit">The total timeout.</param>
    /// <param name="time">The mailbox's clock.</param>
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
                // Leave the call running.
            }
        }
    }

    /// <summary>Delays for the given time, returning early without throwing if canceled. Can also be used outside a mailbox.</summary>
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
