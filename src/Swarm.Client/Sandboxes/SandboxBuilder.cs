// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics.Contracts;
using System.Globalization;
using System.Runtime.CompilerServices;
using System.Text;
using Google.Protobuf.WellKnownTypes;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Core;
using Swarm.Core.Internal;

namespace Swarm.Client;

/// <summary>
/// Describes a run or a sandbox. Start with <see cref="Sandbox.Image"/> or <see cref="Sandbox.Process"/>. Builders are immutable and
/// thread-safe: each method returns a new one, so a shared template never leaks one user's input to another.
/// </summary>
/// <remarks>All strings are literal. Durations must be positive, and at most 30 days.</remarks>
public sealed class SandboxBuilder
{
    internal const long DefaultMaxOutput = 16 << 20;
    internal static readonly TimeSpan DefaultTimeout = TimeSpan.FromMinutes(10);

    private const string ReservedPrefix = "swarm.ext.v1.";
    private const long DefaultMemory = 512 << 20;
    private const int DefaultPids = 256;
    private static readonly TimeSpan MaxDuration = TimeSpan.FromDays(30);

    // A one-task job carries the task's settings, so that the service builders and their validation apply.
    private ServiceSpec _template = new()
    {
        Annotations = new() { Name = "sandbox" },
        Task = new(),
        ReplicatedJob = new() { MaxConcurrent = 1, TotalCompletions = 1 },
    };
    private TimeSpan? _timeout;
    private TimeSpan? _keepResult;
    private TimeSpan? _lifetime;
    private TimeSpan? _idleTimeout;
    private TimeSpan _placementTimeout = TimeSpan.FromMinutes(1);
    private TimeSpan _startTimeout = TimeSpan.FromMinutes(10);
    private TimeSpan _lostAfter = TimeSpan.FromMinutes(2);
    private long? _maxOutput;
    private int? _readyPort;

    internal SandboxBuilder() { }

    internal SandboxInput Inputs { get; private set; } = SandboxInput.None;

    internal IReadOnlyList<string> CollectedPaths { get; private set; } = [];

    private bool IsContainer => _template.Task.Container is not null;

    /// <summary>Sets the program, replacing an image's entrypoint and arguments. No shell is involved.</summary>
    /// <param name="program">A path, or a name to look up in <c>PATH</c>.</param>
    /// <param name="arguments">Its arguments.</param>
    /// <returns>A new builder.</returns>
    [Pure]
    public SandboxBuilder Command(string program, params string[] arguments) =>
        Change(c => c.Command([program, .. arguments]), p => p.Command(program, arguments));

    /// <summary>Sets an environment variable.</summary>
    /// <param name="name">The name.</param>
    /// <param name="value">The value. It is stored in the cluster, so pass large or secret data as a file instead.</param>
    /// <returns>A new builder.</returns>
    [Pure]
    public SandboxBuilder Env(string name, string value) => Change(c => c.Env(name, value), p => p.Env(name, value));

    /// <summary>Sets the working directory. Default: the image's, or a new directory for a process.</summary>
    /// <param name="path">An absolute path.</param>
    /// <returns>A new builder.</returns>
    [Pure]
    public SandboxBuilder Directory(string path) => Change(c => c.Configure(spec => spec.Dir = path), p => p.Directory(path));

    /// <summary>Sets the user. Default: the image's, or the process executor's.</summary>
    /// <param name="user">A name or uid, with an optional <c>:group</c>.</param>
    /// <returns>A new builder.</returns>
    [Pure]
    public SandboxBuilder User(string user) => Change(c => c.User(user), p => p.User(user));

    /// <summary>Adds a text file before the program starts.</summary>
    /// <param name="path">An absolute path, or one relative to the working directory. Missing directories are created.</param>
    /// <param name="content">The text, which is written as UTF-8.</param>
    /// <returns>A new builder.</returns>
    [Pure]
    public SandboxBuilder File(string path, string content) => File(path, Encoding.UTF8.GetBytes(content));

    /// <summary>Adds a file before the program starts.</summary>
    /// <param name="path">An absolute path, or one relative to the working directory. Missing directories are created.</param>
    /// <param name="content">The bytes. They are not copied, so do not modify them.</param>
    /// <param name="executable">Whether the mode is 0755 instead of 0644.</param>
    /// <returns>A new builder.</returns>
    [Pure]
    public SandboxBuilder File(string path, byte[] content, bool executable = false)
    {
        LocalFiles.CheckTaskPath(path);
        ArgumentNullException.ThrowIfNull(content);
        var mode = (UnixFileMode)(executable ? 0b111_101_101 : 0b110_100_100);
        return AddFiles(() =>
            [
                new TaskFile(path)
                {
                    Content = new MemoryStream(content),
                    Length = content.Length,
                    Mode = mode,
                },
            ]
        );
    }

    /// <summary>Streams a local file or directory of any size into the task before the program starts.</summary>
    /// <param name="localPath">The file or directory. It must not contain symbolic links.</param>
    /// <param name="path">Its path in the task.</param>
    /// <returns>A new builder.</returns>
    [Pure]
    public SandboxBuilder Copy(string localPath, string path)
    {
        LocalFiles.CheckTaskPath(path);
        string fullPath = Path.GetFullPath(localPath);
        return AddFiles(() => LocalFiles.Read(fullPath, path));
    }

    /// <summary>Sets a run's standard input. Default: empty.</summary>
    /// <param name="text">The text, which is sent as UTF-8.</param>
    /// <returns>A new builder.</returns>
    [Pure]
    public SandboxBuilder Input(string text) => Input(Encoding.UTF8.GetBytes(text));

    /// <summary>Sets a run's standard input. Default: empty.</summary>
    /// <param name="bytes">Up to 64 MiB. They are not copied, so do not modify them.</param>
    /// <returns>A new builder.</returns>
    [Pure]
    public SandboxBuilder Input(ReadOnlyMemory<byte> bytes)
    {
        ArgumentOutOfRangeException.ThrowIfGreaterThan(bytes.Length, TaskSettings.MaxInputBytes);
        return With(next => next.Inputs = Inputs with { StandardInput = bytes });
    }

    /// <summary>Returns a file or a directory tree in <see cref="RunResult.Files"/> after a run.</summary>
    /// <param name="path">An absolute path, or one relative to the working directory. Wildcards are not expanded.</param>
    /// <returns>A new builder.</returns>
    [Pure]
    public SandboxBuilder Collect(string path)
    {
        LocalFiles.CheckTaskPath(path);
        return With(next => next.CollectedPaths = [.. CollectedPaths, path]);
    }

    /// <summary>Sets resource limits. The memory is also reserved, unless <see cref="ServiceBuilder.Reserve"/> says otherwise.</summary>
    /// <param name="cpus">The number of CPUs, such as 0.5, and at least 0.001. Default: a fair share of the node.</param>
    /// <param name="memory">The memory, such as <c>256m</c>. Default: 512 MiB for a container, and no limit for a process.</param>
    /// <param name="pids">The number of processes and threads in a container. Default: 256.</param>
    /// <returns>A new builder.</returns>
    [Pure]
    public SandboxBuilder Limit(double? cpus = null, string? memory = null, int? pids = null)
    {
        ArgumentOutOfRangeException.ThrowIfNegativeOrZero(pids ?? 1, nameof(pids));
        ArgumentOutOfRangeException.ThrowIfZero(cpus ?? 1, nameof(cpus));
        SandboxBuilder next = Configure(task => task.Limit(cpus, memory));
        if (memory is not null && IsContainer && next._template.Task.Resources.Limits.MemoryBytes == 0)
        {
            throw new ArgumentOutOfRangeException(nameof(memory), memory, "Containers always have a memory limit. Pass a size such as 2g.");
        }

        return pids is { } limit ? next.Container(c => c.Configure(spec => spec.PidsLimit = limit)) : next;
    }

    /// <summary>Lets a container reach the public internet, but not nodes, other sandboxes or private networks.</summary>
    /// <returns>A new builder.</returns>
    /// <remarks>Only nodes that run as root can enforce this.</remarks>
    [Pure]
    public SandboxBuilder AllowInternet() => Container(static c => c.AllowInternet());

    /// <summary>Lets a container reach specific addresses.</summary>
    /// <param name="ranges">IPv4 or IPv6 addresses or CIDR ranges.</param>
    /// <returns>A new builder.</returns>
    /// <remarks>Only nodes that run as root can enforce this.</remarks>
    [Pure]
    public SandboxBuilder AllowEgress(params string[] ranges) => Container(c => c.AllowEgress(ranges));

    /// <summary>Adds a label that <see cref="SandboxOperations.ListAsync"/> can filter by.</summary>
    /// <param name="name">The name. The prefix <c>swarm.ext.v1.</c> is reserved.</param>
    /// <param name="value">The value.</param>
    /// <returns>A new builder.</returns>
    [Pure]
    public SandboxBuilder Label(string name, string value)
    {
        ArgumentException.ThrowIfNullOrEmpty(name);
        return name.StartsWith(ReservedPrefix, StringComparison.Ordinal)
            ? throw new ArgumentException($"The label prefix '{ReservedPrefix}' is reserved. Choose another name.", nameof(name))
            : Configure(task => task.Label(name, value));
    }

    /// <summary>Sets how long a run may take before its node kills it. Default: 10 minutes.</summary>
    /// <param name="timeout">The time from the program's start.</param>
    /// <returns>A new builder.</returns>
    [Pure]
    public SandboxBuilder Timeout(TimeSpan timeout) => With(next => next._timeout = CheckDuration(timeout));

    /// <summary>Sets how much of each of a run's output streams is kept. Default: 16 MiB.</summary>
    /// <param name="bytes">From 0 to 1 GiB.</param>
    /// <returns>A new builder.</returns>
    [Pure]
    public SandboxBuilder MaxOutput(long bytes) => With(next => next._maxOutput = CheckMaxOutput(bytes));

    /// <summary>Sets how long a finished run's output and files stay available to callers. Default: 10 minutes.</summary>
    /// <param name="duration">The time from the program's exit, at least 1 second. It is extended while a caller is reading.</param>
    /// <returns>A new builder.</returns>
    [Pure]
    public SandboxBuilder KeepResult(TimeSpan duration)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(duration, TimeSpan.FromSeconds(1));
        return With(next => next._keepResult = CheckDuration(duration));
    }

    /// <summary>Makes a sandbox ready only once it accepts TCP connections. Default: once it has started, and passed any health check.</summary>
    /// <param name="port">The port, from 1 to 65,535.</param>
    /// <returns>A new builder.</returns>
    [Pure]
    public SandboxBuilder ReadyOnPort(int port)
    {
        ArgumentOutOfRangeException.ThrowIfNegativeOrZero(port);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(port, ushort.MaxValue);
        return With(next => next._readyPort = port);
    }

    /// <summary>Sets a sandbox's lifetime, which <see cref="Sandbox.ExtendAsync"/> can extend. Default: 1 hour.</summary>
    /// <param name="lifetime">The time from its creation or claim.</param>
    /// <returns>A new builder.</returns>
    [Pure]
    public SandboxBuilder ExpireAfter(TimeSpan lifetime) => With(next => next._lifetime = CheckDuration(lifetime));

    /// <summary>Removes a sandbox when nobody is using it. Default: no idle timeout.</summary>
    /// <param name="timeout">The time without activity, at least 1 second. Removal can take up to 25% longer.</param>
    /// <returns>A new builder.</returns>
    [Pure]
    public SandboxBuilder ExpireWhenIdle(TimeSpan timeout)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(timeout, TimeSpan.FromSeconds(1));
        return With(next => next._idleTimeout = CheckDuration(timeout));
    }

    /// <summary>Sets how long to wait for a node that has room and can enforce the restrictions. Default: 1 minute.</summary>
    /// <param name="timeout">The timeout, measured from creation.</param>
    /// <returns>A new builder.</returns>
    [Pure]
    public SandboxBuilder PlacementTimeout(TimeSpan timeout) => With(next => next._placementTimeout = CheckDuration(timeout));

    /// <summary>Sets how long the image pull, the input transfer and the readiness check may take in total. Default: 10 minutes.</summary>
    /// <param name="timeout">The timeout, measured from placement on a node.</param>
    /// <returns>A new builder.</returns>
    [Pure]
    public SandboxBuilder StartTimeout(TimeSpan timeout) => With(next => next._startTimeout = CheckDuration(timeout));

    /// <summary>Sets how long the node may be down before the task is reported as lost. Default: 2 minutes.</summary>
    /// <param name="duration">The time from when the node is marked down. Allow for a restart of your application.</param>
    /// <returns>A new builder.</returns>
    [Pure]
    public SandboxBuilder LostAfter(TimeSpan duration) => With(next => next._lostAfter = CheckDuration(duration));

    /// <summary>Sets other container options, such as mounts, capabilities, the runtime or the pull policy.</summary>
    /// <param name="configure">Changes the options.</param>
    /// <returns>A new builder.</returns>
    /// <exception cref="InvalidOperationException">This builder describes a process.</exception>
    [Pure]
    public SandboxBuilder Container(Action<ContainerBuilder> configure) =>
        IsContainer
            ? Configure(task => task.Container(configure))
            : throw new InvalidOperationException(
                "This setting requires a container. Start with Sandbox.Image instead of Sandbox.Process."
            );

    /// <summary>Sets task options that services have too, such as constraints, reservations, networks or a custom executor.</summary>
    /// <param name="configure">Changes the options. Replicas, published ports, restarts and updates do not apply, and are rejected.</param>
    /// <returns>A new builder.</returns>
    [Pure]
    public SandboxBuilder Configure(Action<ServiceBuilder> configure)
    {
        ArgumentNullException.ThrowIfNull(configure);
        ServiceSpec changed = _template.Clone();
        configure(new ServiceBuilder(changed));
        var allowed = new ServiceSpec
        {
            Annotations = changed.Annotations,
            Task = changed.Task,
            ReplicatedJob = _template.ReplicatedJob,
        };
        return changed.Equals(allowed) && changed.Task.Restart is null
            ? With(next => next._template = changed)
            : throw new ArgumentException(
                "Runs and sandboxes have no replicas, published ports, restarts or updates. Use Sandbox.ConnectAsync to reach a port, or create a service.",
                nameof(configure)
            );
    }

    internal static TimeSpan CheckDuration(TimeSpan value, [CallerArgumentExpression(nameof(value))] string? name = null) =>
        value > TimeSpan.Zero && value <= MaxDuration
            ? value
            : throw new ArgumentOutOfRangeException(name, value, "The duration must be positive, and at most 30 days.");

    internal static long CheckMaxOutput(long value, [CallerArgumentExpression(nameof(value))] string? name = null) =>
        value is >= 0 and <= TaskSettings.MaxOutputBytes
            ? value
            : throw new ArgumentOutOfRangeException(name, value, "The output limit must be from 0 to 1 GiB.");

    internal SandboxSpec Build(bool isRun)
    {
        if (FindMisplacedSetting(isRun) is { } problem)
        {
            throw new SwarmException(SwarmErrorCode.InvalidArgument, problem);
        }

        ServiceBuilder builder = ServiceBuilder.From(_template).Configure(template => ApplyDefaults(template, isRun));
        if (isRun && (_timeout is not null || !_template.Annotations.Labels.ContainsKey(TaskSettings.TimeoutLabel)))
        {
            builder.Timeout(_timeout ?? DefaultTimeout);
        }

        ServiceSpec built = builder.Build();
        var spec = new SandboxSpec
        {
            Task = built.Task,
            Labels = { built.Annotations.Labels },
            IsRun = isRun,
            Lifetime = (isRun ? _keepResult ?? TimeSpan.FromMinutes(10) : _lifetime ?? TimeSpan.FromHours(1)).ToDuration(),
            IdleTimeout = _idleTimeout?.ToDuration(),
            PlacementTimeout = _placementTimeout.ToDuration(),
            StartTimeout = _startTimeout.ToDuration(),
            LostAfter = _lostAfter.ToDuration(),
        };

        // Hold a run until the caller starts it, even if it has no input, so that it never starts after the caller has given up.
        if (isRun || Inputs.Sources.Count > 0)
        {
            spec.Labels[TaskSettings.HoldLabel] = "true";
        }

        if (isRun)
        {
            spec.Labels[TaskSettings.MaxOutputLabel] = (_maxOutput ?? DefaultMaxOutput).ToString(CultureInfo.InvariantCulture);
        }

        if (_readyPort is { } port)
        {
            spec.Labels[TaskSettings.ReadyPortLabel] = port.ToString(CultureInfo.InvariantCulture);
        }

        return spec;
    }

    private static void ApplyDefaults(ServiceSpec template, bool isRun)
    {
        TaskSpec task = template.Task;
        if (task.Container is { } container)
        {
            Resources limits = (task.Resources ??= new()).Limits ??= new();
            limits.MemoryBytes = limits.MemoryBytes > 0 ? limits.MemoryBytes : DefaultMemory;
            container.PidsLimit = container.PidsLimit != 0 ? container.PidsLimit : DefaultPids;
            container.StopGracePeriod ??= TimeSpan.Zero.ToDuration();
            container.OpenStdin = true;

            // Commands leave orphans behind, which would use up the pid limit if nothing reaped them.
            container.Init ??= !isRun;
            if (isRun)
            {
                new ContainerBuilder(container).NoHealthCheck();
            }

            if (task.Networks.Count == 0)
            {
                container.Labels.TryAdd(EgressPolicy.Label, EgressPolicy.NoneText);
            }
        }

        if (task.Resources is { Limits.MemoryBytes: > 0, Reservations: null or { MemoryBytes: 0 } } resources)
        {
            (resources.Reservations ??= new()).MemoryBytes = resources.Limits.MemoryBytes;
        }
    }

    private string? FindMisplacedSetting(bool isRun) =>
        isRun switch
        {
            true when (_lifetime ?? _idleTimeout) is not null =>
                "ExpireAfter and ExpireWhenIdle apply only to sandboxes. Use Timeout to limit a run",
            true when _readyPort is not null => "ReadyOnPort applies only to sandboxes. Use Sandboxes.GetOrCreateAsync to start a server",
            false when (_timeout ?? _keepResult) is not null =>
                "Timeout and KeepResult apply only to runs. Use ExpireAfter to limit a sandbox",
            false when _maxOutput is not null || !Inputs.StandardInput.IsEmpty =>
                "Input and MaxOutput apply only to runs. In a sandbox, set them in CommandOptions",
            false when CollectedPaths.Count > 0 => "Collect applies only to runs. Use DownloadAsync to read a sandbox's files",
            _ => null,
        };

    private SandboxBuilder AddFiles(Func<IEnumerable<TaskFile>> source) =>
        With(next => next.Inputs = Inputs with { Sources = [.. Inputs.Sources, source] });

    private SandboxBuilder Change(Action<ContainerBuilder> container, Action<ProcessBuilder> process) =>
        IsContainer ? Container(container) : Configure(task => task.Process(process));

    private SandboxBuilder With(Action<SandboxBuilder> change)
    {
        var next = (SandboxBuilder)MemberwiseClone();
        change(next);
        return next;
    }
}
