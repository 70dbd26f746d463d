// SPDX-License-Identifier: Apache-2.0
using Swarm.Core;

namespace Swarm.Runtime.Process;

/// <summary>Options for <see cref="ProcessExecutor"/>.</summary>
public sealed class ProcessExecutorOptions
{
    /// <summary>
    /// The absolute path of the executor's state, with one directory per task. Created if missing. Only one executor can use it at a time.
    /// <c>UseProcessExecutor</c> defaults it to <c>process</c> in the node's state directory; otherwise it is required.
    /// </summary>
    public string StateDirectory { get; set; } = "";

    /// <summary>
    /// The directory for secrets and configs of tasks. Default: null, which uses a memory file system at /run or /dev/shm. If there is
    /// none, the files are in the directory of the task.
    /// </summary>
    public string? SecretsDirectory { get; set; }

    /// <summary>
    /// The user that runs a task if its specification contains no user: a name or uid, optionally with <c>:group</c>. Default: empty. Then
    /// each service has its own user id without an account if this program runs as root. Otherwise, tasks run as the user of this program.
    /// <c>root</c> gives tasks all permissions on this machine. The user needs access to the state directory.
    /// </summary>
    public string DefaultUser { get; set; } = "";

    /// <summary>
    /// The directories in which commands are looked up, separated by colons. Tasks receive this value as PATH. Default: PATH of this
    /// process.
    /// </summary>
    public string SearchPath { get; set; } =
        Environment.GetEnvironmentVariable("PATH") is { Length: > 0 } path
            ? path
            : "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";

    /// <summary>
    /// The environment variables of this process that tasks also receive. Other variables are not passed on. Default: LANG, LC_ALL, TZ,
    /// TMPDIR and DOTNET_ROOT.
    /// </summary>
    public IList<string> PassedVariables { get; } = ["LANG", "LC_ALL", "TZ", "TMPDIR", "DOTNET_ROOT"];

    /// <summary>
    /// The maximum time for a process to end after a stop signal, if the specification contains no value. Default: 10 s. Must not be
    /// negative.
    /// </summary>
    public TimeSpan StopGracePeriod { get; set; } = SwarmDefaults.StopGracePeriod;

    /// <summary>
    /// The maximum time for killed processes to end. After this time, the executor reports an error. Default: 10 s. Range: 1 s to 10 min.
    /// </summary>
    public TimeSpan KillTimeout { get; set; } = TimeSpan.FromSeconds(10);

    /// <summary>The maximum number of commands that start at the same time. Other tasks wait. Default: 16. Range: 1 to 1,000.</summary>
    public int MaxConcurrentStarts { get; set; } = 16;

    /// <summary>The maximum number of stored output bytes for each task. Default: 10 MiB. Range: 64 KiB to 1 GiB.</summary>
    public long MaxLogBytes { get; set; } = 10 * 1024 * 1024;

    /// <summary>The maximum number of bytes in an output line. Longer lines are split. Default: 16 KiB. Range: 64 bytes to 1 MiB.</summary>
    public int MaxLogLineBytes { get; set; } = 16 * 1024;

    /// <summary>
    /// The interval at which the executor reads new output and port files of running tasks. Default: 100 ms. Range: 10 ms to 10 s.
    /// </summary>
    public TimeSpan PollInterval { get; set; } = TimeSpan.FromMilliseconds(100);

    /// <summary>The maximum number of ports that a task can report. Default: 64. Range: 1 to 1,000.</summary>
    public int MaxPorts { get; set; } = 64;

    /// <summary>
    /// A directory in a cgroup v2 hierarchy. Each task gets its own cgroup in it. Default: null, which uses <c>swarm</c> at the root of the
    /// hierarchy if it is writable. An empty value disables cgroups. Without cgroups, tasks cannot have limits. Then a child process can
    /// also survive its task if it leaves the session and clears its environment.
    /// </summary>
    public string? CgroupDirectory { get; set; }

    /// <summary>Validates the options.</summary>
    /// <exception cref="ArgumentException">An option is missing or out of range. The message contains its name.</exception>
    internal void Validate()
    {
        Check(StateDirectory.Length > 0, nameof(StateDirectory), "must be given");
        CheckPath(StateDirectory, nameof(StateDirectory));
        CheckPath(SecretsDirectory, nameof(SecretsDirectory));
        CheckPath(CgroupDirectory is "" ? null : CgroupDirectory, nameof(CgroupDirectory));
        Check(StopGracePeriod >= TimeSpan.Zero, nameof(StopGracePeriod), "must not be negative");
        Check(KillTimeout.TotalSeconds is >= 1 and <= 600, nameof(KillTimeout), "must be from 1 s to 10 min");
        Check(MaxConcurrentStarts is >= 1 and <= 1000, nameof(MaxConcurrentStarts), "must be from 1 to 1000");
        Check(MaxLogBytes is >= 64 * 1024 and <= 1024 * 1024 * 1024, nameof(MaxLogBytes), "must be from 65536 to 1073741824");
        Check(MaxLogLineBytes is >= 64 and <= 1024 * 1024, nameof(MaxLogLineBytes), "must be from 64 to 1048576");
        Check(PollInterval.TotalMilliseconds is >= 10 and <= 10_000, nameof(PollInterval), "must be from 10 ms to 10 s");
        Check(MaxPorts is >= 1 and <= 1000, nameof(MaxPorts), "must be from 1 to 1000");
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
