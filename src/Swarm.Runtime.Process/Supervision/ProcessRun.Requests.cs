// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Runtime.Internal;

namespace Swarm.Runtime.Process;

/// <content>Starts more programs in the running task, and measures it.</content>
internal sealed partial class ProcessRun
{
    /// <summary>Starts a program in the task. The task must be running.</summary>
    public async Task<ITaskExec> StartExecAsync(
        ClusterTask task,
        ITaskDependencies dependencies,
        ExecStart start,
        CancellationToken cancellationToken
    )
    {
        TaskRecord record = IsRunning ? _record! : throw new TaskControllerException($"task {TaskId} does not run");
        TaskNamespace? network = await dependencies.Networks.CreateNamespaceAsync(task, cancellationToken);
        return ExecLauncher.Launch(task, start, VolumeVariables.Of(task, dependencies), record, _directory, _services, network);
    }

    /// <summary>Measures all processes of the task. Returns null if it does not run.</summary>
    public async Task<TaskMeasurement?> MeasureAsync()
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
        return new TaskMeasurement
        {
            CpuTime = TimeSpan.FromTicks(processes.Sum(static entry => entry.CpuTime.Ticks)),
            MemoryBytes = processes.Sum(static entry => entry.MemoryBytes),
        };
    }
}
