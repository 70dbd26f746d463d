// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Agent.Threading;

/// <summary>
/// Reads a value from a plugin that may be slow or hang, falling back to the previous value on timeout. A later call reuses the pending
/// read, so at most one is in flight. Use it from one mailbox only, without overlapping calls.
/// </summary>
/// <param name="read">Reads the value. Must be an async method that runs in this mailbox and does not throw.</param>
internal sealed class LatestValue<T>(Func<Task<T?>> read)
    where T : class
{
    private Task<T?>? _reading;
    private T? _last;

    /// <summary>Gets the value.</summary>
    /// <param name="limit">Cancels the wait for the plugin.</param>
    /// <returns>The most recent value, or null if the plugin has never returned one.</returns>
    internal async Task<T?> GetAsync(CancellationToken limit)
    {
        _reading ??= read();
        try
        {
            _last = await _reading.WaitAsync(limit);
            _reading = null;
        }
        catch (OperationCanceledException)
        {
            // Leave the read pending for a later call.
        }

        return _last;
    }
}
