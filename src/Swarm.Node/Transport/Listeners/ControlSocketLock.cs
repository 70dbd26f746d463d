// SPDX-License-Identifier: Apache-2.0
using System.Net.Sockets;
using Swarm.Core;
using Swarm.Hosting.Internal;
using Swarm.Rpc.Internal;
using Swarm.Unix;

namespace Swarm.Hosting;

/// <summary>
/// Locks a control socket path while a manager creates the socket, using an adjacent lock file that <see cref="Dispose"/> deletes.
/// </summary>
/// <remarks>
/// Without the lock, two managers starting concurrently could both find a stale socket, and one could delete the socket that the other just
/// created.
/// </remarks>
internal sealed class ControlSocketLock : IDisposable
{
    private const string Suffix = ".lock";

    private readonly FileStream _lock;
    private readonly string _path;

    private ControlSocketLock(FileStream held, string path)
    {
        _lock = held;
        _path = path;
    }

    /// <summary>Locks the path and deletes any stale socket.</summary>
    /// <param name="endPoint">The socket endpoint.</param>
    /// <param name="setting">The name of the setting that contains the path, for error messages.</param>
    /// <exception cref="SwarmException">
    /// FailedPrecondition: another process has locked the path or is listening on it, the existing file is not a socket, or access is
    /// denied.
    /// </exception>
    public static ControlSocketLock Acquire(UnixDomainSocketEndPoint endPoint, string setting)
    {
        string path = endPoint.ToString()!;
        ControlSocketLock? acquired = null;
        try
        {
            // Check the existing file before the lock file is created, so that nothing is created next to a file that is not a socket.
            ThrowIfNotSocket(path, setting);
            acquired = Lock(path, setting);
            ThrowIfNotSocket(path, setting);
            DeleteStaleSocket(endPoint, path, setting);
            return acquired;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            acquired?.Dispose();
            string reason;
            if (e is DirectoryNotFoundException)
            {
                reason = $"its directory does not exist. Create the directory or set a different {setting}.";
            }
            else if (e is UnauthorizedAccessException)
            {
                reason = $"permission denied. Set a different {setting}, or run as a user with the required permission.";
            }
            else
            {
                reason = e.Message.TrimEnd('.');
            }

            throw Rejected(path, $"cannot be created: {reason}", e);
        }
        catch
        {
            acquired?.Dispose();
            throw;
        }
    }

    /// <summary>Releases the lock and deletes the lock file.</summary>
    public void Dispose()
    {
        try
        {
            SafeFile.DeleteLocked(_lock, _path);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // A leftover file is harmless because it is no longer locked.
        }
    }

    private static ControlSocketLock Lock(string path, string setting)
    {
        string name = Path.GetFullPath(path + Suffix);
        while (true)
        {
            if (FileStatus.Get(name).Kind is not (FileKind.None or FileKind.Regular))
            {
                throw Rejected(
                    path,
                    $"cannot be created: its lock file {name} is not a regular file. Remove it or set a different {setting}."
                );
            }

            FileStream file;
            try
            {
                file = SafeFile.OpenLocked(name, FileMode.OpenOrCreate);
            }
            catch (IOException e) when (SafeFile.IsLockedByOther(e))
            {
                throw Rejected(path, $"is in use by another manager that is starting. Stop that manager or set a different {setting}.", e);
            }

            // The previous owner may have deleted the file between our opening and locking it, which would make the lock ineffective.
            if (FileStatus.Get(name).Inode == FileStatus.Get(file.SafeFileHandle).Inode)
            {
                return new ControlSocketLock(file, name);
            }

            file.Dispose();
        }
    }

    private static void ThrowIfNotSocket(string path, string setting)
    {
        string? found = FileStatus.Get(path).Kind switch
        {
            FileKind.None or FileKind.Socket => null,
            FileKind.Directory => "a directory",
            FileKind.Link => "a symbolic link",
            FileKind.Pipe => "a named pipe",
            FileKind.Device => "a device",
            _ => "a file",
        };
        if (found is not null)
        {
            throw Rejected(path, $"cannot be created: {found} already exists at this path. Remove it or set a different {setting}.");
        }
    }

    private static void DeleteStaleSocket(UnixDomainSocketEndPoint endPoint, string path, string setting)
    {
        if (FileStatus.Get(path).Kind == FileKind.None)
        {
            return;
        }

        // On Linux, a blocking connect would hang while the backlog is full. Windows never waits, but reports the result only to a blocking
        // call.
        using var probe = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified)
        {
            Blocking = OperatingSystem.IsWindows(),
        };
        try
        {
            probe.Connect(endPoint);
        }
        catch (SocketException e) when (e.SocketErrorCode == SocketError.ConnectionRefused)
        {
            File.Delete(path);
            return;
        }
        catch (SocketException e) when (e.SocketErrorCode is not SocketError.WouldBlock)
        {
            throw Rejected(path, $"cannot be replaced: {e.Message}", e);
        }
        catch (SocketException)
        {
            // The backlog is full, so a process is still listening.
        }

        throw Rejected(path, $"is in use by another manager. Stop that manager or set a different {setting}.");
    }

    private static SwarmException Rejected(string path, string problem, Exception? cause = null) =>
        new(SwarmErrorCode.FailedPrecondition, $"the control socket {path} {problem}", cause);
}
