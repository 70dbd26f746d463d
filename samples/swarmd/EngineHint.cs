// SPDX-License-Identifier: Apache-2.0
using System.Net.Sockets;
using Swarm.Runtime.Docker;

namespace Swarmd;

/// <summary>
/// Creates a warning if no Docker Engine responds. A node also starts without its engine, because the engine can start later, for example
/// after a reboot. But without an engine, tasks never run, and a new user would not know why.
/// </summary>
internal static class EngineHint
{
    /// <summary>
    /// Returns the warning. Returns null if an engine responds, or if the engine is not on this machine and was not checked.
    /// </summary>
    internal static string? GetWarning(Uri? configured)
    {
        Uri? endpoint = configured ?? GetDefaultAddress();
        return endpoint is { Scheme: "unix" } && !IsReachable(endpoint.LocalPath)
            ? $"no Docker Engine responds at {endpoint}. Containers stay pending until it responds. To use another engine, add --engine-addr. "
                + "To run programs of this machine instead of containers, add --executor process."
            : null;
    }

    /// <summary>Gets the address of the engine if the command line contains none. Null if it is not valid: the executor reports this.</summary>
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
