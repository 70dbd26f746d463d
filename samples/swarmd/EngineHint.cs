// SPDX-License-Identifier: Apache-2.0
using System.Net.Sockets;
using Swarm.Runtime.Docker;

namespace Swarmd;

/// <summary>
/// Warns when Docker Engine is unreachable. The node starts anyway, because the engine may come up later, such as after a reboot, but users
/// need to know why their tasks aren't running.
/// </summary>
internal static class EngineHint
{
    /// <summary>Returns the warning, or null if the engine is reachable. Only Unix socket addresses are checked.</summary>
    internal static string? GetWarning(Uri? configured)
    {
        Uri? endpoint = configured ?? GetDefaultAddress();
        return endpoint is { Scheme: "unix" } && !IsReachable(endpoint.LocalPath)
            ? $"no Docker Engine is responding at {endpoint}. Containers will stay pending until it does. To use another engine, add "
                + "--engine-addr. To run local processes instead of containers, add --executor process."
            : null;
    }

    /// <summary>Gets the default engine address, or null if it is invalid, in which case the executor reports the error.</summary>
    internal static Uri? GetDefaultAddress()
    {
        try
        {
            return new DockerExecutorOptions().ResolveEndpoint();
        }
        catch (ArgumentException)
        {
            return null;
        }
    }

    private static bool IsReachable(string path)
    {
        using var socket = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
        try
        {
            socket.Connect(new UnixDomainSocketEndPoint(path));
            return true;
        }
        catch (Exception e) when (e is SocketException or ArgumentOutOfRangeException)
        {
            // ArgumentOutOfRangeException: the path is too long for a socket.
            return false;
        }
    }
}
