// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Runtime.Process;

/// <summary>All processes at one point in time.</summary>
/// <param name="All">The processes, ordered by id.</param>
/// <param name="ByTask">The running processes, grouped by the directory of their task. Processes without a known task are missing.</param>
internal sealed record ProcessScan(IReadOnlyList<ProcessEntry> All, ILookup<string, int> ByTask)
{
    public static ProcessScan Create()
    {
        List<ProcessEntry> all = ProcessTable.ReadAll();
        return new ProcessScan(
            all,
            all.Where(static entry => !entry.IsDead)
                .Select(static entry => (entry.Pid, Marker: MarkerOf(entry.Pid)))
                .Where(static entry => entry.Marker is not null)
                .ToLookup(static entry => entry.Marker!, static entry => entry.Pid)
        );
    }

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
