// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using System.Runtime.InteropServices;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Unix.Internal;

namespace Swarm.Runtime.Process;

/// <summary>
/// Runs tasks as processes of the operating system. Accepts generic tasks of kind <c>process</c> whose payload is a
/// <see cref="ProcessSpec"/>. Needs Linux 5.3 or later on x86-64 or arm64. Thread-safe.
/// </summary>
/// <remarks>
/// <para>Each task runs under a small supervisor in its own session. So processes continue after the agent ends, even after SIGKILL. A new
/// executor for the same state directory finds the processes and controls them. It also gets the exit codes of processes that ended in the
/// meantime.</para>
/// <para>Disposing the executor does not stop the processes. To stop them, call <see cref="ITaskController.ShutdownAsync"/>.</para>
/// <para>Security: every user who can create services can run programs on this node, also as root if the agent runs as root and the
/// specification says so. Without a user in the specification, tasks run as <see cref="ProcessExecutorOptions.DefaultUser"/>. By default,
/// this is a user of their service, who cannot access the tasks of other services. Add this executor only if you want this.</para>
/// </remarks>
public sealed class ProcessExecutor : ExecutorBase, IAsyncDisposable
{
    private readonly Lock _lock = new();
    private readonly SortedDictionary<string, ProcessRun> _runs = new(StringComparer.Ordinal);
    private readonly RunServices _services;
    private readonly FileStream _stateLock;
    private volatile string _hostname = Environment.MachineName;

    /// <summary>Creates an executor and locks its state directory. Does not change any process.</summary>
    /// <param name="logger">The logger. Null disables logging.</param>
    /// <param name="time">The clock. Null uses the system clock.</param>
    /// <exception cref="ArgumentException">An option is missing or out of range.</exception>
    /// <exception cref="SwarmException">FailedPrecondition: the state directory is not writable or in use, or the system is not
    /// supported.</exception>
    public ProcessExecutor(ProcessExecutorOptions options, ILogger<ProcessExecutor>? logger = null, TimeProvider? time = null)
        : base(RuntimePlugins.Process)
    {
        ArgumentNullException.ThrowIfNull(options);
        options.Validate();
        if (!ArchitectureConstants.IsSupported)
        {
            throw new SwarmException(
                SwarmErrorCode.FailedPrecondition,
                "the process executor needs Linux on x86-64 or arm64. Use another executor on this machine."
            );
        }

        try
        {
            ProcessPlanner.ResolveUser("", options);
        }
        catch (TaskControllerException e)
        {
            throw new ArgumentException(
                $"{nameof(ProcessExecutorOptions)}.{nameof(options.DefaultUser)}: {e.Message}.",
                nameof(options),
                e
            );
        }

        ILogger log = logger ?? (ILogger)NullLogger.Instance;
        string tasks = Path.Combine(options.StateDirectory, "tasks");
        string? cgroups = TaskCgroup.FindBase(options);
        _stateLock = LockStateDirectory(options.StateDirectory, tasks);
        _services = new RunServices(
            options,
            tasks,
            cgroups,
            new DependencyFiles(options),
            new ServiceUsers(tasks, log),
            new ProcessWatcher(options.PollInterval, log),
            new ProcessScanner(),
            time ?? TimeProvider.System,
            log
        );
    }

    /// <summary>Creates the value for <see cref="TaskSpec.Generic"/>.</summary>
    /// <param name="spec">The process to run.</param>
    /// <returns>A new specification of kind <c>process</c>.</returns>
    public static GenericRuntimeSpec Pack(ProcessSpec spec) =>
        new() { Kind = RuntimePlugins.Process, Payload = Google.Protobuf.WellKnownTypes.Any.Pack(spec) };

    /// <inheritdoc/>
    public override Task<NodeDescription> DescribeAsync(CancellationToken cancellationToken = default) =>
        Task.FromResult(
            new NodeDescription
            {
                Hostname = Environment.MachineName,

                // Docker's scheduler compares this value with the platforms of an image, and case matters. So it does not select nodes without a
                // container runtime. Placement constraints ignore the case.
                Platform = new Platform { Os = "Linux", Architecture = ArchitectureName },
                Resources = new Resources { NanoCpus = Environment.ProcessorCount * 1_000_000_000L, MemoryBytes = MemoryBytes() },

                // Processes use the network of the node, also if the node cannot connect them to other networks.
                Engine = new EngineDescription
                {
                    Plugins = { RuntimePlugins.Describe(RuntimeName), NetworkDrivers.Describe(NetworkObjects.Host) },
                },
            }
        );

    /// <inheritdoc/>
    public override Task ConfigureAsync(Node node, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(node);
        _hostname = node.Description is { Hostname.Length: > 0 } description ? description.Hostname : _hostname;
        return Task.CompletedTask;
    }

    /// <inheritdoc/>
    protected override ITaskController NewController(ClusterTask task, ITaskDependencies dependencies)
    {
        CheckId(task);

        return new ProcessTaskController(task, dependencies, this);
    }

    /// <inheritdoc/>
    public override async Task ReconcileAsync(IReadOnlyCollection<string> knownTaskIds, CancellationToken cancellationToken = default)
    {
        var known = new HashSet<string>(knownTaskIds, StringComparer.Ordinal);
        Exception? left = null;
        foreach (string id in Directory.GetDirectories(_services.TasksDirectory).Select(static path => Path.GetFileName(path)))
        {
            if (!known.Contains(id) && await TryRemoveTaskAsync(id, cancellationToken) is { } error)
            {
                ProcessLog.UnknownNotEnded(_services.Logger, id, error.Message);
                left ??= error;
            }
        }

        _services.Dependencies.DeleteUnknown(known);

        // Processes whose directory no longer exists, for example because somebody deleted it.
        string[] keep = [.. known.Select(id => new TaskDirectory(_services.TasksDirectory, id).Work)];
        ProcessScan scan = await _services.Scanner.ScanAsync();
        IEnumerable<string> strays = scan
            .ByTask.Select(static group => group.Key)
            .Where(marker => marker.StartsWith(_services.TasksDirectory + "/", StringComparison.Ordinal))
            .Except(keep);
        foreach (string marker in strays)
        {
            await new ProcessTree(marker, null, _services.Scanner).KillAsync(
                0,
                _services.Options.KillTimeout,
                _services.Time,
                cancellationToken
            );
        }

        if (left is not null)
        {
            throw new TaskControllerException($"cannot remove all parts of old tasks: {left.Message}", left);
        }
    }

    /// <summary>
    /// Releases all tasks and the state directory. The processes continue. A new executor for the same directory can control them.
    /// </summary>
    /// <returns>A task that completes when everything is released.</returns>
    public async ValueTask DisposeAsync()
    {
        _services.Watcher.Stop();
        ProcessRun[] runs;
        lock (_lock)
        {
            runs = [.. _runs.Values];
            _runs.Clear();
        }

        foreach (ProcessRun run in runs)
        {
            run.Dispose();
            await run.CleanedUp;
        }

        _services.Watcher.Dispose();
        await _stateLock.DisposeAsync();
    }

    /// <summary>The values of templates, as on nodes with containers.</summary>
    internal NodeDescription TemplateNode =>
        new()
        {
            Hostname = _hostname,
            Platform = new Platform { Os = "linux", Architecture = ArchitectureName },
        };

    private static string ArchitectureName => RuntimeInformation.ProcessArchitecture == Architecture.Arm64 ? "aarch64" : "x86_64";

    internal ProcessRun FindRun(string taskId)
    {
        lock (_lock)
        {
            if (!_runs.TryGetValue(taskId, out ProcessRun? run))
            {
                run = new ProcessRun(taskId, _services);
                _runs.Add(taskId, run);
            }

            return run;
        }
    }

    internal void RemoveRun(ProcessRun run)
    {
        lock (_lock)
        {
            _runs.Remove(run.TaskId);
        }
    }

    // An error of one task must not prevent the removal of other tasks.
    private async Task<Exception?> TryRemoveTaskAsync(string id, CancellationToken cancellationToken)
    {
        ProcessRun run = FindRun(id);
        bool wasRunning = run.IsRunning;
        try
        {
            await run.RemoveAsync(cancellationToken);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or TaskControllerException)
        {
            return e;
        }

        RemoveRun(run);
        ProcessLog.UnknownRemoved(
            _services.Logger,
            id,
            wasRunning ? "stopped and removed, because this node no longer has the task" : "deleted the files of this old task"
        );
        return null;
    }

    private static FileStream LockStateDirectory(string stateDirectory, string tasksDirectory)
    {
        string path = Path.Combine(stateDirectory, "lock");
        try
        {
            TaskDirectory.CreatePassThrough(stateDirectory);
            TaskDirectory.CreatePassThrough(tasksDirectory);

            // Processes of other users can enter this directory. A user who can open the file could lock it.
            return new FileStream(
                path,
                new FileStreamOptions
                {
                    Mode = FileMode.OpenOrCreate,
                    Access = FileAccess.ReadWrite,
                    Share = FileShare.None,
                    UnixCreateMode = UnixFileMode.UserRead | UnixFileMode.UserWrite,
                }
            );
        }
        catch (UnauthorizedAccessException e)
        {
            throw new SwarmException(
                SwarmErrorCode.FailedPrecondition,
                $"state directory {stateDirectory} is not writable: {e.Message}",
                e
            );
        }
        catch (IOException e) when (File.Exists(path))
        {
            throw new SwarmException(
                SwarmErrorCode.FailedPrecondition,
                $"state directory {stateDirectory} is in use by another agent. Stop that agent or use another directory.",
                e
            );
        }
        catch (IOException e)
        {
            throw new SwarmException(SwarmErrorCode.FailedPrecondition, $"cannot create state directory {stateDirectory}: {e.Message}", e);
        }
    }

    private static long MemoryBytes()
    {
        const int kibi = 1024;
        string? total = File.ReadLines("/proc/meminfo")
            .FirstOrDefault(static line => line.StartsWith("MemTotal:", StringComparison.Ordinal));
        string[] words = total?.Split(' ', StringSplitOptions.RemoveEmptyEntries) ?? [];
        return words.Length >= 2 ? long.Parse(words[1], CultureInfo.InvariantCulture) * kibi : 0;
    }
}
