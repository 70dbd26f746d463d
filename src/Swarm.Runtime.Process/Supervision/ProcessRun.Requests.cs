// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Runtime.Internal;

namespace Swarm.Runtime.Process;

/// <content>Handles exec, file transfer, port connection and resource usage requests.</content>
internal sealed partial class ProcessRun
{
    private readonly Lock _filesLock = new();

    /// <summary>Starts an additional process in a running task.</summary>
    public async Task<ITaskExec> StartExecAsync(
        ClusterTask task,
        ITaskDependencies dependencies,
        ExecStart start,
        CancellationToken cancellationToken
    )
    {
        TaskRecord record = RequireRunning();
        TaskNamespace? network = await dependencies.Networks.CreateNamespaceAsync(task, cancellationToken);
        return ExecLauncher.Launch(task, start, VolumeVariables.Of(task, dependencies), record, _directory, _services, network);
    }

    public WorkingFiles GetFiles(ClusterTask task)
    {
        TaskRecord record = RequirePrepared();
        ProcessSpec spec = ProcessPlanner.ReadSpec(task);
        if (spec.Dir.Length > 0 && record.WorkingDirectory is null)
        {
            throw new SwarmException(
                SwarmErrorCode.FailedPrecondition,
                $"task {TaskId} has no recorded working directory. Replace the task"
            );
        }

        UserAccount? user = record.FindServiceUser(_directory) ?? ProcessPlanner.ResolveUser(spec.User, _services.Options);
        return new WorkingFiles(record.WorkingDirectory ?? _directory.Work, record.WorkingDirectoryInode, user, _filesLock);
    }

    public async Task<TaskConnection> ConnectAsync(ClusterTask task, ITaskNetworks networks, int port, CancellationToken cancellationToken)
    {
        TaskRecord record = IsRunning
            ? _record!
            : throw new SwarmException(SwarmErrorCode.FailedPrecondition, $"task {TaskId} is not running");
        TaskNamespace? network = await networks.CreateNamespaceAsync(task, cancellationToken);
        var connector = new LoopbackConnector(record, _processes, network, port, _listeners);
        return await Task.Run(() => connector.ConnectAsync(cancellationToken), cancellationToken);
    }

    /// <summary>Returns the combined resource usage of the task's processes, or null if the task is not running.</summary>
    public async Task<TaskResourceUsage?> MeasureAsync()
    {
        if (!IsRunning)
        {
            return null;
        }

        TaskRecord record = _record!;
        if (record.Cgroup is { } path && new TaskCgroup(path).Measure() is { } measured)
        {
            return measured;
        }

        var tree = new ProcessTree(_directory.Work, null, _services.Scanner);
        List<ProcessEntry> processes = tree.Find(await _services.Measurements.GetAsync(), record.SupervisorPid);
        return new TaskResourceUsage
        {
            CpuTime = TimeSpan.FromTicks(processes.Sum(static entry => entry.CpuTime.Ticks)),
            MemoryBytes = processes.Sum(static entry => entry.MemoryBytes),
        };
    }
}
