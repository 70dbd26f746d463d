// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;

namespace Swarm.Unix.Internal;

/// <summary>On Linux, supplements a file lock by also locking the containing directory. This class is not thread-safe.</summary>
/// <remarks>
/// A file lock alone is not enough, because the file can be deleted and <c>DOTNET_SYSTEM_IO_DISABLEFILELOCKING</c> disables file locking.
/// </remarks>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class DirectoryLock : IDisposable
{
    private readonly IDisposable _file;
    private readonly SafeFileHandle? _directory;

    /// <summary>Locks a directory without waiting.</summary>
    /// <param name="path">The directory.</param>
    /// <param name="file">The locked file. This instance takes ownership and disposes it even if the lock cannot be acquired.</param>
    /// <exception cref="IOException">The directory is already locked. The error code is EAGAIN, the same as for a locked file.</exception>
    public DirectoryLock(string path, IDisposable file)
    {
        _file = file;
        if (!OperatingSystem.IsLinux())
        {
            return;
        }

        // Ignore errors other than EAGAIN, as .NET does, because some file systems do not support locking.
        _directory = LibC.TryOpen(path, Linux.O_RDONLY);
        if (
            !_directory.IsInvalid
            && LibC.flock(_directory, Linux.LOCK_EX | Linux.LOCK_NB) < 0
            && Marshal.GetLastPInvokeError() == Linux.EAGAIN
        )
        {
            Dispose();
            throw new IOException($"{path} is locked", Linux.EAGAIN);
        }
    }

    /// <summary>Releases both locks.</summary>
    public void Dispose()
    {
        // Unlock explicitly. Otherwise, a forked child's copy of the descriptor would hold the lock until the child calls exec.
        if (OperatingSystem.IsLinux() && _directory is { IsInvalid: false, IsClosed: false })
        {
            _ = LibC.flock(_directory, Linux.LOCK_UN);
        }

        _directory?.Dispose();
        _file.Dispose();
    }
}
