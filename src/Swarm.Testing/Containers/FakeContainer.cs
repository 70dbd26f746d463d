// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Objects;
using Swarm.Core.Internal;
using Swarm.Runtime;

namespace Swarm.Testing;

/// <summary>A container in a <see cref="FakeContainerEngine"/>. This type is thread-safe.</summary>
internal sealed class FakeContainer(FakeContainerEngine engine, ClusterTask definition, FakeImage image, IReadOnlyList<string> variables)
{
    private static readonly TimeSpan MaxParkingTime = TimeSpan.FromMinutes(5);

    private readonly List<FakeProcess> _processes = [];
    private bool _isStopped;
    private long? _parkedAt;

    // A workspace's real container runs its guest from its preparation on.
    private bool _awaitsStart = TaskSettings.IsSuspendable(definition);

    public FakeImage Image => image;

    public FakeContainerEngine Engine => engine;

    /// <summary>Gets or sets the task, as its controller last saw it.</summary>
    public ClusterTask Definition { get; set; } = definition;

    public FakeMonitor Monitor { get; } = new();

    /// <summary>Gets the ID of the task that created the container.</summary>
    public string Id { get; } = TaskSettings.GetCreator(definition).TaskId;

    public TaskCompletionSource Removed { get; init; } = new();

    public required FakeFileSystem FileSystem { get; init; }

    public required IReadOnlyList<FakeMount> Mounts { get; init; }

    /// <summary>Gets or sets whether a snapshot is being taken.</summary>
    public bool IsBeingRead { get; set; }

    /// <summary>Gets or sets whether its volumes can be read although it is running. Fake programs don't really stop.</summary>
    public bool IsFrozen { get; set; }

    /// <summary>Gets whether the engine sees the container as running: it has a program, or only its guest.</summary>
    public bool IsRunning =>
        MainProcess is { Exit: null }
        || IsBeingRead
        || Monitor.Read(() => _awaitsStart && !_isStopped && _processes.Count == 0)
        || Monitor.Read(() => _parkedAt is { } since && engine.Time.GetElapsedTime(since) < MaxParkingTime);

    /// <summary>Gets whether its main program has exited, or it was stopped, even if it had never started.</summary>
    public bool IsFinished => Monitor.Read(() => _isStopped) || MainProcess?.Exit is not null;

    /// <summary>Gets the main program and then all commands, including those that have exited.</summary>
    public FakeProcess[] Processes => Monitor.Read(_processes.ToArray);

    public FakeProcess? MainProcess => Monitor.Read(() => _processes.Count > 0 ? _processes[0] : null);

    public void Start(ReadOnlyMemory<byte> input, long maxOutputBytes) =>
        Monitor.Change(() =>
        {
            if (_processes.Count > 0)
            {
                throw new TaskControllerException(TaskControllerErrorKind.AlreadyStarted, $"task {Definition.Id} is already started");
            }

            Api.ContainerSpec spec = Definition.Spec.Container;
            var main = new FakeProcess(
                this,
                [.. spec.Command, .. spec.Args],
                variables,
                input,
                maxOutputBytes,
                TaskSettings.HasOpenInput(Definition)
            );
            main.Stopping.Register(() => Stop(FakeProcess.KilledExitCode));
            _processes.Add(main);
            main.Start(TaskSettings.DependsOnProgram(Definition) ? image.Program : OutliveProgramAsync);
        });

    public FakeProcess StartCommand(Api.Ext.CommandStart start, ReadOnlyMemory<byte> input)
    {
        IEnumerable<string> environment = variables.Concat(start.Program.Env);
        var command = new FakeProcess(this, [.. start.Program.Command], environment, input, start.MaxOutputBytes, start.OpenInput)
        {
            Id = start.Id,
            Control = { HasTerminal = start.Program.TerminalSize is not null },
        };
        Monitor.Change(() =>
        {
            if (_processes is not [{ Exit: null }, ..])
            {
                throw new TaskControllerException($"task {Definition.Id} is not running");
            }

            _processes.Add(command);
            command.Start(image.Program);
        });
        return command;
    }

    /// <summary>Waits for the main program to start. Returns null if the container is stopped first.</summary>
    public async Task<FakeProcess?> WaitForStartAsync(CancellationToken cancellationToken)
    {
        await Monitor.WaitAsync(() => _processes.Count > 0 || _isStopped, cancellationToken);
        return MainProcess;
    }

    /// <summary>Keeps a running container from being pruned for a while after it is stopped.</summary>
    public void Park() => Monitor.Change(() => _parkedAt = _processes is [{ Exit: null }, ..] ? engine.Time.GetTimestamp() : _parkedAt);

    public void Unpark() => Monitor.Change(() => _parkedAt = null);

    public void CutPower()
    {
        Monitor.Change(() => _awaitsStart = false);
        if (MainProcess is not null)
        {
            Unpark();
            Stop(TaskExitException.UnknownExitCode);
        }
    }

    public void Stop(int exitCode)
    {
        Monitor.Change(() => _isStopped = true);

        // The main program goes last, because its exit kills the commands with a different code.
        foreach (FakeProcess process in Enumerable.Reverse(Processes))
        {
            process.Stop(exitCode);
        }
    }

    private async Task<int> OutliveProgramAsync(FakeProcess main)
    {
        await image.Program(main);
        return await main.RunUntilKilledAsync();
    }
}
