// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Store;
using ApiTask = Swarm.Api.Objects.Task;

namespace Swarm.EngineApi.Logs;

/// <summary>
/// Finds a task for each log line. The manager also sends lines of its own, for example if a node is not connected. These lines have no
/// task, but the <c>docker</c> command ends with an error if it does not find the task of a line. Not thread-safe.
/// </summary>
/// <param name="getState">
/// Gets the current state of the cluster. An earlier state can contain removed tasks. It would also stay in memory until the logs end.
/// </param>
/// <param name="selector">The services and tasks whose logs the client reads.</param>
internal sealed class LogContexts(Func<IStoreReader> getState, LogSelector selector)
{
    private LogContext? _last;

    /// <summary>Gets the task of a line. For a line without a task, gets a task of the same node, or any other task.</summary>
    /// <param name="context">The origin of the line.</param>
    /// <returns>A context with a task. Without a task if there is none.</returns>
    public LogContext Complete(LogContext? context)
    {
        if (context is { TaskId.Length: > 0 })
        {
            return _last = context;
        }

        string nodeId = context?.NodeId ?? "";
        if (_last is not null && (nodeId.Length == 0 || _last.NodeId == nodeId))
        {
            return _last;
        }

        IStoreReader state = getState();
        ApiTask[] tasks =
            [.. selector.ServiceIds.SelectMany(state.TasksByService), .. selector.TaskIds.Select(state.Get<ApiTask>).OfType<ApiTask>()];
        ApiTask? task = Array.Find(tasks, t => t.NodeId == nodeId) ?? tasks.FirstOrDefault();
        return task is null
            ? _last ?? new LogContext()
            : new LogContext { TaskId = task.Id, ServiceId = task.ServiceId, NodeId = nodeId.Length > 0 ? nodeId : task.NodeId };
    }
}
