// SPDX-License-Identifier: Apache-2.0
using System.Collections.Concurrent;

namespace Swarm.Runtime.Process;

/// <summary>All processes at one point in time.</summary>
internal sealed class ProcessScan
{
    private readonly ConcurrentDictionary<int, string?> _markers = new();

    /// <summary>Gets the processes, ordered by id.</summary>
    public IReadOnlyList<ProcessEntry> All { get; } = ProcessTable.ReadAll();

    /// <summary>Gets the running processes that belong to a task, grouped by its directory.</summary>
    public ILookup<string, int> ByTask =>
        All.Where(entry => TaskOf(entry) is not null).ToLookup(entry => TaskOf(entry)!, static entry => entry.Pid);

    public static ProcessScan Create() => new();

    /// <summary>Gets the directory of a process's task, if any. This is the expensive part of a scan, so it is read on demand.</summary>
    public string? TaskOf(ProcessEntry entry) => entry.IsDead ? null : _markers.GetOrAdd(entry.Pid, MarkerOf);

    // A process may clear its environment. Then the files of its output identify its task.
    private static string? MarkerOf(int pid) =>
        ProcessTable.ReadVariable(pid, ProcessPlanner.TaskDirectoryVariable)
        ?? MarkerOfOutput(pid, descriptor: 1)
        ?? MarkerOfOutput(pid, descriptor: 2);

    private static string? MarkerOfOutput(int pid, int descriptor) =>
        ProcessTable.ReadDescriptor(pid, descriptor) is { } file ? TaskDirectory.WorkByOutput(file) : null;
}

/// <summary>
/// Scans all processes, one scan at a time. All callers that wait during a scan share the next one. So if hundreds of tasks end at the same
/// time, only a few scans are needed. Thread-safe.
/// </summary>
internal sealed class ProcessScanner
{
    private readonly Lock _lock = new();
    private TaskCompletionSource<ProcessScan>? _next;
    private bool _running;

    /// <summary>Gets a scan that starts after this call.</summary>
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
                // The loop serves all callers. They receive the exception and can try again.
                current.SetException(e);
            }
        }
    }
}

/// <summary>Shares one scan of all processes between measurements that start at almost the same time. Thread-safe.</summary>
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
