// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Swarm.Unix.Internal;

namespace Swarm.Rpc.Internal;

/// <summary>Replaces files atomically, so that a crash at any time leaves the old or the new content. Only the owner can read them.</summary>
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
    public static FileStream OpenLocked(string path, FileMode mode) => PrivateFiles.Open(path, mode, FileAccess.ReadWrite, FileShare.None);

    /// <summary>Deletes and closes a file from <see cref="OpenLocked"/>. Never deletes a file that another process has locked since.</summary>
    public static void DeleteLocked(FileStream locked, string path)
    {
        using (locked)
        {
            // Windows cannot delete a locked file. This also protects the lock of another process.
            if (OperatingSystem.IsWindows())
            {
                locked.Dispose();
            }

            File.Delete(path);
        }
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
            PrivateFiles.Move(path + NewSuffix, path, overwrite: true);
        }
    }
}
