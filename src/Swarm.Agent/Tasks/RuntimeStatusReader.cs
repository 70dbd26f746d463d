// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.Logging;
using Swarm.Api;
using Swarm.Runtime;
using Swarm.Runtime.Internal;

namespace Swarm.Agent.Tasks;

/// <summary>Reads the container and the ports of one task from its controller. Runs in the mailbox for executors.</summary>
/// <param name="taskId">The id of the task.</param>
/// <param name="logger">
/// Receives errors. After the first error, the others are not logged until a read succeeds, because the operations of a task repeat the read
/// each second.
/// </param>
internal sealed class RuntimeStatusReader(string taskId, ILogger logger)
{
    private bool _hasFailed;

    /// <summary>Reads the status. Never throws.</summary>
    /// <param name="controller">The controller of the task.</param>
    /// <param name="cancellationToken">Ends the read, because the agent stops.</param>
    /// <returns>What the controller knows.</returns>
    public async Task<TaskRuntimeStatus> ReadAsync(ITaskController? controller, CancellationToken cancellationToken)
    {
        var runtimeStatus = default(TaskRuntimeStatus);
        try
        {
            if (controller is IContainerStatusSource container)
            {
                runtimeStatus = runtimeStatus with { Container = await container.GetContainerStatusAsync(cancellationToken) };
            }

            runtimeStatus = runtimeStatus with { Volumes = (controller as IMountedVolumesSource)?.Volumes };
            if (controller is IPortStatusSource ports)
            {
                runtimeStatus = runtimeStatus with { Ports = await ports.GetPortStatusAsync(cancellationToken) };
            }

            _hasFailed = false;
        }
        catch (OperationCanceledException) when (cancellationToken.IsCancellationRequested)
        {
            // The agent stops.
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

/// <summary>The container and ports of a running task, as its controller reports them.</summary>
/// <param name="Container">The process id and exit code. Null if unknown.</param>
/// <param name="Ports">The ports that the task listens on. Null if unknown.</param>
/// <param name="Volumes">What follows the message of each new state. Null if unknown.</param>
internal readonly record struct TaskRuntimeStatus(ContainerStatus? Container, PortStatus? Ports, string? Volumes = null);
