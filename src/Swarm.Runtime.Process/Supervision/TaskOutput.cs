// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.Logging;
using Swarm.Api;

namespace Swarm.Runtime.Process;

/// <summary>
/// Copies a running task's stdout and stderr to its log, and reads its reported ports. Disk errors do not affect the task: they are logged
/// once, and the next poll retries. This type is not thread-safe.
/// </summary>
internal sealed class TaskOutput : IDisposable
{
    private readonly string _taskId;
    private readonly LineLog _log;
    private readonly PortFile _ports;
    private readonly ILogger _logger;
    private readonly TimeProvider _time;
    private readonly RawOutput _stdout;
    private readonly RawOutput _stderr;
    private string? _lastError;

    public TaskOutput(TaskRecord record, TaskDirectory directory, LineLog log, PortFile ports, RunServices services)
    {
        _taskId = record.TaskId;
        _log = log;
        _ports = ports;
        _logger = services.Logger;
        _time = services.Time;
        _stdout = Open(directory.RawStdout, LogStream.Stdout);
        try
        {
            _stderr = Open(directory.RawStderr, LogStream.Stderr);
        }
        catch
        {
            _stdout.Dispose();
            throw;
        }

        RawOutput Open(string path, LogStream stream) =>
            new(path, stream, log, services.Options, services.Time)
            {
                IsRetained = record.MaxOutputBytes is not null,
                CpuLimit = record.CpuLimit,
            };
    }

    /// <summary>Reads new output and ports.</summary>
    /// <returns>True if the ports have changed.</returns>
    public bool Poll(bool last)
    {
        string? error = Try(() => CopyOutput(last));
        if (error is not null && last)
        {
            _log.MarkIncomplete(_time.GetUtcNow(), error);
        }

        bool changed = false;
        error ??= Try(() => changed = _ports.Refresh());
        if (error is not null && (error != _lastError || last))
        {
            ProcessLog.OutputNotCollected(_logger, _taskId, last ? "" : " now", error);
        }

        _lastError = error;
        return changed;
    }

    public void Dispose()
    {
        _stdout.Dispose();
        _stderr.Dispose();
    }

    private static string? Try(Action action)
    {
        try
        {
            action();
            return null;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return e.Message;
        }
    }

    private void CopyOutput(bool last)
    {
        bool some = _stdout.CopyNewOutput(last);
        if (_stderr.CopyNewOutput(last) || some)
        {
            _log.Flush();
        }
    }
}
