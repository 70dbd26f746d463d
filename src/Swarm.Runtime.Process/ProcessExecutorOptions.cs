// SPDX-License-Identifier: Apache-2.0
using Swarm.Core;

namespace Swarm.Runtime.Process;

/// <summary>Options for <see cref="ProcessExecutor"/>.</summary>
public sealed class ProcessExecutorOptions
{
    /// <summary>
    /// Gets or sets the absolute path of the state directory, which holds one subdirectory per task and is created if missing. Only one
    /// executor can use it at a time. <c>UseProcessExecutor</c> defaults it to <c>process</c> in the node's state directory; otherwise it
    /// is required.
    /// </summary>
    public string StateDirectory { get; set; } = "";

    /// <summary>
    /// Gets or sets the directory for task secrets and configs. The default, null, uses a tmpfs at /run or /dev/shm, falling back to the
    /// task directory.
    /// </summary>
    public string? SecretsDirectory { get; set; }

    /// <summary>
    /// Gets or sets the user for tasks that do not specify one, as a name or UID with an optional <c>:group</c>. The user needs access to
    /// the state directory, and <c>root</c> gives tasks full control of the machine. When empty (the default), tasks run as the current
    /// user or, if that is root, under a per-service UID that has no account.
    /// </summary>
    public string DefaultUser { get; set; } = "";

    /// <summary>
    /// Gets or sets the colon-separated directories to search for commands. Tasks receive this value as PATH. The default is the current
    /// PATH.
    /// </summary>
    public string SearchPath { get; set; } =
        Environment.GetEnvironmentVariable("PATH") is { Length: > 0 } path
            ? path
            : "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";

    /// <summary>
    /// Gets the names of the only environment variables that tasks inherit from this process. The defaults are LANG, LC_ALL, TZ, TMPDIR and
    /// DOTNET_ROOT.
    /// </summary>
    public IList<string> InheritedVariables { get; } = ["LANG", "LC_ALL", "TZ", "TMPDIR", "DOTNET_ROOT"];

    /// <summary>
    /// Gets or sets how long a process has to exit after the stop signal, unless its specification overrides it. Must not be negative. The
    /// default is 10 seconds.
    /// </summary>
    public TimeSpan StopGracePeriod { get; set; } = SwarmDefaults.StopGracePeriod;

    /// <summary>
    /// Gets or sets how long to wait for killed processes to exit before reporting an error, from 1 second to 10 minutes. The default is 10
    /// seconds.
    /// </summary>
    public TimeSpan KillTimeout { get; set; } = TimeSpan.FromSeconds(10);

    /// <summary>
    /// Gets or sets how many commands can be starting concurrently, from 1 to 1,000. Additional starts are queued. The default is 16.
    /// </summary>
    public int MaxConcurrentStarts { get; set; } = 16;

    /// <summary>Gets or sets the maximum bytes of output retained per task, from 64 KiB to 1 GiB. The default is 10 MiB.</summary>
    public long MaxLogBytes { get; set; } = 10 * 1024 * 1024;

    /// <summary>
    /// Gets or sets the maximum output line length, from 64 bytes to 1 MiB. Longer lines are split. The default is 16 KiB.
    /// </summary>
    public int MaxLogLineBytes { get; set; } = 16 * 1024;

    /// <summary>
    /// Gets or sets how often running tasks are polled for new output and port file changes, from 10 ms to 10 seconds. The default is 100
    /// ms.
    /// </summary>
    public TimeSpan PollInterval { get; set; } = TimeSpan.FromMilliseconds(100);

    /// <summary>Gets or sets the maximum number of ports a task can report, from 1 to 1,000. The default is 64.</summary>
    public int MaxPorts { get; set; } = 64;

    /// <summary>
    /// Gets or sets the cgroup v2 directory under which each task's cgroup is created. The default, null, uses <c>swarm</c> at the root of
    /// the hierarchy if it is writable. An empty string disables cgroups. Without cgroups, resource limits are unavailable, and a child
    /// process can outlive its task by leaving the session and clearing its environment.
    /// </summary>
    public string? CgroupDirectory { get; set; }

    /// <summary>Validates the options.</summary>
    /// <exception cref="ArgumentException">An option is missing or out of range.</exception>
    internal void Validate()
    {
        Check(StateDirectory.Length > 0, nameof(StateDirectory), "must be set");
        CheckPath(StateDirectory, nameof(StateDirectory));
        CheckPath(SecretsDirectory, nameof(SecretsDirectory));
        CheckPath(CgroupDirectory is "" ? null : CgroupDirectory, nameof(CgroupDirectory));
        Check(StopGracePeriod >= TimeSpan.Zero, nameof(StopGracePeriod), "must not be negative");
        Check(KillTimeout.TotalSeconds is >= 1 and <= 600, nameof(KillTimeout), "must be between 1 s and 10 min");
        Check(MaxConcurrentStarts is >= 1 and <= 1000, nameof(MaxConcurrentStarts), "must be between 1 and 1000");
        Check(MaxLogBytes is >= 64 * 1024 and <= 1024 * 1024 * 1024, nameof(MaxLogBytes), "must be between 65536 and 1073741824");
        Check(MaxLogLineBytes is >= 64 and <= 1024 * 1024, nameof(MaxLogLineBytes), "must be between 64 and 1048576");
        Check(PollInterval.TotalMilliseconds is >= 10 and <= 10_000, nameof(PollInterval), "must be between 10 ms and 10 s");
        Check(MaxPorts is >= 1 and <= 1000, nameof(MaxPorts), "must be between 1 and 1000");
    }

    private static void CheckPath(string? path, string name) =>
        Check(path is null || Path.IsPathFullyQualified(path), name, "must be an absolute path");

    private static void Check(bool fine, string name, string rule)
    {
        if (!fine)
        {
            throw new ArgumentException($"{nameof(ProcessExecutorOptions)}.{name} {rule}.");
        }
    }
}
