// SPDX-License-Identifier: Apache-2.0
using Docker.DotNet;
using Microsoft.Extensions.Logging;
using Swarm.Core;

namespace Swarm.Runtime.Docker;

/// <summary>
/// Keeps the containers of ended tasks stopped. A user can start such a container again, for example with <c>docker restart</c>. The
/// managers have already replaced the task, so its container would be an additional replica. Thread-safe.
/// </summary>
/// <param name="stopIfRunning">Stops a container if it runs. Returns true if it was running.</param>
internal sealed class EndedTasks(Func<string, CancellationToken, Task<bool>> stopIfRunning, ILogger logger) : IAsyncDisposable
{
    private readonly Lock _lock = new();
    private readonly CancellationTokenSource _stop = new();
    private readonly HashSet<string> _taskIds = new(StringComparer.Ordinal);
    private readonly Dictionary<string, Task> _checks = new(StringComparer.Ordinal);

    /// <summary>True if there are ended tasks whose containers were not removed.</summary>
    public bool HasTasks
    {
        get
        {
            lock (_lock)
            {
                return _taskIds.Count > 0;
            }
        }
    }

    /// <summary>The task has ended. From now on, its container must not run.</summary>
    public void Add(string taskId)
    {
        lock (_lock)
        {
            _taskIds.Add(taskId);
        }
    }

    /// <summary>The container of the task was removed.</summary>
    public void Remove(string taskId)
    {
        lock (_lock)
        {
            _taskIds.Remove(taskId);
            _checks.Remove(taskId);
        }
    }

    /// <summary>Stops a container in the background if it runs and its task has ended. Call this method if the container may run.</summary>
    public void Check(string containerId, string taskId)
    {
        lock (_lock)
        {
            if (_taskIds.Contains(taskId) && !_stop.IsCancellationRequested)
            {
                // The container can start again while an earlier check stops it. So each check reads the state of the container again.
                _checks[taskId] = CheckAsync(_checks.GetValueOrDefault(taskId, Task.CompletedTask), containerId, taskId, _stop.Token);
            }
        }
    }

    public async ValueTask DisposeAsync()
    {
        Task[] checks;
        lock (_lock)
        {
            _stop.Cancel();
            checks = [.. _checks.Values];
        }

        await Task.WhenAll(checks);
        _stop.Dispose();
    }

    private async Task CheckAsync(Task previous, string containerId, string taskId, CancellationToken stop)
    {
        await Task.Yield();
        await previous;
        try
        {
            if (await stopIfRunning(containerId, stop))
            {
                DockerLog.EndedStopped(logger, taskId);
            }
        }
        catch (OperationCanceledException)
        {
            // The executor is disposed. The next executor checks the container again.
        }
        catch (SwarmException e) when (e.Code == SwarmErrorCode.Unavailable)
        {
            // All containers are checked after the next connection to the engine.
        }
        catch (DockerApiException e)
        {
            DockerLog.EndedNotStopped(logger, taskId, Engine.EngineAccess.GetMessage(e));
        }
    }
}
