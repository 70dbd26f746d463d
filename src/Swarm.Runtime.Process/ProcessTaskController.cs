// SPDX-License-Identifier: Apache-2.0
using System.Runtime.CompilerServices;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Runtime.Internal;

namespace Swarm.Runtime.Process;

/// <summary>Controls the processes of one task.</summary>
internal sealed class ProcessTaskController(ClusterTask task, ITaskDependencies dependencies, ProcessExecutor executor)
    : ITaskController,
        ITaskLogSource,
        ITaskExecSource,
        ITaskAttachSource,
        ITaskCommandSource,
        ITaskFileSource,
        ITaskConnectionSource,
        ITaskUsageSource,
        IContainerStatusSource,
        IPortStatusSource,
        ITaskStatusNotifier
{
    private ClusterTask _task = task;
    private ProcessRun? _run;
    private bool _closed;

    public event EventHandler? StatusChanged;

    public TimeSpan? RunTime => _run?.RunTime;

    public Task UpdateAsync(ClusterTask task, CancellationToken cancellationToken = default) =>
        CallAsync(_ =>
        {
            _task = task;
            return Task.CompletedTask;
        });

    public Task PrepareAsync(CancellationToken cancellationToken = default) =>
        CallAsync(run => run.PrepareAsync(Expand(out ITaskDependencies expanded), expanded, cancellationToken));

    public Task StartAsync(CancellationToken cancellationToken = default) =>
        CallAsync(async run =>
        {
            try
            {
                await run.StartAsync(Expand(out ITaskDependencies expanded), expanded, cancellationToken);
            }
            catch (TaskControllerException e) when (e.Kind == TaskControllerErrorKind.AlreadyStarted)
            {
                // A previous agent started the command, but it may not be listening yet.
                await WaitForPortAsync(run, cancellationToken);
                throw;
            }

            await WaitForPortAsync(run, cancellationToken);
        });

    public Task WaitAsync(CancellationToken cancellationToken = default) =>
        CallAsync(async run =>
        {
            await run.CheckStartedAsync();
            await run.WaitForExitAsync(Timeout.InfiniteTimeSpan, cancellationToken);
            run.ThrowIfFailed();
        });

    public Task ShutdownAsync(CancellationToken cancellationToken = default) =>
        CallAsync(run => run.StopAsync(immediately: false, cancellationToken));

    public Task TerminateAsync(CancellationToken cancellationToken = default) =>
        CallAsync(run => run.StopAsync(immediately: true, cancellationToken));

    public Task RemoveAsync(CancellationToken cancellationToken = default) =>
        CallAsync(async run =>
        {
            await run.RemoveAsync(cancellationToken);
            executor.RemoveRun(run);
        });

    public async IAsyncEnumerable<TaskLogLine> ReadLogsAsync(
        LogSubscriptionOptions options,
        [EnumeratorCancellation] CancellationToken cancellationToken = default
    )
    {
        ProcessRun run = Run();
        if (options.Follow)
        {
            await run.Prepared.WaitAsync(cancellationToken);
        }

        if (run.Log is { } log)
        {
            await foreach (TaskLogLine line in log.ReadAsync(options, cancellationToken))
            {
                yield return line;
            }
        }
    }

    public Task<ITaskExec> StartExecAsync(ExecStart start, CancellationToken cancellationToken = default) =>
        GetAsync(run => run.StartExecAsync(Expand(out ITaskDependencies expanded), expanded, start, cancellationToken));

    public Task<IAsyncEnumerable<ExecChunk>> AttachAsync(
        ReadOnlyMemory<byte> input,
        long maxOutputBytes,
        CancellationToken cancellationToken = default
    ) => GetAsync(run => run.AttachAsync(input, maxOutputBytes, cancellationToken));

    public Task<ITaskCommand> StartCommandAsync(
        CommandStart start,
        ReadOnlyMemory<byte> input,
        CancellationToken cancellationToken = default
    ) =>
        GetAsync(run =>
            run.StartCommandAsync(
                Expand(out ITaskDependencies expanded),
                expanded,
                start.Program,
                input,
                start.MaxOutputBytes,
                cancellationToken
            )
        );

    public Task<ITaskCommand?> FindCommandAsync(string id, ReadOnlyMemory<byte> input, CancellationToken cancellationToken = default) =>
        GetAsync(run => Task.FromResult(run.FindCommand(id)));

    public Task WriteFilesAsync(IAsyncEnumerable<TaskFile> files, CancellationToken cancellationToken = default) =>
        CallAsync(run => run.GetFiles(_task).WriteAsync(files, cancellationToken));

    public IAsyncEnumerable<TaskFile> ReadFilesAsync(string path, CancellationToken cancellationToken = default) =>
        Run().GetFiles(_task).ReadAsync(path, cancellationToken);

    public Task<TaskConnection> ConnectAsync(int port, CancellationToken cancellationToken = default) =>
        GetAsync(run => run.ConnectAsync(_task, dependencies.Networks, port, cancellationToken));

    public Task<TaskResourceUsage?> MeasureAsync(CancellationToken cancellationToken = default) => Run().MeasureAsync();

    public Task<ContainerStatus?> GetContainerStatusAsync(CancellationToken cancellationToken = default) =>
        Task.FromResult(Run().ContainerStatus());

    public Task<PortStatus?> GetPortStatusAsync(CancellationToken cancellationToken = default) => Task.FromResult(Run().PortStatus);

    public ValueTask DisposeAsync()
    {
        _closed = true;
        if (_run is not null)
        {
            _run.StatusChanged -= OnStatusChanged;
        }

        return ValueTask.CompletedTask;
    }

    private Task WaitForPortAsync(ProcessRun run, CancellationToken cancellationToken) =>
        ProcessPlanner.ReadSpec(_task).RunningWhenListening ? PortWait.WaitAsync(run, cancellationToken) : Task.CompletedTask;

    private void OnStatusChanged(object? sender, EventArgs e) => StatusChanged?.Invoke(this, e);

    private ClusterTask Expand(out ITaskDependencies expanded)
    {
        ProcessSpec spec = ProcessPlanner.ReadSpec(_task);
        NodeDescription node = executor.TemplateNode;
        var templated = new TemplatedDependencies(dependencies, _task, spec.Env, node);
        expanded = templated;
        return ProcessTemplates.Expand(_task, spec, node, templated);
    }

    private ProcessRun Run()
    {
        if (_closed)
        {
            throw TaskControllerException.Closed(_task.Id);
        }

        if (_run is null)
        {
            _run = executor.FindRun(_task.Id);
            _run.StatusChanged += OnStatusChanged;
        }

        return _run;
    }

    private async Task<T> GetAsync<T>(Func<ProcessRun, Task<T>> call)
    {
        T result = default!;
        await CallAsync(async run => result = await call(run));
        return result;
    }

    private async Task CallAsync(Func<ProcessRun, Task> call)
    {
        try
        {
            await call(Run());
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new TaskControllerException($"task {_task.Id}: {e.Message}", e);
        }
    }
}
