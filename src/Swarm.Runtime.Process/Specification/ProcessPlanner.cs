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
/// Validates the specification of a task and resolves its names on this node. Each error is one line for the author of the specification.
/// </summary>
internal static partial class ProcessPlanner
{
    /// <summary>The variable with the task id. A specification cannot set it.</summary>
    public const string TaskIdVariable = "SWARM_TASK_ID";

    /// <summary>
    /// The variable with the task's own directory. The executor uses it to find the processes of a task. A specification cannot set it.
    /// </summary>
    public const string TaskDirectoryVariable = "SWARM_TASK_DIR";

    // The value of MAX_ARG_STRLEN in Linux, including the final NUL character.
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
            throw new TaskControllerException("cannot read the specification of the process: it is not a swarm.ext.v1.ProcessSpec", e);
        }

        throw new TaskControllerException("the payload of a 'process' task must be a swarm.ext.v1.ProcessSpec");
    }

    /// <summary>
    /// Whether a task runs as the user of its service, because neither its specification nor the options select a user. If its working
    /// directory belongs to <c>nobody</c>, the task runs as <c>nobody</c>, so that it can use its files.
    /// </summary>
    public static bool NeedsServiceUser(ClusterTask task, ProcessExecutorOptions options) =>
        LibC.IsRoot
        && options.DefaultUser.Length == 0
        && ReadSpec(task) is { User.Length: 0, Dir: var directory }
        && !(Directory.Exists(directory) && FileStatus.Get(directory, followLink: true).User == UserAccount.FindNobody().Uid);

    /// <summary>Creates the plan.</summary>
    /// <param name="task">The task, with its templates expanded.</param>
    /// <param name="options">The executor's options.</param>
    /// <param name="own">The user of its service. Null if the task has no such user.</param>
    /// <param name="work">The task's own directory. Null until the task is prepared.</param>
    /// <exception cref="TaskControllerException">The task cannot run on this node. The message contains the reason.</exception>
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
        Require(limits.MemoryBytes >= 0 && limits.NanoCpus >= 0, "limits of memory and cpu must not be negative");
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
                $"environment variable {name} is reserved for the executor. Remove it from the specification."
            );
        }
    }

    /// <summary>Finds the user that runs a task.</summary>
    /// <param name="text">The user of the specification. Empty uses the default user of the options.</param>
    /// <returns>The user, or null for the user of this program.</returns>
    /// <exception cref="TaskControllerException">The user does not exist, or this program cannot start processes as this user.</exception>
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
            Require(
                user.Uid == LibC.geteuid() && user.Gid == LibC.getegid(),
                $"cannot run as user {user.Name}, because the agent of this node does not run as root"
            );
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
        Require(command.Length > 0, "the specification contains no command");
        if (command.IndexOf('/') > 0 && directory is null && work is not null)
        {
            // The path stays relative, because the user may not be able to enter the directories above its own.
            FileStatus file = FileStatus.Get(Path.Combine(work, command), followLink: true);
            Require(file.Kind != FileKind.None, $"command not found: {command}");
            Require(file.Kind == FileKind.Regular && (file.Mode & AnyExecute) != 0, $"command is not executable: {command}");
            return command.StartsWith('-') ? "./" + command : command;
        }

        if (command.Contains('/'))
        {
            Require(
                Path.IsPathFullyQualified(command) || directory is not null,
                $"command must be an absolute path, or a name to look up in PATH: {command}"
            );
            string path = Path.GetFullPath(command, directory ?? "/");
            Require(!Directory.Exists(path), $"command is a directory: {command}");
            Require(File.Exists(path), $"command not found: {command}");
            if ((File.GetUnixFileMode(path) & AnyExecute) != 0)
            {
                CheckAccess(path, user);
            }

            Require(IsExecutable(path, user), $"command is not executable: {command}");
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
        );
    }

    private static bool IsExecutable(string path, UserAccount? user)
    {
        const int execute = 1;
        return (File.GetUnixFileMode(path) & AnyExecute) != 0
            && (user is null ? LibC.access(path, execute) == 0 : FindInaccessiblePart(user, path) is null);
    }

    /// <summary>Whether the task's user can enter a directory. Null means the user of the agent.</summary>
    public static bool CanAccess(string directory, UserAccount? user) => user is null || FindInaccessiblePart(user, directory) is null;

    /// <summary>Checks that the task's user can access a directory.</summary>
    /// <exception cref="TaskControllerException">The user has no access. The message contains the closed directory.</exception>
    public static void CheckAccess(string directory, UserAccount? user)
    {
        if (user is not null && FindInaccessiblePart(user, directory) is { } closed)
        {
            throw new TaskControllerException(
                $"user {user.Name} cannot access {directory}: no permission for {closed}. Give this permission, or set another user: for the "
                    + "service with 'swarmctl service update SERVICE --user USER', or for all tasks of this node with 'swarmd --process-user USER' "
                    + $"(in C#: {nameof(ProcessExecutorOptions)}.{nameof(ProcessExecutorOptions.DefaultUser)})."
            );
        }
    }

    // Finds the first part of the path that the user cannot enter or execute.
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

/// <summary>The validated specification of a task, with all names resolved.</summary>
/// <param name="Program">The path of the program.</param>
/// <param name="Arguments">The arguments, without the program.</param>
/// <param name="Environment">The variables from the specification, in the form NAME=VALUE.</param>
/// <param name="WorkingDirectory">The absolute path. Null uses the task's own directory.</param>
/// <param name="User">The user that runs the process. Null uses the agent's user.</param>
/// <param name="StopSignal">The number of the signal that requests the process to stop.</param>
/// <param name="StopGrace">The maximum time for the process to end after the stop signal.</param>
/// <param name="MemoryLimit">The memory limit in bytes. 0 means no limit.</param>
/// <param name="NanoCpuLimit">The CPU limit in billionths of a core. 0 means no limit.</param>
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
