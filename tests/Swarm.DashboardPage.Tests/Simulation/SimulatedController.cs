// SPDX-License-Identifier: Apache-2.0
using System.Runtime.CompilerServices;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Runtime;
using Swarm.Runtime.Internal;

namespace Swarm.DashboardPage.Tests.Simulation;

/// <summary>Controls one simulated container.</summary>
internal sealed class SimulatedController(ClusterTask task, SimulatedContainer container, Action remove)
    : TaskControllerBase(task),
        ITaskLogSource,
        ITaskUsageSource
{
    public async IAsyncEnumerable<TaskLogLine> ReadLogsAsync(
        LogSubscriptionOptions options,
        [EnumeratorCancellation] CancellationToken cancellationToken = default
    )
    {
        int next = LogSelection.Tail(options) is { } tail ? Math.Max(0, container.Read(0).Lines.Length - tail) : LogSelection.Skip(options);
        while (true)
        {
            bool hasEnded = container.End.IsCompleted;
            (TaskLogLine[] lines, Task changed) = container.Read(next);
            next += lines.Length;
            foreach (TaskLogLine line in lines)
            {
                if (LogSelection.Matches(options, line))
                {
                    yield return line;
                }
            }

            if (!options.Follow || hasEnded)
            {
                yield break;
            }

            await changed.WaitAsync(cancellationToken);
        }
    }

    public Task<TaskResourceUsage?> MeasureAsync(CancellationToken cancellationToken = default) => Task.FromResult(container.Measure());

    protected override Task OnPrepareAsync(CancellationToken stop) => Task.CompletedTask;

    protected override Task OnStartAsync(CancellationToken stop)
    {
        if (!container.Start())
        {
            throw new TaskControllerException(TaskControllerErrorKind.AlreadyStarted, "the container was already started");
        }

        string image = Definition.Spec.Container.Image;
        container.Write($"starting {image}");
        if (image.EndsWith(SimulatedContainers.BrokenTag, StringComparison.Ordinal))
        {
            container.Write("\e[31mERROR\e[0m cannot connect to the database at db:5432", LogStream.Stderr);
            container.Stop(3);
            return Task.CompletedTask;
        }

        container.Write("\e[32mINFO\e[0m listening on port 8080");
        return Task.CompletedTask;
    }

    protected override async Task OnWaitAsync(CancellationToken stop)
    {
        int exitCode = await container.End.WaitAsync(stop);
        if (exitCode != 0)
        {
            throw new TaskExitException(exitCode);
        }
    }

    protected override Task OnShutdownAsync(CancellationToken stop)
    {
        container.Stop(0);
        return Task.CompletedTask;
    }

    protected override Task OnRemoveAsync(CancellationToken stop)
    {
        container.Stop(0);
        remove();
        return Task.CompletedTask;
    }
}
