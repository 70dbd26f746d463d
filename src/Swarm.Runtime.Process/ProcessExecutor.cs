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
/// Runs tasks as operating system processes. Accepts generic tasks of kind <c>process</c> whose payload is a <see cref="ProcessSpec"/>.
/// Requires Linux 5.3 or later on x86-64 or arm64. This type is thread-safe.
/// </summary>
/// <remarks>
/// <para>Each task runs in a separate session under a small supervisor, so its processes outlive the agent, even if the agent receives
/// SIGKILL. A new executor with the same state directory adopts them and collects the exit codes of any that exited in the meantime.</para>
/// <para>Disposing the executor does not stop the processes. To stop them, call <see cref="ITaskController.ShutdownAsync"/>.</para>
/// <para>Security: adding this executor lets anyone who can create services run programs on this node, including as root if the agent runs
/// as root. Tasks that do not specify a user run as <see cref="ProcessExecutorOptions.DefaultUser"/>. If the agent runs as root, the
/// default is a per-service user that cannot access other services' tasks.</para>
/// </remarks>
public sealed class ProcessExecutor : ExecutorBase, IAsyncDisposable
{
    private readonly Lock _lock = new();
    private readonly SortedDictionary<string, ProcessRun> _runs = new(StringComparer.Ordinal);
    private readonly RunServices _services;
    private readonly FileStream _stateLock;
    private volatile string _hostname = Environment.MachineName;

    /// <summary>Creates an executor and locks its state directory. Running processes are not affected.</summary>
    /// <param name="logger">The logger, or null to disable logging.</param>
    /// <param name="time">The time provider, or null to use the system clock.</param>
    /// <exception cref="ArgumentException">An option is missing or out of range.</exception>
    /// <exception cref="SwarmException">
    /// FailedPrecondition: the state directory is in use or not writable, or the platform is unsupported.
    /// </exception>
    public ProcessExecutor(ProcessExecutorOptions options, ILogger<ProcessExecutor>? logger = null, TimeProvider? time = null)
        : base(RuntimePlugins.Process)
    {
        ArgumentNullException.ThrowIfNull(options);
        options.Validate();
        if (!ArchitectureConstants.IsSupported)
        {
            throw new SwarmException(
                SwarmErrorCode.FailedPrecondition,
                "the process executor requires Linux on x86-64 or arm64. Use a different executor on this machine."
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

                // Docker's scheduler matches image platforms case-sensitively, so the capital L keeps containers off nodes that have no
                // container runtime. Placement constraints are case-insensitive and still match.
                Platform = new Platform { Os = "Linux", Architecture = ArchitectureName },
                Resources = new Resources { NanoCpus = Environment.ProcessorCount * 1_000_000_000L, MemoryBytes = MemoryBytes() },

                // The host network is always available, even if the node cannot attach processes to other networks.
                Engine = new EngineDescription
                {
                    Plugins = { RuntimePlugins.Describe(RuntimeName), NetworkObjects.DescribeDriver(NetworkObjects.Host) },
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
    protected override ITaskController CreateControllerCore(ClusterTask task, ITaskDependencies dependencies)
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
                ProcessLog.OrphanNotStopped(_services.Logger, id, error.Message);
                left ??= error;
            }
        }

        _services.Dependencies.DeleteUnknown(known);

        // Kill orphaned processes whose task directory has been deleted.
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
            throw new TaskControllerException($"cannot fully clean up old tasks: {left.Message}", left);
        }
    }

    /// <summary>
    /// Detaches from all tasks and unlocks the state directory. Processes keep running and can be adopted by a new executor with the same
    /// directory.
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

    /// <summary>Gets the node values for template expansion, which match those on container nodes.</summary>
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

    // Returns the error instead of throwing, so that the remaining tasks are still removed.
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
        ProcessLog.OrphanRemoved(
            _services.Logger,
            id,
            wasRunning ? "stopped and removed because the task is no longer assigned to this node" : "deleted the files of this old task"
        );
        return null;
    }

    private static FileStream LockStateDirectory(string stateDirectory, string tasksDirectory)
    {
        string path = Path.Combine(stateDirectory, "lock");
        try
        {
            TaskDirectory.CreateTraverseOnly(stateDirectory);
            TaskDirectory.CreateTraverseOnly(tasksDirectory);

            // Make the file owner-only: other users can traverse this directory, and anyone who can open the file could lock it.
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
