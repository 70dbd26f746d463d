// SPDX-License-Identifier: Apache-2.0
using System.Text;
using System.Text.RegularExpressions;
using Google.Protobuf;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core.Internal;
using Swarm.Unix;
using Swarm.Unix.Internal;

namespace Swarm.Runtime.Process;

/// <summary>
/// Validates a task specification and resolves its command, user and directory on this node. Errors are one-line messages addressed to the
/// specification's author.
/// </summary>
internal static partial class ProcessPlanner
{
    /// <summary>The environment variable that holds the task ID. A specification cannot set it.</summary>
    public const string TaskIdVariable = "SWARM_TASK_ID";

    /// <summary>
    /// The environment variable that holds the task's work directory. The executor uses it to identify the task's processes, so a
    /// specification cannot set it.
    /// </summary>
    public const string TaskDirectoryVariable = "SWARM_TASK_DIR";

    // Linux's MAX_ARG_STRLEN, which includes the terminating NUL.
    private const int MaxTextBytes = 128 * 1024;

    private const UnixFileMode AnyExecute = UnixFileMode.UserExecute | UnixFileMode.GroupExecute | UnixFileMode.OtherExecute;

    /// <summary>Reads the payload of a task.</summary>
    /// <exception cref="TaskControllerException">The payload is not a <see cref="ProcessSpec"/>.</exception>
    public static ProcessSpec ReadSpec(ClusterTask task)
    {
        try
        {
            if (task.Spec?.Generic?.Payload?.TryUnpack(out ProcessSpec spec) == true)
            {
                return spec;
            }
        }
        catch (InvalidProtocolBufferException e)
        {
            throw new TaskControllerException("cannot read the process spec: it is not a swarm.ext.v1.ProcessSpec", e);
        }

        throw new TaskControllerException("the payload of a 'process' task must be a swarm.ext.v1.ProcessSpec");
    }

    /// <summary>
    /// Determines whether a task should run as a per-service user because neither its specification nor the options name one. A task whose
    /// working directory is owned by <c>nobody</c> runs as <c>nobody</c> instead, so that it can access those files.
    /// </summary>
    public static bool NeedsServiceUser(ClusterTask task, ProcessExecutorOptions options) =>
        LibC.IsRoot
        && options.DefaultUser.Length == 0
        && ReadSpec(task) is { } spec
        && spec.User.Length == 0
        && !(Directory.Exists(spec.Dir) && FileStatus.Get(spec.Dir, followLink: true).User == UserAccount.FindNobody().Uid);

    /// <summary>Validates a task and builds its launch plan.</summary>
    /// <param name="task">The task, with its templates expanded.</param>
    /// <param name="options">The executor's options.</param>
    /// <param name="own">The per-service user, or null if the task has none.</param>
    /// <param name="work">The task's work directory, or null until the task is prepared.</param>
    /// <exception cref="TaskControllerException">The task cannot run on this node.</exception>
    public static ProcessPlan Plan(ClusterTask task, ProcessExecutorOptions options, UserAccount? own, string? work = null)
    {
        ProcessSpec spec = ReadSpec(task);
        foreach (string text in spec.Args.Concat(spec.Env).Append(spec.Command).Append(spec.Dir))
        {
            Require(!text.Contains('\0'), "command, arguments, environment and directory cannot contain a NUL character");
            Require(
                Encoding.UTF8.GetByteCount(text) < MaxTextBytes,
                $"an argument or variable is too long: the maximum is {MaxTextBytes - 1} bytes"
            );
        }

        int signal = StopSignal.Parse(spec.StopSignal);
        TimeSpan grace = spec.StopGracePeriod is { } given ? given.ToTimeSpan() : options.StopGracePeriod;
        Require(grace >= TimeSpan.Zero, "the stop grace period must not be negative");
        CheckEnvironment(spec);
        UserAccount? user = own is not null && spec.User.Length == 0 ? own : ResolveUser(spec.User, options);
        string? directory = ResolveDirectory(spec.Dir);
        CheckAccess(directory ?? "/", user);

        // The program may be an input file, which arrives between prepare and start.
        bool isDeferred = work is null && spec.Command.Contains('/') && (TaskSettings.IsHeld(task) || TaskSettings.IsStandalone(task));
        string program = isDeferred ? spec.Command : ResolveProgram(spec.Command, directory, work, options, user);
        Resources limits = task.Spec.Resources?.Limits ?? new Resources();
        Require(limits.MemoryBytes >= 0 && limits.NanoCpus >= 0, "memory and CPU limits must not be negative");
        return new ProcessPlan(program, [.. spec.Args], [.. spec.Env], directory, user, signal, grace, limits.MemoryBytes, limits.NanoCpus);
    }

    private static void CheckEnvironment(ProcessSpec spec)
    {
        foreach (string entry in spec.Env)
        {
            int equals = entry.IndexOf('=');
            Require(equals > 0, $"environment variable '{entry}' is not of the form NAME=VALUE");
            string name = entry[..equals];
            Require(VariableName().IsMatch(name), $"environment variable name '{name}' is invalid: use letters, digits and underscores");
            Require(
                name is not (TaskIdVariable or TaskDirectoryVariable),
                $"environment variable {name} is reserved for the executor. Remove it from the spec."
            );
        }
    }

    /// <summary>Resolves the user that a task runs as.</summary>
    /// <param name="text">The user named in the specification, or an empty string for the configured default.</param>
    /// <returns>The user, or null to run as the current user.</returns>
    /// <exception cref="TaskControllerException">The user does not exist, or the agent lacks permission to switch to it.</exception>
    public static UserAccount? ResolveUser(string text, ProcessExecutorOptions options)
    {
        text = text.Length > 0 ? text : options.DefaultUser;
        if (text.Length == 0)
        {
            return LibC.IsRoot ? UserAccount.FindNobody() : null;
        }

        UserAccount user = UserAccount.Find(text);
        if (!LibC.IsRoot)
        {
            if (user.Uid != LibC.geteuid() || user.Gid != LibC.getegid())
            {
                throw new TaskControllerException($"cannot run as user {user.Name} because this node's agent is not running as root")
                {
                    Reason = StatusReason.Unsupported,
                };
            }

            return null;
        }

        return user;
    }

    private static string? ResolveDirectory(string directory)
    {
        if (directory.Length == 0)
        {
            return null;
        }

        Require(Path.IsPathFullyQualified(directory), $"working directory must be an absolute path: {directory}");
        Require(!File.Exists(directory), $"working directory is not a directory: {directory}");
        Require(Directory.Exists(directory), $"working directory does not exist: {directory}");
        return directory;
    }

    private static string ResolveProgram(string command, string? directory, string? work, ProcessExecutorOptions options, UserAccount? user)
    {
        Require(command.Length > 0, "the spec does not specify a command");
        if (command.IndexOf('/') > 0 && directory is null && work is not null)
        {
            // Keep the path relative, because the user may not be able to traverse the parent directories.
            FileStatus file = FileStatus.Get(Path.Combine(work, command), followLink: true);
            RequireProgram(file.Kind != FileKind.None, $"command not found: {command}");
            RequireProgram(file.Kind == FileKind.Regular && (file.Mode & AnyExecute) != 0, $"command is not executable: {command}");
            return command.StartsWith('-') ? "./" + command : command;
        }

        if (command.Contains('/'))
        {
            RequireProgram(
                Path.IsPathFullyQualified(command) || directory is not null,
                $"command must be an absolute path, or a name to look up in PATH: {command}"
            );
            string path = Path.GetFullPath(command, directory ?? "/");
            RequireProgram(!Directory.Exists(path), $"command is a directory: {command}");
            RequireProgram(File.Exists(path), $"command not found: {command}");
            if ((File.GetUnixFileMode(path) & AnyExecute) != 0)
            {
                CheckAccess(path, user);
            }

            RequireProgram(IsExecutable(path, user), $"command is not executable: {command}");
            return path;
        }

        string? blocked = null;
        foreach (string folder in options.SearchPath.Split(':').Where(Path.IsPathFullyQualified))
        {
            string path = Path.Combine(folder, command);
            if (!File.Exists(path))
            {
                continue;
            }

            if (IsExecutable(path, user))
            {
                return path;
            }

            blocked ??= path;
        }

        if (blocked is not null && (File.GetUnixFileMode(blocked) & AnyExecute) != 0)
        {
            CheckAccess(blocked, user);
        }

        throw new TaskControllerException(
            blocked is null ? $"command not found: {command} (PATH is {options.SearchPath})" : $"command is not executable: {blocked}"
        )
        {
            Reason = StatusReason.CommandNotFound,
        };
    }

    private static bool IsExecutable(string path, UserAccount? user)
    {
        const int execute = 1;
        return (File.GetUnixFileMode(path) & AnyExecute) != 0
            && (user is null ? LibC.access(path, execute) == 0 : FindInaccessiblePart(user, path) is null);
    }

    /// <summary>Determines whether a user can enter a directory. A null user means the agent's user.</summary>
    public static bool CanAccess(string directory, UserAccount? user) => user is null || FindInaccessiblePart(user, directory) is null;

    /// <summary>Checks that the task's user can access a directory.</summary>
    /// <exception cref="TaskControllerException">Access is denied. The message names the inaccessible directory.</exception>
    public static void CheckAccess(string directory, UserAccount? user)
    {
        if (user is not null && FindInaccessiblePart(user, directory) is { } closed)
        {
            throw new TaskControllerException(
                $"user {user.Name} cannot access {directory}: permission denied on {closed}. Grant access, or set a different user: "
                    + "for the service with 'swarmctl service update SERVICE --user USER' (in C#: ProcessBuilder.User), "
                    + "or for all tasks of this node with 'swarmd --process-user USER' "
                    + $"(in C#: {nameof(ProcessExecutorOptions)}.{nameof(ProcessExecutorOptions.DefaultUser)})."
            );
        }
    }

    // Walks up the path and returns the first component on which the user lacks execute permission.
    private static string? FindInaccessiblePart(UserAccount user, string path)
    {
        for (string? part = user.Uid == 0 ? null : path; part is not null; part = Path.GetDirectoryName(part))
        {
            if (!user.IsAllowed(FileStatus.Get(part, followLink: true), UnixFileMode.OtherExecute))
            {
                return part;
            }
        }

        return null;
    }

    private static void RequireProgram(bool isUsable, string error)
    {
        if (!isUsable)
        {
            throw new TaskControllerException(error) { Reason = StatusReason.CommandNotFound };
        }
    }

    private static void Require(bool fine, string reason)
    {
        if (!fine)
        {
            throw new TaskControllerException(reason);
        }
    }

    [GeneratedRegex(@"^[A-Za-z_][A-Za-z0-9_]*\z", RegexOptions.CultureInvariant)]
    private static partial Regex VariableName();
}

/// <summary>A validated task specification with its command, user and directory resolved.</summary>
/// <param name="Program">The path to the executable.</param>
/// <param name="Arguments">The arguments, excluding the program name.</param>
/// <param name="Environment">The variables from the specification, in the form NAME=VALUE.</param>
/// <param name="WorkingDirectory">The absolute path, or null to use the task's work directory.</param>
/// <param name="User">The user to run as, or null for the agent's user.</param>
/// <param name="StopSignal">The signal number used to request a graceful stop.</param>
/// <param name="StopGrace">How long the process has to exit after the stop signal.</param>
/// <param name="MemoryLimit">The memory limit in bytes, or 0 for no limit.</param>
/// <param name="NanoCpuLimit">The CPU limit in billionths of a core, or 0 for no limit.</param>
internal sealed record ProcessPlan(
    string Program,
    IReadOnlyList<string> Arguments,
    IReadOnlyList<string> Environment,
    string? WorkingDirectory,
    UserAccount? User,
    int StopSignal,
    TimeSpan StopGrace,
    long MemoryLimit,
    long NanoCpuLimit
);
