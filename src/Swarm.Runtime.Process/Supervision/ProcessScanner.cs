// SPDX-License-Identifier: Apache-2.0
using System.Collections.Concurrent;

namespace Swarm.Runtime.Process;

/// <summary>A snapshot of the machine's processes.</summary>
internal sealed class ProcessScan
{
    private readonly ConcurrentDictionary<int, string?> _markers = new();

    /// <summary>Gets the processes, ordered by PID.</summary>
    public IReadOnlyList<ProcessEntry> All { get; } = ProcessTable.ReadAll();

    /// <summary>Gets the PIDs of live task processes, grouped by task directory.</summary>
    public ILookup<string, int> ByTask =>
        All.Where(entry => TaskOf(entry) is not null).ToLookup(entry => TaskOf(entry)!, static entry => entry.Pid);

    public static ProcessScan Create() => new();

    /// <summary>Gets the directory of a process's task, if any. This is the expensive part of a scan, so it is read on demand.</summary>
    public string? TaskOf(ProcessEntry entry) => entry.IsDead ? null : _markers.GetOrAdd(entry.Pid, MarkerOf);

    // If a process has cleared its environment, identify its task by where stdout or stderr points.
    private static string? MarkerOf(int pid) =>
        ProcessTable.ReadVariable(pid, ProcessPlanner.TaskDirectoryVariable)
        ?? MarkerOfOutput(pid, descriptor: 1)
        ?? MarkerOfOutput(pid, descriptor: 2);

    private static string? MarkerOfOutput(int pid, int descriptor) =>
        ProcessTable.ReadDescriptor(pid, descriptor) is { } file ? TaskDirectory.FindWorkDirectoryForOutput(file) : null;
}

/// <summary>
/// Runs one process scan at a time. Requests that arrive during a scan share the next one, so hundreds of tasks exiting together cost only
/// a few scans. This type is thread-safe.
/// </summary>
internal sealed class ProcessScanner
{
    private readonly Lock _lock = new();
    private TaskCompletionSource<ProcessScan>? _next;
    private bool _running;

    /// <summary>Returns the result of a scan started after this call.</summary>
    public Task<ProcessScan> ScanAsync()
    {
        lock (_lock)
        {
            _next ??= new TaskCompletionSource<ProcessScan>(TaskCreationOptions.RunContinuationsAsynchronously);
            if (!_running)
            {
                _running = true;
                _ = Task.Run(Loop);
            }

            return _next.Task;
        }
    }

    private void Loop()
    {
        while (true)
        {
            TaskCompletionSource<ProcessScan> current;
            lock (_lock)
            {
                if (_next is null)
                {
                    _running = false;
                    return;
                }

                current = _next;
                _next = null;
            }

            try
            {
                current.SetResult(ProcessScan.Create());
            }
            catch (Exception e)
            {
                // Keep the shared loop alive. The waiting callers get the exception and can retry.
                current.SetException(e);
            }
        }
    }
}

/// <summary>Briefly caches a process scan so that back-to-back usage measurements can share it. This type is thread-safe.</summary>
internal sealed class RecentScan(ProcessScanner scanner, TimeProvider time)
{
    // The agent measures all tasks sequentially, at most once per second.
    private static readonly TimeSpan MaxAge = TimeSpan.FromMilliseconds(300);

    private readonly Lock _lock = new();
    private Task<ProcessScan>? _scan;
    private long _start;

    /// <summary>Returns the cached scan, or starts a new one if it is stale.</summary>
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
