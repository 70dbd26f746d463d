// SPDX-License-Identifier: Apache-2.0
using Swarm.Unix;

namespace Swarm.Runtime.Process;

/// <summary>The layout of a task's files in the executor's state directory.</summary>
internal sealed class TaskDirectory(string tasksDirectory, string taskId)
{
    // The agent owns the directory. Other users can only traverse it, to reach "work" and "run".
    public const UnixFileMode TraverseOnly =
        UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute | UnixFileMode.GroupExecute | UnixFileMode.OtherExecute;

    public const UnixFileMode Private = UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute;

    private const string WorkName = "work";
    private const string RunName = "run";
    private const string LogsName = "log";
    private const string StdoutName = "stdout.raw";
    private const string StderrName = "stderr.raw";
    private const string PipeSuffix = ".pipe";
    private const string CommandsName = "commands";

    public string Root { get; } = Path.Combine(tasksDirectory, taskId);

    public string Record => Path.Combine(Root, "task.json");

    /// <summary>See <see cref="SupervisorReport"/>.</summary>
    public string Report => Path.Combine(Root, "report");

    public string Logs => Path.Combine(Root, LogsName);

    public string RawStdout => Path.Combine(Logs, StdoutName);

    public string RawStderr => Path.Combine(Logs, StderrName);

    public string Input => Path.Combine(Logs, "stdin");

    /// <summary>See <see cref="CapturedProgram"/>.</summary>
    public string Events => Path.Combine(Logs, "events");

    /// <summary>Contains a directory for each command, with the same record, report and output files as a task.</summary>
    public string Commands => Path.Combine(Root, CommandsName);

    /// <summary>Gets the task's default working directory.</summary>
    public string Work => Path.Combine(Root, WorkName);

    /// <summary>The directory in which the task writes files for the executor.</summary>
    public string Run => Path.Combine(Root, RunName);

    public string Ports => Path.Combine(Run, "ports");

    /// <summary>Gets the directory for secrets and configs when no tmpfs is used.</summary>
    public string Dependencies => Path.Combine(Root, "dependencies");

    /// <summary>Gets the named pipe that feeds a captured output file.</summary>
    public static string PipeOf(string output) => output + PipeSuffix;

    /// <summary>Gets the working directory of the task that owns a raw output file. Returns null for other files.</summary>
    public static string? FindWorkDirectoryForOutput(string path)
    {
        // The kernel appends this suffix to the path of a deleted file.
        const string gone = " (deleted)";
        path = path.EndsWith(gone, StringComparison.Ordinal) ? path[..^gone.Length] : path;
        path = path.EndsWith(PipeSuffix, StringComparison.Ordinal) ? path[..^PipeSuffix.Length] : path;
        string? logs = Path.GetFileName(path) is StdoutName or StderrName ? Path.GetDirectoryName(path) : null;
        string? root = Path.GetFileName(logs) == LogsName ? Path.GetDirectoryName(logs) : null;
        string? parent = Path.GetDirectoryName(root);
        root = Path.GetFileName(parent) == CommandsName ? Path.GetDirectoryName(parent) : root;
        return root is null ? null : Path.Combine(root, WorkName);
    }

    public void Create(UserAccount? user)
    {
        using DirectoryHandle root = DirectoryHandle.OpenPrivate(Root, TraverseOnly);
        root.CreateDirectory(LogsName, Private).Dispose();
        foreach (string own in new[] { WorkName, RunName })
        {
            using DirectoryHandle directory = root.CreateDirectory(own, Private);
            directory.SetOwner(user?.Uid, user?.Gid);
        }
    }

    /// <summary>Deletes the directory and its content. Does nothing if it does not exist.</summary>
    public void Delete() => DirectoryHandle.DeleteTree(Root);

    public static void CreateTraverseOnly(string path) => Directory.CreateDirectory(path, TraverseOnly);
}
