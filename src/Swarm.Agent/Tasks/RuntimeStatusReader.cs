// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.Logging;
using Swarm.Api;
using Swarm.Runtime;
using Swarm.Runtime.Internal;

namespace Swarm.Agent.Tasks;

/// <summary>Reads a task's container and port status from its controller. Runs in the executor mailbox.</summary>
/// <param name="taskId">The task ID.</param>
/// <param name="logger">The logger. Only the first in a series of failures is logged, because reads can be retried every second.</param>
internal sealed class RuntimeStatusReader(string taskId, ILogger logger)
{
    private bool _hasFailed;

    /// <summary>Reads the status. Never throws.</summary>
    /// <param name="controller">The task's controller.</param>
    /// <param name="cancellationToken">Cancels the read when the agent stops.</param>
    /// <returns>Whatever status the controller could provide.</returns>
    public async Task<TaskRuntimeStatus> ReadAsync(ITaskController? controller, CancellationToken cancellationToken)
    {
        var runtimeStatus = default(TaskRuntimeStatus);
        try
        {
            if (controller is IContainerStatusSource container)
            {
                runtimeStatus = runtimeStatus with { Container = await container.GetContainerStatusAsync(cancellationToken) };
                runtimeStatus = runtimeStatus with { Volumes = container.Volumes, Names = container.Names };
            }

            if (controller is IPortStatusSource ports)
            {
                runtimeStatus = runtimeStatus with { Ports = await ports.GetPortStatusAsync(cancellationToken) };
            }

            _hasFailed = false;
        }
        catch (OperationCanceledException) when (cancellationToken.IsCancellationRequested)
        {
            // The agent is stopping.
        }
        catch (Exception e)
        {
            if (!_hasFailed)
            {
                _hasFailed = true;
                TaskRunnerLog.StatusReadFailed(logger, taskId, e.Message);
            }
        }

        return runtimeStatus;
    }
}

/// <summary>A running task's container and port status, as reported by its controller.</summary>
/// <param name="Container">The process ID and exit code, or null if unknown.</param>
/// <param name="Ports">The ports the task listens on, or null if unknown.</param>
/// <param name="Volumes">Volume details to append to each status message, or null if unknown.</param>
/// <param name="Names">A standalone container's DNS names to append to the status message, or null if unknown.</param>
internal readonly record struct TaskRuntimeStatus(
    ContainerStatus? Container,
    PortStatus? Ports,
    string? Volumes = null,
    string? Names = null
);
