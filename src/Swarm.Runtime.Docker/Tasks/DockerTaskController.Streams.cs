// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Runtime.CompilerServices;
using Docker.DotNet;
using Docker.DotNet.Models;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Runtime.Docker.Archives;
using Swarm.Runtime.Docker.Engine;
using Swarm.Runtime.Docker.Exec;
using Swarm.Runtime.Internal;
using ExecStart = Swarm.Api.Ext.ExecStart;

namespace Swarm.Runtime.Docker;

/// <content>Standard streams, commands, files and connections.</content>
internal sealed partial class DockerTaskController : ITaskAttachSource, ITaskCommandSource, ITaskFileSource, ITaskConnectionSource
{
    private volatile RunAttachment? _attachment;
    private volatile RunInput _input = new(InputProgress.Unsent, static _ => Task.FromResult(true));

    public TimeSpan? RunTime => _container is { HasExited: true, LastState: { } state } ? ContainerExitStatus.GetRunTime(state) : null;

    private bool IsStandalone => TaskSettings.IsStandalone(_task);

    public void TrackInput(InputProgress saved, Func<InputProgress, Task<bool>> save, bool hasFiles = false)
    {
        _input = new RunInput(saved, save);
        _hasInputFiles = hasFiles;
    }

    public async Task<IAsyncEnumerable<ExecChunk>> AttachAsync(
        ReadOnlyMemory<byte> input,
        long maxOutputBytes,
        CancellationToken cancellationToken = default
    )
    {
        CheckOpen();
        if (TaskSettings.GetMaxOutput(_task) is null)
        {
            throw Fatal("does not capture its output");
        }

        var attachment = new RunAttachment(services, _container, !input.IsEmpty, maxOutputBytes, OutputBudget.GetCpuLimit(_task));
        if (_justCreated is null)
        {
            bool isFound = await _container.WaitUntilFoundAsync(cancellationToken);
            ContainerInspectResponse? state = isFound ? await _container.WaitUntilAsync(static _ => true, cancellationToken) : null;
            bool hasRun = state is null && await HasRunAndBeenPrunedAsync(cancellationToken);
            if (!isFound && !hasRun && !IsReplaceable)
            {
                throw ContainerExitStatus.Removed(_container.Name);
            }

            bool willStart = state is null ? IsReplaceable : !ContainerExitStatus.WasStarted(state);
            if (!willStart || _task.Status?.State.IsTerminal() == true)
            {
                attachment.Settle();
            }
        }

        _input.Data = input;
        _attachment = attachment;
        _ = cancellationToken.Register(attachment.Detach);
        return attachment.ReadAsync(_closed.Token, cancellationToken);
    }

    public async Task<ITaskCommand> StartCommandAsync(
        ExecStart start,
        ReadOnlyMemory<byte> input,
        long maxOutputBytes,
        CancellationToken cancellationToken = default
    )
    {
        ITaskCommand? command = null;
        await CallAsync(
            async stop =>
            {
                ExecTarget target = await FindRunningAsync(stop) ?? throw Fatal("is not running");
                command = await DockerCommand.StartAsync(target, _transfers, start, input, maxOutputBytes, stop);
            },
            cancellationToken
        );
        return command!;
    }

    public async Task<ITaskCommand?> FindCommandAsync(string id, CancellationToken cancellationToken = default)
    {
        CheckOpen();
        if (
            await _container.FindAsync(cancellationToken) is not { } state
            || ExecProcess.Parse(new ExecTarget(services, state, _tools), id.TrimStart(DockerCommand.FragileInputMark)) is not { } process
        )
        {
            return null;
        }

        if (await process.InspectAsync(cancellationToken) is not { } exec)
        {
            // Nothing could enforce its timeout later.
            await process.KillForgottenAsync(cancellationToken);
            return null;
        }

        return exec.ContainerID == state.ID
            ? new DockerCommand(process, _transfers, connection: null, maxOutputBytes: 0, id.StartsWith(DockerCommand.FragileInputMark))
            : null;
    }

    public async Task WriteFilesAsync(IAsyncEnumerable<TaskFile> files, CancellationToken cancellationToken = default)
    {
        // An earlier upload may only be delayed, and would then overwrite what the program has written.
        if (_isUploadIncomplete && IsReplaceable && TaskSettings.IsHeld(_task))
        {
            await CallAsync(async stop => await ReplaceContainerAsync(await _container.FindAsync(stop), stop), cancellationToken);
        }

        try
        {
            using ArchiveTransfer transfer = _transfers.Begin(cancellationToken);
            using ContainerArchive archive = await OpenArchiveAsync(transfer, cancellationToken);
            _isUploadIncomplete = true;
            await archive.WriteAsync(files);
            _isUploadIncomplete = false;
            _hasInputFiles = true;
            _hasLostFiles = false;
        }
        catch (SwarmException e) when (e.Code != SwarmErrorCode.Unavailable && IsReplaceable)
        {
            if (await TryRestoreAsync(e, mayKeepContainer: true, cancellationToken))
            {
                throw new SwarmException(SwarmErrorCode.Unavailable, "the container was pruned during the upload. Send the files again", e);
            }

            throw;
        }
    }

    public async IAsyncEnumerable<TaskFile> ReadFilesAsync(
        string path,
        [EnumeratorCancellation] CancellationToken cancellationToken = default
    )
    {
        using ArchiveTransfer transfer = _transfers.Begin(cancellationToken);
        using ContainerArchive archive = await OpenArchiveAsync(transfer, cancellationToken);
        await foreach (TaskFile file in archive.ReadAsync(path))
        {
            yield return file;
        }
    }

    public async Task<TaskConnection> ConnectAsync(int port, CancellationToken cancellationToken = default)
    {
        ArgumentOutOfRangeException.ThrowIfNegativeOrZero(port);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(port, IPEndPoint.MaxPort);
        CheckOpen();
        ExecTarget target = await FindRunningAsync(cancellationToken)
            ?? throw new SwarmException(SwarmErrorCode.FailedPrecondition, $"task {_task.Id} is not running");
        try
        {
            return await ContainerSocket.ConnectAsync(target, port, cancellationToken);
        }
        catch (DockerApiException e)
        {
            throw new SwarmException(SwarmErrorCode.FailedPrecondition, $"cannot connect to port {port}: {EngineAccess.GetMessage(e)}", e);
        }
    }

    // The last state is good enough, because the engine checks again. Asking for a new one would wait for any file transfer.
    private async Task<ExecTarget?> FindRunningAsync(CancellationToken stop)
    {
        ContainerInspectResponse? state = _container.LastState is { State.Running: true } last ? last : await _container.FindAsync(stop);
        return state is { State.Running: true } ? new ExecTarget(services, state, _tools) : null;
    }

    private async Task<ContainerArchive> OpenArchiveAsync(ArchiveTransfer transfer, CancellationToken stop)
    {
        CheckOpen();
        ContainerInspectResponse state = _container.LastState
            ?? await _container.FindAsync(stop)
            ?? throw new SwarmException(SwarmErrorCode.FailedPrecondition, $"task {_task.Id} has no container");
        ContainerRuntime runtime = ContainerRuntime.Of(state.HostConfig, services.Info);
        return new ContainerArchive(services, state, transfer)
        {
            IsRootHidden = runtime.HidesRoot && (_hasStartedContainer || ContainerExitStatus.WasStarted(state)),
            IsTmpHidden = runtime.IsGVisor && (!IsStandalone || _task.Spec.Container.ReadOnly),
        };
    }

    // Waits for a running container, and meanwhile keeps the engine's logging within its CPU limit.
    private async Task<T> PaceOutputAsync<T>(Task<T> wait)
    {
        double? cpuLimit = OutputBudget.GetCpuLimit(_task);
        if (!OutputPacer.IsNeeded(cpuLimit, services))
        {
            return await wait;
        }

        using var stop = new CancellationTokenSource();
        bool hasTerminal = _task.Spec.Container.Tty && TaskSettings.GetMaxOutput(_task) is null;
        Task pacing = OutputPacer.RunAsync(services, _container, _attachment, cpuLimit, hasTerminal, stop.Token);
        try
        {
            return await wait;
        }
        finally
        {
            await stop.CancelAsync();
            await pacing;
        }
    }

    private void ConfigureStreams(CreateContainerParameters create, EngineSession engine)
    {
        HostConfig host = create.HostConfig!;
        if (TaskSettings.GetMaxOutput(_task) is { } maxOutput)
        {
            create.OpenStdin = true;
            RunAttachment.Configure(create, maxOutput, engine);
        }
        else if (IsStandalone)
        {
            create.OpenStdin = true;
            if (host.ReadonlyRootfs || ContainerRuntime.Of(host, services.Info).HidesRoot)
            {
                host.Mounts = [.. host.Mounts ?? [], BusyBox.CreateMount(readOnly: true)];
            }
        }
    }

    // The init process starts even if the program is missing, so the task would briefly appear to be running.
    private async Task RequireProgramAsync(CancellationToken stop)
    {
        using ArchiveTransfer transfer = _transfers.Begin(stop);
        using ContainerArchive archive = await OpenArchiveAsync(transfer, stop);
        if (await archive.FindMissingProgramAsync() is { } program)
        {
            throw new TaskControllerException(EngineMessages.DescribeMissingProgram(program));
        }
    }

    // gVisor mounts its own tmpfs over an empty /tmp, where the engine could not copy files.
    private async Task KeepTmpVisibleAsync(HostConfig? host, CancellationToken stop)
    {
        const string tmp = "/tmp";
        bool isInRoot = host is { ReadonlyRootfs: false } && host.Mounts?.Any(static m => m.Target?.TrimEnd('/') == tmp) != true;
        if (IsStandalone && isInRoot && ContainerRuntime.Of(host, services.Info).IsGVisor)
        {
            using ArchiveTransfer transfer = _transfers.Begin(stop);
            using ArchiveUpload upload = await ArchiveUpload.OpenAsync(services, _container.Id!, "/", transfer);
            await upload.AddAsync(tmp, new TaskFile(tmp) { Kind = TaskFileKind.Directory, Mode = (UnixFileMode)0b1_111_111_111 }, default);
            await upload.AddAsync($"{tmp}/.swarm", new TaskFile(""), default);
            await upload.CompleteAsync();
        }
    }
}
