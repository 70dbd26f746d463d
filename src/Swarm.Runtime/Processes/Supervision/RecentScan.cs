// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Runtime.Process;

/// <summary>Shares one scan of all processes between measurements that start at almost the same time. Thread-safe.</summary>
/// <param name="scanner">Scans the processes.</param>
/// <param name="time">The clock.</param>
internal sealed class RecentScan(ProcessScanner scanner, TimeProvider time)
{
    // The agent measures all tasks one after the other, at most once per second.
    private static readonly TimeSpan MaxAge = TimeSpan.FromMilliseconds(300);

    private readonly Lock _lock = new();
    private Task<ProcessScan>? _scan;
    private long _start;

    /// <summary>Gets a scan that started a short time ago, or a new one.</summary>
    public Task<ProcessScan> GetAsync()
    {
        lock (_lock)
        {
            if (_scan is null || _scan.IsFaulted || time.GetElapsedTime(_start) > MaxAge)
            {
                _start = time.GetTimestamp();
                _scan = scanner.ScanAsync();
            }

            return _scan;
        }
    }
}
