// SPDX-License-Identifier: Apache-2.0
using System.Net.Sockets;
using Microsoft.AspNetCore.Connections;
using Microsoft.Extensions.DependencyInjection;
using Swarm.Core;
using Swarm.Hosting.Internal;
using Swarm.Unix.Internal;

namespace Swarm.EngineApi.Http;

/// <summary>
/// Creates Unix sockets restricted to their owner and an optional group, since any client can run arbitrary code as root.
/// </summary>
internal static class RestrictedUnixSocket
{
    private const string Setting = "API address (swarmd: --docker-api)";
    private const UnixFileMode OwnerAndGroup =
        UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.GroupRead | UnixFileMode.GroupWrite;

    /// <summary>Creates a listening socket, replacing any stale socket left by an exited process.</summary>
    /// <param name="endPoint">The path. Its directory is created if it does not exist.</param>
    /// <param name="group">The group allowed to connect, or an empty string for owner-only access.</param>
    /// <exception cref="SwarmException">The socket could not be created.</exception>
    public static Socket Bind(UnixDomainSocketEndPoint endPoint, string group)
    {
        string path = endPoint.ToString()!;
        CreateDirectory(path);
        using IDisposable pathLock = PrivateSocket.LockPath(endPoint, Setting);
        Socket socket = PrivateSocket.Bind(endPoint);
        try
        {
            if (group.Length > 0)
            {
                SetGroup(path, group);
            }

            // Listen before releasing the lock, or another process could replace the socket as stale.
            socket.Listen();
            if (OperatingSystem.IsLinux())
            {
                SocketCopies.Renew(path);
            }

            return socket;
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }

    private static void CreateDirectory(string path)
    {
        try
        {
            Directory.CreateDirectory(Path.GetDirectoryName(Path.GetFullPath(path))!);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // The next step reports the problem.
        }
    }

    private static void SetGroup(string path, string group)
    {
        if (!OperatingSystem.IsLinux())
        {
            throw new SwarmException(
                SwarmErrorCode.InvalidArgument,
                "setting the socket group is only supported on Linux. Remove --docker-api-group (in C#: "
                    + "DockerEngineApiOptions.SocketGroup)."
            );
        }

        if (UserGroup.Find(group) is not { } id)
        {
            throw new SwarmException(
                SwarmErrorCode.InvalidArgument,
                $"group '{group}' does not exist on this machine. Create it, or set a different --docker-api-group "
                    + "(in C#: DockerEngineApiOptions.SocketGroup)."
            );
        }

        try
        {
            UserGroup.SetGroup(path, id);
            File.SetUnixFileMode(path, OwnerAndGroup);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new SwarmException(
                SwarmErrorCode.FailedPrecondition,
                $"{e.Message.TrimEnd('.')}. Run as root, or specify a group that this user belongs to.",
                e
            );
        }
    }
}
