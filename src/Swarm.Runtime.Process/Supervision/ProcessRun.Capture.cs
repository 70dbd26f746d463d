// SPDX-License-Identifier: Apache-2.0
using System.Runtime.CompilerServices;
using Microsoft.Win32.SafeHandles;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Runtime.Internal;

namespace Swarm.Runtime.Process;

/// <content>Captures the output of the main program and of commands.</content>
internal sealed partial class ProcessRun
{
    // The agent saves its own copy of each result. Retain a few released commands in case it crashes just before doing so.
    private const int MaxReleasedCommands = 16;

    // One thread serves the pipes of all tasks, so even a task without a CPU limit gets only a share of it.
    private const double MaxCaptureCpus = 0.5;

    private readonly TaskCompletionSource _launched = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly List<ProcessCommand> _commands = [];
    private CapturedProgram? _capture;

    public TimeSpan? RunTime => _capture?.RunTime;

    // The main program and all commands share one budget.
    private OutputBudget CaptureBudget =>
        field ??= new OutputBudget(Math.Min(_record?.CpuLimit ?? MaxCaptureCpus, MaxCaptureCpus), _services.Time);

    public async Task<IAsyncEnumerable<ExecChunk>> AttachAsync(ReadOnlyMemory<byte> input, long maxBytes, CancellationToken detach)
    {
        _ = RequirePrepared();
        if (State == RunState.Prepared)
        {
            await WriteInputAsync(_directory, input, detach);
            lock (_lock)
            {
                _record = _record! with { MaxOutputBytes = maxBytes };
            }
        }

        return ReadAsync(CancellationToken.None);

        async IAsyncEnumerable<ExecChunk> ReadAsync([EnumeratorCancellation] CancellationToken cancellationToken)
        {
            using var linked = CancellationTokenSource.CreateLinkedTokenSource(detach, cancellationToken);
            await _launched.Task.WaitAsync(linked.Token);
            if (_capture is not null)
            {
                await foreach (ExecChunk chunk in _capture.ReadAsync(linked.Token))
                {
                    yield return chunk;
                }
            }
            else if (_disposing.IsCancellationRequested)
            {
                throw TaskControllerException.Closed(TaskId);
            }
            else if (State is RunState.Running or RunState.Ended)
            {
                throw new TaskControllerException(
                    $"the output of task {TaskId} is unavailable because it was not attached when the task started"
                );
            }
        }
    }

    public async Task<ITaskCommand> StartCommandAsync(
        ClusterTask task,
        ITaskDependencies dependencies,
        ExecStart start,
        ReadOnlyMemory<byte> input,
        long maxBytes,
        CancellationToken cancellationToken
    )
    {
        TaskRecord record = RequireRunning() with { MaxOutputBytes = maxBytes };
        TaskNamespace? network = await dependencies.Networks.CreateNamespaceAsync(task, cancellationToken);
        ProcessPlan plan = Plan(ExecLauncher.CreateTask(task, start), dependencies, record);
        var directory = new TaskDirectory(_directory.Commands, Guid.CreateVersion7().ToString("N"));
        ProcessCommand? command = null;
        await _services.Starts.WaitAsync(cancellationToken);
        try
        {
            PruneCommands();
            lock (_lock)
            {
                _ = RequireRunning();
                Directory.CreateDirectory(_directory.Commands, TaskDirectory.Private);
                Directory.CreateDirectory(directory.Logs);
            }

            await WriteInputAsync(directory, input, cancellationToken);
            await SupervisorLauncher.RunAsync(() =>
                SupervisorLauncher.Launch(task, plan, record, _directory, _services.Options, network, OnStarted, directory)
            );
        }
        catch
        {
            directory.Delete();
            throw;
        }
        finally
        {
            _services.Starts.Release();
        }

        // Not cancelable: the program is running, and only the caller can stop it.
        await command!.Capture.Started;
        return command;

        void OnStarted(TaskRecord started, SafeFileHandle supervisor)
        {
            command = new ProcessCommand(directory, started, _services, CaptureBudget);
            command.Watch(supervisor);
            lock (_lock)
            {
                // If the task's cleanup has begun, it may have missed this supervisor.
                _ = RequireRunning();
                command.Capture.Start();
                _commands.Add(command);
            }
        }
    }

    public ITaskCommand? FindCommand(string id)
    {
        RequireState();
        lock (_lock)
        {
            ProcessCommand? command = _commands.Find(other => other.Id == id);
            if (command is not null)
            {
                command.IsReleased = false;
            }

            return command;
        }
    }

    private static Task WriteInputAsync(TaskDirectory directory, ReadOnlyMemory<byte> input, CancellationToken cancellationToken) =>
        input.IsEmpty ? Task.CompletedTask : File.WriteAllBytesAsync(directory.Input, input, cancellationToken);

    // Finished commands are resumed too, because their background processes would block on a pipe that nobody reads.
    private void RestoreCommands()
    {
        string[] paths = Directory.Exists(_directory.Commands) ? Directory.GetDirectories(_directory.Commands) : [];
        IEnumerable<string> ids = paths.Select(static path => Path.GetFileName(path));
        foreach (string id in ids.Order(StringComparer.Ordinal))
        {
            var directory = new TaskDirectory(_directory.Commands, id);
            try
            {
                var found = RecoveredTask.Find(TaskId, directory, _services.Logger);
                if (found.State == RunState.Running && found.Record is { } record)
                {
                    var command = new ProcessCommand(directory, record, _services, CaptureBudget)
                    {
                        IsReleased = !File.Exists(directory.Events),
                    };
                    if (found.Supervisor is not null)
                    {
                        command.Watch(found.Supervisor);
                    }

                    command.Capture.Resume(hasSupervisor: found.Supervisor is not null);
                    _commands.Add(command);
                }
            }
            catch (IOException e)
            {
                ProcessLog.OutputLost(_services.Logger, TaskId, e.Message);
            }
        }
    }

    private void PruneCommands()
    {
        List<ProcessCommand> old;
        lock (_lock)
        {
            old = [.. _commands.Where(static command => command.IsReleased && !command.Capture.HasWriters).SkipLast(MaxReleasedCommands)];
            _commands.RemoveAll(old.Contains);
        }

        old.ForEach(command => new TaskDirectory(_directory.Commands, command.Id).Delete());
    }
}
