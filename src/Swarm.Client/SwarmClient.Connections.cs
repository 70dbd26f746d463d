// SPDX-License-Identifier: Apache-2.0
using Swarm.Client.Internal;
using Swarm.Core;
using Swarm.Rpc;

namespace Swarm.Client;

/// <content>Connects to a cluster from any machine.</content>
public partial class SwarmClient
{
    // With several managers, do not wait long for a manager that does not respond.
    private static readonly TimeSpan ShortConnectTimeout = TimeSpan.FromSeconds(3);

    /// <summary>
    /// Creates a client from a file of <c>swarmctl client create</c>. It works on any machine that can reach a manager. If a manager does
    /// not respond, the client uses another one. The first call opens the connection.
    /// </summary>
    /// <param name="path">The path of the file.</param>
    /// <param name="time">The clock. Default: the system clock.</param>
    /// <param name="callTimeout">The timeout for one response. Default: <see cref="DefaultCallTimeout"/>.</param>
    /// <exception cref="SwarmException">
    /// NotFound: the file cannot be read. InvalidArgument: it is not a valid client file. Unauthenticated: it has expired. If the client
    /// was revoked, its calls fail with PermissionDenied.
    /// </exception>
    public static SwarmClient FromFile(string path, TimeProvider? time = null, TimeSpan? callTimeout = null)
    {
        ClientFile file = ClientFile.Load(path);
        ThrowIfExpired(file.Credentials, time ?? TimeProvider.System, $"the client file {path}");
        return Connect(file, time, callTimeout);
    }

    /// <summary>
    /// Creates a client from the content of a client file. If a manager does not respond, the client uses another one. The first call opens
    /// the connection.
    /// </summary>
    /// <param name="file">The content, for example from <see cref="ClientFile.Parse"/>.</param>
    /// <param name="time">The clock. Default: the system clock.</param>
    /// <param name="callTimeout">The timeout for one response. Default: <see cref="DefaultCallTimeout"/>.</param>
    public static SwarmClient Connect(ClientFile file, TimeProvider? time = null, TimeSpan? callTimeout = null)
    {
        ArgumentNullException.ThrowIfNull(file);
        return Connect(file.Managers, file, time, callTimeout);
    }

    /// <summary>Creates a client for one manager. The first call opens the connection.</summary>
    /// <param name="manager">The address of the manager: https://HOST:PORT.</param>
    /// <param name="file">The certificates and the key of the client. The addresses in the file are not used.</param>
    /// <param name="time">The clock. Default: the system clock.</param>
    /// <param name="callTimeout">The timeout for one response. Default: <see cref="DefaultCallTimeout"/>.</param>
    /// <exception cref="SwarmException">InvalidArgument: the address has another form.</exception>
    public static SwarmClient Connect(Uri manager, ClientFile file, TimeProvider? time = null, TimeSpan? callTimeout = null)
    {
        ArgumentNullException.ThrowIfNull(manager);
        return manager.IsAbsoluteUri && manager.Scheme == Uri.UriSchemeHttps && manager.PathAndQuery == "/"
            ? Connect([$"{manager.Host}:{manager.Port}"], file, time, callTimeout)
            : throw new SwarmException(
                SwarmErrorCode.InvalidArgument,
                $"'{manager}' is not the address of a manager. Use https://HOST:PORT, for example https://192.168.0.10:4242."
            );
    }

    /// <summary>
    /// Creates a client for several managers of one cluster. If a manager does not respond, the client uses another one. The first call
    /// opens the connection.
    /// </summary>
    /// <param name="managers">The addresses of the managers, as HOST:PORT. At least one.</param>
    /// <param name="file">The certificates and the key of the client. The addresses in the file are not used.</param>
    /// <param name="time">The clock. Default: the system clock.</param>
    /// <param name="callTimeout">The timeout for one response. Default: <see cref="DefaultCallTimeout"/>.</param>
    /// <exception cref="SwarmException">InvalidArgument: there is no address, or an address is not valid.</exception>
    public static SwarmClient Connect(
        IEnumerable<string> managers,
        ClientFile file,
        TimeProvider? time = null,
        TimeSpan? callTimeout = null
    )
    {
        ArgumentNullException.ThrowIfNull(managers);
        ArgumentNullException.ThrowIfNull(file);
        ClientCredentials credentials = file.Credentials;
        IReadOnlyList<string> addresses = ManagerAddresses.Check(managers);
        TimeProvider clock = time ?? TimeProvider.System;
        var options = new RpcClientOptions { Time = clock };
        options.ConnectTimeout = addresses.Count > 1 ? ShortConnectTimeout : options.ConnectTimeout;
        var connection = new ClusterConnection(new GrpcConnector(RpcTrust.Client(credentials), options), GetManagers);
        return new SwarmClient(connection, clock, callTimeout ?? DefaultCallTimeout);

        // Managers close the connection of an expired client without a reason. So check the certificate before each call.
        IReadOnlyList<string> GetManagers()
        {
            ThrowIfExpired(credentials, clock, "this client");
            return addresses;
        }
    }

    private static void ThrowIfExpired(ClientCredentials credentials, TimeProvider time, string subject)
    {
        if (credentials.NotAfter <= time.GetUtcNow())
        {
            throw new SwarmException(
                SwarmErrorCode.Unauthenticated,
                $"{subject} expired at {credentials.NotAfter:u}. {ClientFile.HowToGetOne}"
            );
        }
    }

    // The permissions of the file protect the socket, so the manager needs no certificate.
    private static IRpcConnection ConnectSocket(string path)
    {
        ArgumentException.ThrowIfNullOrEmpty(path);
        return new GrpcConnector(RpcTrust.Unverified).Connect(RpcAddress.FromSocketPath(path), SwarmRoleNames.Manager);
    }
}
