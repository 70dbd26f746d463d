// SPDX-License-Identifier: Apache-2.0
using System.Net.Sockets;
using System.Text.Json;

namespace Swarm.Runtime.Docker.Engine;

/// <summary>Turns low-level socket errors into messages that explain why the engine is unreachable and what to do.</summary>
internal static class ConnectionErrors
{
    private const string AddressHint =
        "To use another address, set DOCKER_HOST, DockerExecutorOptions.Endpoint or, for swarmd, --engine-addr";

    public static string Describe(EngineAddress address, Exception error)
    {
        if (FindMissingMount(address.Endpoint) is { } missing)
        {
            return missing;
        }

        string text = Describe(!address.IsTcp, error, out bool isClosed);

        // Some engines that require a client certificate close the connection without an error.
        return isClosed && address.Certificates is { } directory && !File.Exists(Path.Combine(directory, "cert.pem"))
            ? $"{text}. It may require a client certificate, but {directory} does not contain cert.pem and key.pem"
            : text;
    }

    /// <summary>Determines whether this process may not use the engine's socket, which waiting does not change.</summary>
    public static bool IsAccessDenied(Exception? error) =>
        error is SocketException { SocketErrorCode: SocketError.AccessDenied }
        || (error is not null && IsAccessDenied(error.InnerException));

    /// <summary>Explains that an application's container lacks the socket, which waiting does not change, or returns null.</summary>
    public static string? FindMissingMount(Uri endpoint)
    {
        // In other containers, such as a build machine, root may yet start an engine.
        bool isApplicationContainer =
            Environment.GetEnvironmentVariable("DOTNET_RUNNING_IN_CONTAINER") == "true"
            || (!Environment.IsPrivilegedProcess && File.Exists("/.dockerenv"));
        bool isDefault = endpoint.OriginalString == DockerExecutorOptions.DefaultEndpoint;
        string path = endpoint.LocalPath;
        return isApplicationContainer && isDefault && !File.Exists(path)
            ? $"the Docker socket is not mounted into this container. Add the volume {path}:{path}. {AddressHint}"
            : null;
    }

    private static string Describe(bool isLocal, Exception error, out bool isClosed)
    {
        isClosed = false;
        if (EngineTls.DescribeError(error) is { } tls)
        {
            return tls;
        }

        Exception innermost = error;
        for (Exception? cause = error; cause is not null; cause = cause.InnerException)
        {
            innermost = cause;
            if (
                cause is SocketException closed
                && closed.SocketErrorCode is SocketError.ConnectionReset or SocketError.ConnectionAborted or SocketError.Shutdown
            )
            {
                isClosed = true;
                return "it closed the connection";
            }

            if (cause is SocketException socket && Describe(isLocal, socket.SocketErrorCode) is { } text)
            {
                return text;
            }

            if (cause is HttpIOException { HttpRequestError: HttpRequestError.ResponseEnded })
            {
                isClosed = true;
                return "it closed the connection during its response";
            }

            if (cause is JsonException or HttpRequestException { HttpRequestError: HttpRequestError.InvalidResponse })
            {
                return $"the server at this address is not a Docker Engine, or it uses TLS. {AddressHint}";
            }
        }

        return innermost.Message;
    }

    private static string? Describe(bool isLocal, SocketError error) =>
        error switch
        {
            // .NET reports ENOENT as this error.
            SocketError.AddressNotAvailable when isLocal => $"the socket does not exist. Start the engine. {AddressHint}",
            SocketError.AccessDenied when isLocal && OperatingSystem.IsWindows() =>
                "permission denied on its named pipe. Add this user to the 'docker-users' group",
            SocketError.AccessDenied when isLocal =>
                "permission denied on its socket. Run this process as root or as a member of the socket's group, usually 'docker' "
                    + "(for a container, use group_add or --group-add)",
            SocketError.ConnectionRefused when isLocal =>
                $"the socket exists, but nothing is listening on it. Start the engine. {AddressHint}",
            SocketError.ConnectionRefused => $"nothing is listening on this port. Start the engine and check its port. {AddressHint}",
            SocketError.HostNotFound or SocketError.NoData or SocketError.TryAgain => $"its host name cannot be resolved. {AddressHint}",
            SocketError.TimedOut or SocketError.HostUnreachable or SocketError.NetworkUnreachable or SocketError.HostDown =>
                "its host is not responding",
            _ => null,
        };
}
