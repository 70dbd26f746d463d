// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Runtime.Internal;

namespace Swarm.Runtime;

/// <summary>Controls an in-process task.</summary>
internal sealed class InProcessTaskController(
    InProcessExecutor executor,
    ClusterTask task,
    ITaskDependencies dependencies,
    InProcessRun run
) : ITaskController, ITaskLogSource, IContainerStatusSource, IPortStatusSource, ITaskStatusNotifier, ITaskConnectionSource
{
    private ClusterTask _task = task;
    private bool _closed;

    // An earlier process died while it was starting this task. Starting it again would hide a crash loop from the managers.
    private readonly bool _wasInterrupted = task.Status?.State == TaskState.Starting && !run.Prepared;

    public event EventHandler? StatusChanged
    {
        add => run.StatusChanged += value;
        remove => run.StatusChanged -= value;
    }

    public Task UpdateAsync(ClusterTask task, CancellationToken cancellationToken = default) => Call(() => _task = task);

    public Task PrepareAsync(CancellationToken cancellationToken = default) =>
        Call(() =>
        {
            if (run.Prepared)
            {
                throw new TaskControllerException(TaskControllerErrorKind.AlreadyPrepared, $"task {_task.Id} is already prepared");
            }

            Find(InProcessPayload.Read(_task));
            CheckDependencies();
            run.MarkPrepared();
        });

    public async Task StartAsync(CancellationToken cancellationToken = default)
    {
        if (_wasInterrupted)
        {
            throw TaskControllerException.Create(StatusReason.TaskExitedWithNode);
        }

        await executor.WaitForApplicationAsync(cancellationToken);
        ThrowIfClosed();
        InProcessSpec spec = InProcessPayload.Read(_task);
        InProcessWork work = Find(spec);
        if (!run.Started)
        {
            CheckDependencies();
        }

        var context = new InProcessTaskContext(_task, spec, run, dependencies, executor.Time);
        bool isNew = !run.Started && run.TryStart(executor.CreateMailbox(_task.Id), stop => executor.RunAsync(work, context, stop));
        if (work.RunningWhenHealthy)
        {
            // Wait even if already started, because this may be a retry of a canceled call.
            await run.WaitHealthyAsync(cancellationToken);
        }

        if (!isNew)
        {
            throw new TaskControllerException(TaskControllerErrorKind.AlreadyStarted, $"task {_task.Id} is already started");
        }
    }

    public async Task WaitAsync(CancellationToken cancellationToken = default)
    {
        ThrowIfClosed();
        if (!run.Started)
        {
            throw TaskControllerException.Create(StatusReason.TaskExitedWithNode);
        }

        await run.WaitForExitAsync(null, cancellationToken);
        run.ThrowIfFailed();
    }

    public async Task ShutdownAsync(CancellationToken cancellationToken = default)
    {
        ThrowIfClosed();
        if (!await run.StopAsync(cancellationToken))
        {
            string name = InProcessPayload.TryRead(_task)?.Name ?? "";
            throw new TaskControllerException(
                $"the work '{name}' did not stop within {run.GracePeriod.TotalSeconds:0.###} s of the stop request. "
                    + "Code inside the host process cannot be killed, so it must observe its cancellation token."
            );
        }
    }

    public Task TerminateAsync(CancellationToken cancellationToken = default) => ShutdownAsync(cancellationToken);

    public async Task RemoveAsync(CancellationToken cancellationToken = default)
    {
        await ShutdownAsync(cancellationToken);
        executor.RemoveRun(_task.Id, run);
    }

    public IAsyncEnumerable<TaskLogLine> ReadLogsAsync(LogSubscriptionOptions options, CancellationToken cancellationToken = default) =>
        run.Log.ReadAsync(options, cancellationToken);

    public Task<ContainerStatus?> GetContainerStatusAsync(CancellationToken cancellationToken = default) =>
        Task.FromResult(run.ContainerStatus());

    public Task<PortStatus?> GetPortStatusAsync(CancellationToken cancellationToken = default) => Task.FromResult(run.PortStatus());

    // The loopback interface is shared with the whole machine, so only reported ports count as the task's.
    public Task<TaskConnection> ConnectAsync(int port, CancellationToken cancellationToken = default) =>
        run.PortStatus()?.Ports.Any(p => p.TargetPort == port && p.Protocol == PortConfig.Types.Protocol.Tcp) == true
            ? SocketTaskConnection.ConnectAsync(port, cancellationToken)
            : Task.FromException<TaskConnection>(
                new SwarmException(SwarmErrorCode.FailedPrecondition, $"task {_task.Id} has not reported port {port}. Call ReportPort")
            );

    public ValueTask DisposeAsync()
    {
        _closed = true;
        return ValueTask.CompletedTask;
    }

    private InProcessWork Find(InProcessSpec spec) =>
        executor.FindWork(spec.Name)
        ?? throw new TaskControllerException(
            $"no work named '{spec.Name}' is registered in this node's application. Call InProcessExecutor.Register with this name."
        );

    // Count forces every secret and config lookup, which throws if one is missing.
    private void CheckDependencies() =>
        _ = TaskReferences.Secrets(_task, dependencies).Count() + TaskReferences.Configs(_task, dependencies).Count();

    private Task Call(Action work)
    {
        try
        {
            ThrowIfClosed();
            work();
            return Task.CompletedTask;
        }
        catch (TaskControllerException e)
        {
            return Task.FromException(e);
        }
    }

    private void ThrowIfClosed()
    {
        if (_closed)
        {
            throw TaskControllerException.Closed(_task.Id);
        }
    }
}
