// SPDX-License-Identifier: Apache-2.0
using System.Net.Sockets;

namespace Swarm.Tests;

internal static class UnixSockets
{
    /// <summary>Checks whether a server accepts connections. Its socket file appears earlier, between bind and listen.</summary>
    public static bool IsListening(string path)
    {
        using var socket = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
        try
        {
            socket.Connect(new UnixDomainSocketEndPoint(path));
            return true;
        }
        catch (SocketException)
        {
            return false;
        }
    }
}
