// SPDX-License-Identifier: Apache-2.0
using System.Runtime.CompilerServices;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Unix;

namespace Swarm.Client;

/// <summary>Moves task files to and from the caller's disk. Names that come from a task are untrusted.</summary>
internal static class LocalFiles
{
    public const string LinkReason = "it is a link or a special file, or is unreadable or nested too deeply";

    public const UnixFileMode ExecutableMode = (UnixFileMode)0b111_101_101;

    public static void CheckTaskPath(string path, [CallerArgumentExpression(nameof(path))] string? name = null)
    {
        ArgumentException.ThrowIfNullOrEmpty(path, name);
        LoneSurrogates.Reject(path, "The path");
        if (path.Contains('\0', StringComparison.Ordinal) || path.Split('/').Contains(".."))
        {
            throw new ArgumentException($"The path '{UntrustedText.Sanitize(path)}' must not contain '..' or a null character.", name);
        }
    }

    public static bool IsBelowRoot(string relativePath) =>
        relativePath.Length == 0
        || (
            !relativePath.Contains('\0', StringComparison.Ordinal) && !relativePath.Split('/').Any(static part => part is "" or "." or "..")
        );

    public static string Join(string root, string relativePath) => relativePath.Length == 0 ? root : $"{root.TrimEnd('/')}/{relativePath}";

    public static IEnumerable<TaskFile> Read(string localPath, string path)
    {
        UnixFileMode mode = OperatingSystem.IsWindows() ? ExecutableMode : File.GetUnixFileMode(localPath);
        if (!Directory.Exists(localPath))
        {
            // Opening a pipe would block.
            Require(
                FileStatus.Get(localPath, followLink: true).Kind is FileKind.Regular or FileKind.None,
                localPath,
                "it is a pipe, socket or device"
            );
            using FileStream content = File.OpenRead(localPath);
            yield return new TaskFile(path)
            {
                Content = content,
                Length = content.Length,
                Mode = mode,
                ModifiedAt = File.GetLastWriteTimeUtc(localPath),
            };
            yield break;
        }

        yield return new TaskFile(path) { Kind = TaskFileKind.Directory, Mode = mode };
        FileSystemInfo[] children = new DirectoryInfo(localPath).GetFileSystemInfos();
        foreach (FileSystemInfo child in children.OrderBy(static c => c.Name, StringComparer.Ordinal))
        {
            // Decoding has replaced invalid UTF-8, so such a name or target no longer identifies its file.
            bool isDecoded = !$"{child.LinkTarget}{(child.Exists ? "" : child.Name)}".Contains('\uFFFD', StringComparison.Ordinal);
            Require(isDecoded, child.FullName, "its name or target isn't UTF-8");

            // Following a link in an untrusted checkout would hand the application's own files to the task.
            if (child.LinkTarget is not null)
            {
                string target = child.LinkTarget.Replace(Path.DirectorySeparatorChar, '/');
                yield return new TaskFile(Join(path, child.Name)) { Kind = TaskFileKind.Other, LinkTarget = target };
                continue;
            }

            foreach (TaskFile file in Read(child.FullName, Join(path, child.Name)))
            {
                yield return file;
            }
        }
    }

    public static string? FindSkipReason(TaskFile file) =>
        file.Kind switch
        {
            TaskFileKind.Other when file.Path.Contains('\uFFFD', StringComparison.Ordinal) =>
                "its path contains invalid UTF-8 or U+FFFD, so this entry may stand for several files",
            TaskFileKind.Other when file.IsUnreadable => "it is unreadable or nested too deeply",
            TaskFileKind.Other => LinkReason,
            _ => null,
        };

    private static void Require(bool condition, string localPath, string reason)
    {
        if (!condition)
        {
            throw new SwarmException(
                SwarmErrorCode.InvalidArgument,
                $"cannot copy '{localPath}' because {reason}. Remove it, or upload an archive"
            );
        }
    }
}
