// SPDX-License-Identifier: Apache-2.0
using System.Text;
using Swarm.Api;
using Swarm.Runtime;

namespace Swarm.DashboardPage.Tests.Simulation;

/// <summary>An in-memory container with output, an exit code, and CPU and memory usage. Thread-safe.</summary>
/// <param name="serviceId">The ID of its service.</param>
/// <param name="number">A seed that determines its resource usage.</param>
internal sealed class SimulatedContainer(string serviceId, int number)
{
    private static readonly TimeProvider Time = TimeProvider.System;

    private readonly Lock _lock = new();
    private readonly List<TaskLogLine> _lines = [];
    private readonly TaskCompletionSource<int> _end = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private TaskCompletionSource _changed = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private long _start;

    public string ServiceId => serviceId;

    /// <summary>Gets a task that completes with the exit code.</summary>
    public Task<int> End => _end.Task;

    /// <summary>Starts the container.</summary>
    /// <returns>False if it was already started.</returns>
    public bool Start() => Interlocked.CompareExchange(ref _start, Time.GetTimestamp(), 0) == 0;

    public void Stop(int exitCode)
    {
        _end.TrySetResult(exitCode);
        Notify();
    }

    /// <summary>Adds a line to the output.</summary>
    public void Write(string text, LogStream stream = LogStream.Stdout)
    {
        lock (_lock)
        {
            _lines.Add(new TaskLogLine(Time.GetUtcNow(), stream, Encoding.UTF8.GetBytes(text)));
        }

        Notify();
    }

    /// <summary>Returns the lines starting at an index, and a task that completes on the next change.</summary>
    public (TaskLogLine[] Lines, Task Changed) Read(int from)
    {
        lock (_lock)
        {
            return ([.. _lines.Skip(from)], _changed.Task);
        }
    }

    /// <summary>Samples the container's resource usage, which drifts slowly as in a real cluster.</summary>
    public TaskResourceUsage? Measure()
    {
        if (_start == 0 || End.IsCompleted)
        {
            return null;
        }

        double seconds = Time.GetElapsedTime(_start).TotalSeconds;
        double share = 0.02 + (number % 13 * 0.01);
        double processorSeconds = share * (seconds + (0.9 * (1 - Math.Cos((seconds / 20) + number)) * 10));
        return new TaskResourceUsage
        {
            CpuTime = TimeSpan.FromSeconds(processorSeconds + share),
            MemoryBytes = (40 + (number % 17 * 14)) * 1024L * 1024,
        };
    }

    private void Notify()
    {
        TaskCompletionSource changed;
        lock (_lock)
        {
            changed = _changed;
            _changed = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        }

        changed.TrySetResult();
    }
}
