// SPDX-License-Identifier: Apache-2.0
using Docker.DotNet;
using Microsoft.Extensions.Logging;
using Swarm.Core;

namespace Swarm.Runtime.Docker;

/// <summary>
/// Keeps the containers of finished tasks stopped. The managers have already replaced these tasks, so a container revived with <c>docker
/// restart</c>, for example, would be an extra replica. Thread-safe.
/// </summary>
/// <param name="stopIfRunning">Stops a container if it is running, and returns whether it was.</param>
internal sealed class FinishedTaskGuard(Func<string, CancellationToken, Task<bool>> stopIfRunning, ILogger logger) : IAsyncDisposable
{
    private readonly Lock _lock = new();
    private readonly CancellationTokenSource _stop = new();
    private readonly HashSet<string> _taskIds = new(StringComparer.Ordinal);
    private readonly Dictionary<string, Task> _checks = new(StringComparer.Ordinal);

    /// <summary>Called when a check has failed because the engine was unreachable.</summary>
    public Action OnEngineLost { get; init; } = static () => { };

    /// <summary>Gets whether any finished task still has a container.</summary>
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

    /// <summary>Marks a task as finished, so that its container is kept stopped.</summary>
    public void Add(string taskId)
    {
        lock (_lock)
        {
            _taskIds.Add(taskId);
        }
    }

    public bool Contains(string taskId)
    {
        lock (_lock)
        {
            return _taskIds.Contains(taskId);
        }
    }

    /// <summary>Stops tracking a task whose container has been removed.</summary>
    public void Remove(string taskId)
    {
        lock (_lock)
        {
            _taskIds.Remove(taskId);
            _checks.Remove(taskId);
        }
    }

    /// <summary>
    /// Stops a running container in the background if its task has finished. Call this whenever the container may have started.
    /// </summary>
    public void Check(string containerId, string taskId)
    {
        lock (_lock)
        {
            if (_taskIds.Contains(taskId) && !_stop.IsCancellationRequested)
            {
                // The container may restart while an earlier check is stopping it, so always queue a fresh check.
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
                DockerLog.FinishedContainerStopped(logger, taskId);
            }
        }
        catch (OperationCanceledException)
        {
            // The executor is disposed. The next executor checks the container again.
        }
        catch (SwarmException e) when (e.Code == SwarmErrorCode.Unavailable)
        {
            // All containers are rechecked after reconnecting to the engine.
            OnEngineLost();
        }
        catch (DockerApiException e)
        {
            DockerLog.FinishedContainerNotStopped(logger, taskId, Engine.EngineAccess.GetMessage(e));
        }
    }
}
