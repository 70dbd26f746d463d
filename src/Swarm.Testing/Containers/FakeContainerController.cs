// SPDX-License-Identifier: Apache-2.0
using System.Runtime.CompilerServices;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Runtime;
using Swarm.Runtime.Internal;

namespace Swarm.Testing;

/// <summary>Controls one fake container. State that survives a node restart is kept in the engine.</summary>
internal sealed class FakeContainerController(
    ClusterTask task,
    FakeContainerEngine engine,
    FakeImage? image,
    NodeDescription? node,
    ITaskDependencies dependencies
)
    : TaskControllerBase(task),
        IDomainFilter,
        ISandboxFileSet,
        ITaskAttachSource,
        ITaskCommandSource,
        ITaskConnectionSource,
        ITaskExecSource,
        ITaskFileSource,
        ITaskLogSource,
        ITaskProgressSource,
        ITaskUsageSource,
        IContainerStatusSource
{
    private const long MaxLogBytes = 16 << 20;

    private ReadOnlyMemory<byte> _input;
    private long _maxOutputBytes = MaxLogBytes;

    public TimeSpan? RunTime => Container?.MainProcess?.Exit?.RunTime;

    public IProgramControl? Control => Container?.MainProcess?.Control;

    public bool IsInteractive => true;

    public string? Volumes => Container is { } container ? engine.Volumes.Describe(container.Mounts) : null;

    public string? Progress => Container is null ? $"Pulling {Definition.Spec.Container.Image}" : null;

    private string ContainerId => TaskSettings.GetCreator(Definition).TaskId;

    private FakeContainer? Container => engine.Find(ContainerId) is { } found && found.Definition.Id == Definition.Id ? found : null;

    private FakeContainer PreparedContainer => Container ?? throw new TaskControllerException($"task {Definition.Id} has no container");

    private FakeContainerFiles Files => new(engine, ContainerId);

    private FakeFileSystem FileSystem =>
        Container?.FileSystem ?? throw new SwarmException(SwarmErrorCode.NotFound, $"task {Definition.Id} has no container");

    public Task<IAsyncEnumerable<ExecChunk>> AttachAsync(
        ReadOnlyMemory<byte> input,
        long maxOutputBytes,
        CancellationToken cancellationToken = default
    )
    {
        _input = input;
        _maxOutputBytes = maxOutputBytes;
        return Task.FromResult(ReadMainOutputAsync(PreparedContainer, cancellationToken));
    }

    public async Task<ITaskCommand> StartCommandAsync(
        CommandStart start,
        ReadOnlyMemory<byte> input,
        CancellationToken cancellationToken = default
    )
    {
        FakeProcess? process = null;
        await CallEngineAsync(() => process = PreparedContainer.StartCommand(start, input), cancellationToken);
        return new Command(process!, hasOutput: true);
    }

    public async Task<ITaskExec> StartExecAsync(ExecStart start, CancellationToken cancellationToken = default)
    {
        var command = new CommandStart
        {
            Program = start,
            OpenInput = true,
            MaxOutputBytes = long.MaxValue,
        };
        FakeProcess? process = null;
        await CallEngineAsync(() => process = PreparedContainer.StartCommand(command, input: default), cancellationToken);
        return new FakeExec(process!);
    }

    public Task<ITaskCommand?> FindCommandAsync(string id, ReadOnlyMemory<byte> input, CancellationToken cancellationToken = default)
    {
        FakeProcess? process = Container?.Processes.FirstOrDefault(candidate => candidate.Id == id);
        return Task.FromResult<ITaskCommand?>(
            process is null or { Exit.Code: TaskExitException.UnknownExitCode } ? null : new Command(process, !engine.LosesCommandOutput)
        );
    }

    public async Task<TaskConnection> ConnectAsync(int port, CancellationToken cancellationToken = default)
    {
        await engine.DelayAsync(cancellationToken);
        foreach (FakeProcess process in Container?.Processes ?? [])
        {
            if (await process.TryConnectAsync(port, cancellationToken) is { } connection)
            {
                return connection;
            }
        }

        throw new SwarmException(SwarmErrorCode.FailedPrecondition, $"nothing is listening on port {port}. Call FakeProcess.Listen");
    }

    public IReadOnlyList<EgressRefusal> GetRefusals() => [];

    public Task EnforceDomainsAsync(ClusterTask task, CancellationToken cancellationToken = default) => Task.CompletedTask;

    public async Task WriteFilesAsync(IAsyncEnumerable<TaskFile> files, CancellationToken cancellationToken = default)
    {
        await foreach (TaskFile file in files.WithCancellation(cancellationToken))
        {
            await engine.DelayAsync(cancellationToken);
            engine.RequireRoom($"write '{file.Path}'");
            await FileSystem.WriteAsync(file, cancellationToken);
        }
    }

    public async IAsyncEnumerable<TaskFile> ReadFilesAsync(
        string path,
        [EnumeratorCancellation] CancellationToken cancellationToken = default
    )
    {
        foreach (TaskFile file in FileSystem.Read(path))
        {
            await engine.DelayAsync(cancellationToken);
            yield return file;
        }
    }

    public Task MoveFileAsync(string path, string newPath, CancellationToken cancellationToken = default) =>
        CallEngineAsync(() => FileSystem.Move(path, newPath), cancellationToken);

    public Task DeleteFileAsync(string path, bool recursive, CancellationToken cancellationToken = default) =>
        CallEngineAsync(() => FileSystem.Delete(path, recursive), cancellationToken);

    public async IAsyncEnumerable<TaskLogLine> ReadLogsAsync(
        LogSubscriptionOptions options,
        [EnumeratorCancellation] CancellationToken cancellationToken = default
    )
    {
        FakeProcess? main =
            options.Follow && Container is { } container ? await container.WaitForStartAsync(cancellationToken) : Container?.MainProcess;
        if (main is not null)
        {
            await foreach (TaskLogLine line in main.Output.ReadLogsAsync(options, cancellationToken))
            {
                yield return line;
            }
        }
    }

    public Task<TaskResourceUsage?> MeasureAsync(CancellationToken cancellationToken = default) =>
        Task.FromResult<TaskResourceUsage?>(
            Container?.MainProcess is { Exit: null } main
                ? new TaskResourceUsage { MemoryBytes = main.Files.Values.Sum(static file => file.LongLength) }
                : null
        );

    public Task<ContainerStatus?> GetContainerStatusAsync(CancellationToken cancellationToken = default) =>
        Task.FromResult(
            Container?.MainProcess is { } main ? new ContainerStatus { ContainerId = Definition.Id, ExitCode = main.Exit?.Code ?? 0 } : null
        );

    public Task<NodeDataResult> DescribeAsync(CancellationToken cancellationToken) => Files.DescribeAsync(cancellationToken);

    public Task<long> MeasureFilesAsync(CancellationToken cancellationToken) => Files.MeasureFilesAsync(cancellationToken);

    public Task<CaptureKind> CaptureAsync(Stream? since, Stream archive, Stream index, CancellationToken cancellationToken) =>
        Files.CaptureAsync(since, archive, index, cancellationToken);

    public Task RestoreAsync(IAsyncEnumerable<Stream> archives, Stream index, CancellationToken cancellationToken) =>
        Files.RestoreAsync(archives, index, cancellationToken);

    public Task<IFreeze?> FreezeAsync(CancellationToken cancellationToken) => Files.FreezeAsync(cancellationToken);

    public Task RestoreMountAsync(string target, IAsyncEnumerable<Stream> archives, CancellationToken cancellationToken) =>
        Files.RestoreMountAsync(target, archives, cancellationToken);

    protected override Task OnUpdateAsync(CancellationToken stop)
    {
        Container?.Definition = Definition;
        return Task.CompletedTask;
    }

    protected override Task OnPrepareAsync(CancellationToken stop) => CallEngineAsync(CreateContainer, stop);

    protected override Task OnStartAsync(CancellationToken stop) =>
        CallEngineAsync(() => PreparedContainer.Start(_input, _maxOutputBytes), stop);

    protected override async Task OnWaitAsync(CancellationToken stop)
    {
        FakeProcess main = Container?.MainProcess ?? throw new TaskExitException($"the container of task {Definition.Id} is gone");
        FakeExit exit = await main.WaitAsync(stop);
        ThrowIfFilesAreGone();
        if (exit.Code != 0)
        {
            throw new TaskExitException(exit.Code) { IsOutOfMemory = exit.IsOutOfMemory };
        }
    }

    protected override Task OnShutdownAsync(CancellationToken stop) => CallEngineAsync(StopContainer, stop);

    protected override Task OnRemoveAsync(CancellationToken stop) =>
        CallEngineAsync(() => engine.Remove(TaskSettings.OwnsFiles(Definition) ? ContainerId : Definition.Id), stop);

    private static async IAsyncEnumerable<ExecChunk> ReadMainOutputAsync(
        FakeContainer container,
        [EnumeratorCancellation] CancellationToken cancellationToken
    )
    {
        if (await container.WaitForStartAsync(cancellationToken) is { } main)
        {
            await foreach (ExecChunk chunk in main.Output.ReadAsync(cancellationToken))
            {
                yield return chunk;
            }
        }
    }

    private void CreateContainer()
    {
        ContainerSpec spec = Definition.Spec.Container;
        if (image is null)
        {
            throw new TaskControllerException($"there is no fake image '{spec.Image}'. Register it with UseFakeImage");
        }

        if (image.IsLocal && !engine.HasImage(image))
        {
            if (ContainerId != Definition.Id)
            {
                ThrowIfFilesAreGone();
            }

            throw new TaskControllerException($"the image '{spec.Image}' was pruned, and no registry has it");
        }

        IEnumerable<FakeMount> secrets = FakeSecrets.Mount(spec, new TemplatedDependencies(dependencies, Definition, spec.Env, node));
        engine.AddImage(image);
        List<FakeMount> mounts = engine.Volumes.Mount(Definition, node);
        FakeContainer? stopped = null;
        if (ContainerId != Definition.Id && Container is null)
        {
            ThrowIfFilesAreGone();
            stopped = engine.Find(ContainerId)!;
        }

        var template = new TaskTemplate(Definition, node);
        var container = new FakeContainer(engine, Definition, image, [.. spec.Env.Select(template.ExpandVariable)])
        {
            Mounts = mounts,
            FileSystem = new FakeFileSystem(spec.Dir, stopped?.FileSystem.Own ?? new FakeFiles(), [.. mounts, .. secrets]),
            Removed = stopped?.Removed ?? new(),
        };
        if (stopped is not null)
        {
            engine.Restart(container);
        }
        else if (!engine.TryAdd(container))
        {
            throw new TaskControllerException(TaskControllerErrorKind.AlreadyPrepared, $"task {Definition.Id} is already prepared");
        }
    }

    private void StopContainer()
    {
        if (Definition.ServiceAnnotations?.Labels.ContainsKey(TaskSettings.SavedLabel.Name) == true)
        {
            Container?.Park();
        }

        Container?.Stop(FakeProcess.KilledExitCode);
    }

    private void ThrowIfFilesAreGone()
    {
        if (TaskSettings.IsSuspendable(Definition) && engine.Find(ContainerId) is null)
        {
            throw new TaskControllerException("its container was removed, along with its files") { Reason = StatusReason.DataGone };
        }
    }

    private async Task CallEngineAsync(Action request, CancellationToken cancellationToken)
    {
        await engine.DelayAsync(cancellationToken);
        request();
        await engine.DelayAsync(CancellationToken.None);
    }

    private sealed class Command(FakeProcess process, bool hasOutput) : ITaskCommand, IProgramControl
    {
        public string Id => process.Id;

        public TimeSpan? RunTime => process.Exit?.RunTime;

        public Task WriteInputAsync(long writeId, long offset, ReadOnlyMemory<byte> data, CancellationToken cancellationToken = default) =>
            process.Control.WriteInputAsync(writeId, offset, data, cancellationToken);

        public Task CloseInputAsync(CancellationToken cancellationToken = default) => process.Control.CloseInputAsync(cancellationToken);

        public Task SignalAsync(int signal, CancellationToken cancellationToken = default) =>
            process.Control.SignalAsync(signal, cancellationToken);

        public Task ResizeAsync(TerminalSize size, CancellationToken cancellationToken = default) => Task.CompletedTask;

        public async IAsyncEnumerable<ExecChunk> ReadOutputAsync([EnumeratorCancellation] CancellationToken cancellationToken = default)
        {
            if (!hasOutput)
            {
                throw new SwarmException(SwarmErrorCode.Unavailable, "cannot reattach to the command's output");
            }

            await foreach (ExecChunk chunk in process.Output.ReadAsync(cancellationToken))
            {
                yield return chunk;
            }
        }

        public async Task<int> WaitAsync(CancellationToken cancellationToken = default)
        {
            FakeExit exit = await process.WaitAsync(cancellationToken);
            return exit.IsOutOfMemory
                ? throw new TaskExitException(exit.Code, "the sandbox ran out of memory") { IsOutOfMemory = true }
                : exit.Code;
        }

        public Task KillAsync(CancellationToken cancellationToken = default)
        {
            process.Stop(FakeProcess.KilledExitCode);
            return Task.CompletedTask;
        }

        public ValueTask DisposeAsync() => ValueTask.CompletedTask;
    }
}
