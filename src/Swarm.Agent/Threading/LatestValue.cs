// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Agent.Threading;

/// <summary>
/// Reads a value from a plugin that can respond late or never. If a read does not end in time, the previous value is used. The read
/// continues, and a later call uses its result. So there is at most one read at a time. Use it only in one mailbox, without parallel calls.
/// </summary>
/// <param name="read">Reads the value. Must be an async method that runs in this mailbox and handles its errors.</param>
internal sealed class LatestValue<T>(Func<Task<T?>> read)
    where T : class
{
    private Task<T?>? _reading;
    private T? _last;

    /// <summary>Gets the value.</summary>
    /// <param name="limit">Ends the wait for the plugin.</param>
    /// <returns>The value, or the previous value. Null if the plugin never returned one.</returns>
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
            // The read continues.
        }

        return _last;
    }
}
