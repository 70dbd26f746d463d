// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Microsoft.Win32.SafeHandles;
using Swarm.Unix.Internal;

namespace Swarm.Rpc.Internal;

/// <summary>Replaces files atomically, so that a crash at any time leaves the old or the new content. The files have mode 0600.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class SafeFile
{
    /// <summary>The suffix of a file with new content that has not replaced the old file yet.</summary>
    public const string NewSuffix = ".new";

    /// <summary>Writes the new content to a second file and flushes it to disk.</summary>
    public static void WriteNew(string path, ReadOnlySpan<byte> content)
    {
        string newPath = path + NewSuffix;
        File.Delete(newPath);
        using FileStream stream = OpenLocked(newPath, FileMode.CreateNew);
        stream.Write(content);
        stream.Flush(flushToDisk: true);
    }

    /// <summary>Opens and locks a file. Only its owner can open a new file, so no other user can read or lock it.</summary>
    public static FileStream OpenLocked(string path, FileMode mode)
    {
        var options = new FileStreamOptions
        {
            Mode = mode,
            Access = FileAccess.ReadWrite,
            Share = FileShare.None,
        };
        if (!OperatingSystem.IsWindows())
        {
            options.UnixCreateMode = UnixFileMode.UserRead | UnixFileMode.UserWrite;
        }

        return new FileStream(path, options);
    }

    /// <summary>
    /// Checks whether <see cref="OpenLocked"/> failed because another process has the lock: EWOULDBLOCK of flock(2) on Linux and on macOS,
    /// ERROR_SHARING_VIOLATION on Windows.
    /// </summary>
    public static bool IsLockedByOther(IOException error) => error.HResult is 11 or 35 or unchecked((int)0x80070020);

    /// <summary>Replaces the file with its new content. Does nothing if there is no new content.</summary>
    public static void ReplaceWithNew(string path)
    {
        if (File.Exists(path + NewSuffix))
        {
            File.Move(path + NewSuffix, path, overwrite: true);
        }
    }

    /// <summary>Flushes renames in a directory to disk. .NET has no API for this.</summary>
    public static void SyncDirectory(string path)
    {
        if (!OperatingSystem.IsLinux())
        {
            return;
        }

        using SafeFileHandle directory = LibC.TryOpen(path, Linux.O_RDONLY | ArchitectureConstants.Current.O_DIRECTORY);
        if (directory.IsInvalid)
        {
            throw LibC.Failure($"cannot open directory {path}");
        }

        if (LibC.SyncDirectory(directory) != 0)
        {
            throw LibC.Failure($"cannot flush directory {path} to disk");
        }
    }
}
