// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Net;
using System.Net.Sockets;
using Microsoft.Win32.SafeHandles;
using Swarm.Unix.Internal;

namespace Swarm.Hosting.Internal;

/// <summary>Creates the file of a control socket with its permissions.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class PrivateSocket
{
    /// <summary>
    /// Creates and binds the socket. Only its owner can open it. Nobody can connect before the permissions are set, because the socket does
    /// not listen yet.
    /// </summary>
    public static Socket Bind(EndPoint endPoint)
    {
        string path = ((UnixDomainSocketEndPoint)endPoint).ToString()!;
        var socket = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
        try
        {
            if (OperatingSystem.IsLinux())
            {
                // Linux creates the file with the permissions of the socket. Another user could replace the file before a later change.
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
