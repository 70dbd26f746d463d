// SPDX-License-Identifier: Apache-2.0
using System.CommandLine;
using Swarm.Core;

namespace Swarm.Samples.Swarmctl;

/// <summary>
/// The <c>swarmctl cp</c> command. As with <c>docker cp</c>, if the destination is a directory, the source is copied into it.
/// </summary>
internal static class CopyCommand
{
    // A sandbox can make a sparse file of any size at no cost.
    private const long DefaultMaxBytes = 1L << 30;

    public static Command Build(Cli cli)
    {
        Argument<string> source = new("source") { Description = $"Local path or TARGET:PATH, where TARGET is {TaskTarget.Help}" };
        Argument<string> destination = new("destination") { Description = "Local path or TARGET:PATH" };
        Option<long?> maxSize = RunFlags.Size("--max-size", "Maximum total size of a download. Default: 1g");
        const string Description = "Copy files to or from a sandbox or task. Example: swarmctl cp data.csv alice:/work";
        return cli.CreateCommand("cp", Description, [source, destination, maxSize], async run =>
        {
            (string? sender, string from) = Split(run.Get(source));
            (string? receiver, string to) = Split(run.Get(destination));
            Cli.Require(
                (sender is null) != (receiver is null),
                "exactly one path must have the form TARGET:PATH. If a local path contains a colon, start it with ./"
            );
            TaskTarget target = await TaskTarget.FindAsync(run, sender ?? receiver!);
            using IDisposable? use = target.Sandbox?.KeepAlive();
            if (target.Sandbox is { CanSuspend: true } sandbox)
            {
                await sandbox.WaitUntilReadyAsync(run.Cancellation);
                target = target with { TaskId = sandbox.TaskId };
            }

            if (sender is null)
            {
                await UploadAsync(run, target.TaskId, from, to);
            }
            else
            {
                await DownloadAsync(run, target.TaskId, from, to, run.Get(maxSize) ?? DefaultMaxBytes);
            }
        });
    }

    private static (string? Target, string Path) Split(string text)
    {
        Cli.Require(text is not ("" or "-"), "specify a file or directory. Standard input and output are not supported");

        // A sandbox ID can contain colons, so prefer the one before an absolute path.
        int colon = text.IndexOf(":/", StringComparison.Ordinal);
        colon = colon < 0 ? text.IndexOf(':', StringComparison.Ordinal) : colon;
        if (colon <= 0 || text[0] == '.' || Path.IsPathRooted(text))
        {
            return (null, text);
        }

        return (text[..colon], TaskTarget.CheckPath(text[(colon + 1)..]));
    }

    // Returns null for a path such as "dir/.", which refers to the directory's contents.
    private static string? GetName(string path)
    {
        string name = Path.GetFileName(path.TrimEnd('/', Path.DirectorySeparatorChar));
        return name is "" or "." or ".." ? null : name;
    }

    private static async Task UploadAsync(Invocation run, string taskId, string from, string to)
    {
        Cli.Require(Path.Exists(from), $"'{from}' does not exist");
        if (GetName(from) is { } name && (to.EndsWith('/') || await IsDirectoryAsync(run, taskId, to)))
        {
            to = $"{to.TrimEnd('/')}/{name}";
        }

        await run.Client.Tasks.CopyToAsync(taskId, from, to, run.Cancellation);
    }

    private static async Task DownloadAsync(Invocation run, string taskId, string from, string to, long maxBytes)
    {
        if (Path.EndsInDirectorySeparator(to) || Directory.Exists(to))
        {
            to = Path.Join(to, GetName(from));
        }

        IReadOnlyDictionary<string, string> skipped = await run.Client.Tasks.CopyFromAsync(taskId, from, to, maxBytes, run.Cancellation);
        Cli.Require(!skipped.TryGetValue(from, out string? reason), $"cannot copy '{from}': {reason}");
        await TaskTarget.WarnAboutSkippedAsync(run, skipped);
    }

    private static async Task<bool> IsDirectoryAsync(Invocation run, string taskId, string path)
    {
        try
        {
            TaskFile root = await run.Client.Tasks.ReadFilesAsync(taskId, path, run.Cancellation).FirstAsync(run.Cancellation);
            Cli.Require(root.Kind != TaskFileKind.Other, $"'{path}' is a link or a special file. Specify the real path");
            return root.Kind == TaskFileKind.Directory;
        }
        catch (SwarmException e) when (e.Code == SwarmErrorCode.NotFound)
        {
            return false;
        }
    }
}
