// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Swarm.Unix.Internal;

namespace Swarm.Rpc.Internal;

/// <summary>
/// Replaces files atomically, so that a crash leaves either the old or the new content. The files are readable only by their owner.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class SafeFile
{
    /// <summary>The suffix of the temporary file that holds uncommitted content.</summary>
    public const string NewSuffix = ".new";

    /// <summary>Writes content to a temporary file and flushes it to disk.</summary>
    public static void WriteNew(string path, ReadOnlySpan<byte> content)
    {
        string newPath = path + NewSuffix;
        File.Delete(newPath);
        using FileStream stream = OpenLocked(newPath, FileMode.CreateNew);
        stream.Write(content);
        stream.Flush(flushToDisk: true);
    }

    /// <summary>Opens and locks a file. New files get owner-only permissions, so other users cannot read or lock them.</summary>
    public static FileStream OpenLocked(string path, FileMode mode) => PrivateFiles.Open(path, mode, FileAccess.ReadWrite, FileShare.None);

    /// <summary>
    /// Deletes and closes a file opened by <see cref="OpenLocked"/>. Never deletes a file that another process has since locked.
    /// </summary>
    public static void DeleteLocked(FileStream locked, string path)
    {
        using (locked)
        {
            // Windows cannot delete a locked file, so unlock it first. The same rule protects another process that locks it in between.
            if (OperatingSystem.IsWindows())
            {
                locked.Dispose();
            }

            File.Delete(path);
        }
    }

    /// <summary>
    /// Checks whether <see cref="OpenLocked"/> failed because another process holds the lock (EWOULDBLOCK from flock(2) on Linux and macOS,
    /// or ERROR_SHARING_VIOLATION on Windows).
    /// </summary>
    public static bool IsLockedByOther(IOException error) => error.HResult is 11 or 35 or unchecked((int)0x80070020);

    /// <summary>Replaces a file with its temporary file, if one exists.</summary>
    public static void ReplaceWithNew(string path)
    {
        if (File.Exists(path + NewSuffix))
        {
            PrivateFiles.Move(path + NewSuffix, path, overwrite: true);
        }
    }
}
