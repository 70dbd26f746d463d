// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Net;
using System.Net.Sockets;
using Microsoft.Win32.SafeHandles;
using Swarm.Unix.Internal;

namespace Swarm.Hosting.Internal;

/// <summary>Creates control sockets with owner-only permissions.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class PrivateSocket
{
    /// <inheritdoc cref="ControlSocketLock.Acquire"/>
    public static IDisposable LockPath(UnixDomainSocketEndPoint endPoint, string setting) => ControlSocketLock.Acquire(endPoint, setting);

    /// <summary>
    /// Creates and binds a socket that only its owner can open. The socket is not listening yet, so no one can connect before the
    /// permissions are set.
    /// </summary>
    public static Socket Bind(EndPoint endPoint)
    {
        string path = ((UnixDomainSocketEndPoint)endPoint).ToString()!;
        var socket = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
        try
        {
            if (OperatingSystem.IsLinux())
            {
                // On Linux, the file inherits the socket's mode. Setting it after binding would give another user a chance to swap the
                // file.
                using var handle = new SafeFileHandle(socket.Handle, ownsHandle: false);
                File.SetUnixFileMode(handle, UnixFileMode.UserRead | UnixFileMode.UserWrite);
            }

            socket.Bind(endPoint);
            if (!OperatingSystem.IsLinux())
            {
                PrivateFiles.Restrict(path);
            }

            return socket;
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }
}
