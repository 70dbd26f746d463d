// SPDX-License-Identifier: Apache-2.0
using Docker.DotNet;
using Docker.DotNet.Models;
using Swarm.Api.Objects;
using Swarm.Core.Internal;
using Swarm.Runtime.Docker.Containers;
using Swarm.Runtime.Docker.Engine;
using Swarm.Runtime.Internal;
using ContainerStatus = Swarm.Api.ContainerStatus;
using PortStatus = Swarm.Api.PortStatus;

namespace Swarm.Runtime.Docker;

/// <summary>Controls a service's task. All state is read from the engine, so a new controller can take over at any time.</summary>
internal sealed partial class DockerTaskController
    : ITaskController,
        ITaskLogSource,
        ITaskExecSource,
        ITaskUsageSource,
        ITaskProgressSource,
        IContainerStatusSource,
        IPortStatusSource
{
    private readonly ITaskDependencies _dependencies;
    private readonly DockerServices _services;
    private readonly ContainerProvisioner _provisioner;
    private readonly TaskContainer _container;
    private ClusterTask _task;

    // The health check failure that requires stopping the container, or empty if it is healthy.
    private string _unhealthy = "";

    public DockerTaskController(ClusterTask task, ITaskDependencies dependencies, DockerServices services)
    {
        _task = task;
        _dependencies = dependencies;
        _services = services;
        _provisioner = new ContainerProvisioner(task, dependencies, services, AddHelperAndLogLimitAsync);
        _container = _provisioner.Container;
    }

    public string? Progress => _provisioner.Progress;

    public string? Volumes => _provisioner.Volumes;

    public Task UpdateAsync(ClusterTask task, CancellationToken cancellationToken = default)
    {
        _provisioner.Update(task);
        _task = task;
        return Task.CompletedTask;
    }

    public async Task PrepareAsync(CancellationToken cancellationToken = default)
    {
        if (!await _provisioner.CreateAsync(cancellationToken))
        {
            throw new TaskControllerException(TaskControllerErrorKind.AlreadyPrepared, $"task {_task.Id} is already prepared");
        }
    }

    public async Task StartAsync(CancellationToken cancellationToken = default)
    {
        bool isFirst;
        try
        {
            isFirst = await _provisioner.StartAsync(cancellationToken);
        }
        catch (TaskControllerException e)
            when (e.InnerException is DockerApiException && TaskControllerException.Classify(e) == TaskOutcomeKind.Failed)
        {
            // The container never ran, but it still holds its volumes.
            _services.FinishedTasks.Add(_task.Id);
            throw;
        }

        // WaitAsync reports the exit code of a program that has run and been pruned.
        if (_container.PrunedExitCode is null)
        {
            await _provisioner.CallAsync(WaitHealthyAsync, cancellationToken);
            _services.LogLimit.WarnIfOneFile(_container.LastState?.HostConfig?.LogConfig, _task.Id, _services.Logger);
        }

        if (!isFirst)
        {
            throw new TaskControllerException(TaskControllerErrorKind.AlreadyStarted, $"task {_task.Id} is already started");
        }
    }

    public Task WaitAsync(CancellationToken cancellationToken = default) =>
        _provisioner.CallAsync(
            async stop =>
            {
                if (!await _container.WaitUntilFoundAsync(stop))
                {
                    await _container.ReportRemovedAsync(stop);
                    return;
                }

                Task<ContainerInspectResponse?> wait = _container.WaitUntilAsync(
                    c => !ContainerExitStatus.IsAlive(c) || ContainerExitStatus.IsUnhealthy(c!) || _unhealthy.Length > 0,
                    stop
                );
                ContainerInspectResponse? end = await _provisioner.StopIfUnreadableAsync(PaceOutputAsync(wait), stop);
                if (ContainerExitStatus.IsAlive(end))
                {
                    // Remember the failure in case the agent cancels and retries this call. A drained container gets no new connections, so
                    // it must stop even if it recovers.
                    _unhealthy = _unhealthy.Length > 0 ? _unhealthy : ContainerExitStatus.DescribeUnhealthy(end!);
                    await _dependencies.Networks.DrainAsync(_task, stop);
                    await _provisioner.StopAsync(stop);
                    throw new TaskControllerException(_unhealthy) { Reason = StatusReason.ContainerUnhealthy };
                }

                await _container.ReportExitAsync(end, stop);
            },
            cancellationToken
        );

    public Task ShutdownAsync(CancellationToken cancellationToken = default) => _provisioner.ShutdownAsync(cancellationToken);

    public Task TerminateAsync(CancellationToken cancellationToken = default) => _provisioner.KillAsync(cancellationToken);

    public Task RemoveAsync(CancellationToken cancellationToken = default) => _provisioner.RemoveAsync(cancellationToken);

    public Task<ContainerStatus?> GetContainerStatusAsync(CancellationToken cancellationToken = default) =>
        _provisioner.GetStatusAsync(cancellationToken);

    public Task<TaskResourceUsage?> MeasureAsync(CancellationToken cancellationToken = default) =>
        _provisioner.MeasureAsync(cancellationToken);

    public async Task<PortStatus?> GetPortStatusAsync(CancellationToken cancellationToken = default)
    {
        _provisioner.CheckOpen();
        return await _container.FindAsync(cancellationToken) is { } container ? ContainerPorts.Of(container, _task, SharesLoopback) : null;
    }

    public async ValueTask DisposeAsync()
    {
        await _provisioner.DisposeAsync();
        _relay?.Dispose();
    }

    private async Task WaitHealthyAsync(CancellationToken stop)
    {
        Task<ContainerInspectResponse?> wait = _container.WaitUntilAsync(
            static c => c is null || ContainerExitStatus.HasExited(c) || !ContainerExitStatus.IsStartingHealth(c),
            stop
        );
        ContainerInspectResponse? now = await _provisioner.StopIfUnreadableAsync(PaceOutputAsync(wait), stop);
        if (now is null || ContainerExitStatus.HasExited(now))
        {
            // If a container without a health check has already exited, WaitAsync reports the result.
            if (now is null)
            {
                _container.KeepStopped();
                await _container.ReportRemovedAsync(stop);
            }
            else if (now.State?.Health?.Status is not (null or "" or "none"))
            {
                _container.KeepStopped();
                _container.RecordExit(now);
                ContainerExitStatus.ThrowIfFailed(now, _container.Name);
            }
        }
        else if (ContainerExitStatus.IsUnhealthy(now))
        {
            _container.HasExitedEarly = true;
            await _provisioner.StopAsync(stop);
            throw new TaskControllerException(ContainerExitStatus.DescribeUnhealthy(now)) { Reason = StatusReason.ContainerUnhealthy };
        }
    }
}
