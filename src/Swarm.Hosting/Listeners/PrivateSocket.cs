// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Net.Sockets;
using Microsoft.Win32.SafeHandles;

namespace Swarm.Rpc.Server;

/// <summary>Creates the file of a control socket with its permissions.</summary>
internal static class PrivateSocket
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
            const UnixFileMode ownerOnly = UnixFileMode.UserRead | UnixFileMode.UserWrite;
            if (OperatingSystem.IsLinux())
            {
                // Linux creates the file with the permissions of the socket. Another user could replace the file before a later change.
                using var handle = new SafeFileHandle(socket.Handle, ownsHandle: false);
                File.SetUnixFileMode(handle, ownerOnly);
            }

            socket.Bind(endPoint);
            if (!OperatingSystem.IsWindows() && !OperatingSystem.IsLinux())
            {
                File.SetUnixFileMode(path, ownerOnly);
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
