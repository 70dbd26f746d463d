// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;

namespace Swarm.Unix.Internal;

/// <summary>Adds the lock of its directory to the lock of a file, on Linux. Not thread-safe.</summary>
/// <remarks>
/// The lock of the file is not enough. Somebody can delete the file, and <c>DOTNET_SYSTEM_IO_DISABLEFILELOCKING</c> switches the lock off.
/// </remarks>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class DirectoryLock : IDisposable
{
    private readonly IDisposable _file;
    private readonly SafeFileHandle? _directory;

    /// <summary>Locks a directory without waiting.</summary>
    /// <param name="path">The directory.</param>
    /// <param name="file">The locked file. This object closes it, also if the constructor fails.</param>
    /// <exception cref="IOException">Somebody else has the lock. The error has the number EAGAIN, as for a locked file.</exception>
    public DirectoryLock(string path, IDisposable file)
    {
        _file = file;
        if (!OperatingSystem.IsLinux())
        {
            return;
        }

        // As in .NET, other errors are ignored: some file systems have no locks.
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
        // A child process has a copy of the handle until it runs its program. Without this call, the lock would last until then.
        if (OperatingSystem.IsLinux() && _directory is { IsInvalid: false, IsClosed: false })
        {
            _ = LibC.flock(_directory, Linux.LOCK_UN);
        }

        _directory?.Dispose();
        _file.Dispose();
    }
}
