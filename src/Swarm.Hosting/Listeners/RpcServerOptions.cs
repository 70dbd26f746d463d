// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Grpc.Core;
using Swarm.Api;
using Swarm.Core;
using Swarm.Security;

namespace Swarm.Rpc.Server;

/// <summary>Options for an <see cref="RpcServer"/>. Do not change them after the server is created.</summary>
public sealed class RpcServerOptions
{
    /// <summary>Gets or sets the address of the remote API, IP:PORT. Port 0 selects any free port. Null: no remote API.</summary>
    public string? RemoteAddress { get; set; }

    /// <summary>
    /// Gets or sets the name of the setting from which <see cref="RemoteAddress"/> comes. Error messages tell the user to change this
    /// setting. Default: <c>RpcServerOptions.RemoteAddress</c>.
    /// </summary>
    public string RemoteAddressSetting { get; set; } = $"{nameof(RpcServerOptions)}.{nameof(RemoteAddress)}";

    /// <summary>Gets or sets the name of the remote API in the log. Default: <c>remote API</c>.</summary>
    public string RemoteApiName { get; set; } = "remote API";

    /// <summary>Gets or sets the services of the remote API. Each method requires a role of its caller.</summary>
    public IReadOnlyList<ServerServiceDefinition> RemoteServices { get; set; } = [];

    /// <summary>Gets or sets the path of the control socket, at most 107 bytes. Null: no control socket.</summary>
    public string? ControlSocketPath { get; set; }

    /// <summary>
    /// Gets or sets the name of the setting from which <see cref="ControlSocketPath"/> comes. Error messages tell the user to change this
    /// setting. Default: <c>RpcServerOptions.ControlSocketPath</c>.
    /// </summary>
    public string ControlSocketPathSetting { get; set; } = $"{nameof(RpcServerOptions)}.{nameof(ControlSocketPath)}";

    /// <summary>
    /// Gets or sets the services of the control socket. A user who can open the socket (mode 0600) can call all their methods.
    /// </summary>
    public IReadOnlyList<ServerServiceDefinition> LocalServices { get; set; } = [];

    /// <summary>
    /// Gets or sets a function that returns true for the id of a node that was removed from the cluster, or of a client that was revoked.
    /// Its certificate is rejected. The server calls this function for each call, on any thread. Default: there is no such id.
    /// </summary>
    public Func<string, bool> IsBlacklisted { get; set; } = static _ => false;

    /// <summary>
    /// Gets or sets a function that returns true if a certificate is the last certificate of a node or client. Its arguments are the id in
    /// the certificate, and the certificate in PEM. The server accepts such a certificate, also if it belongs to a former root. If it has
    /// expired, the node can only renew it. The function can be called on any thread. Default: false for all certificates.
    /// </summary>
    public Func<string, ByteString, bool> IsLastCertificate { get; set; } = static (_, _) => false;

    /// <summary>
    /// Gets or sets a function that returns the role of a worker that calls a method for clients: <see cref="CallerRole.Client"/>,
    /// <see cref="CallerRole.ReadOnlyClient"/>, or <see cref="CallerRole.None"/> to reject the call. If the function throws a
    /// <c>SwarmException</c>, the worker receives this error. Default: None.
    /// </summary>
    public Func<CallerRole> WorkerClientRole { get; set; } = static () => CallerRole.None;

    /// <summary>
    /// Gets or sets a function that returns which callers may call a method. The default, <see cref="MethodRoles.Of"/>, supports only the
    /// methods of the Swarm API. To serve other methods, set your own function.
    /// </summary>
    public Func<string, AllowedCallers> Roles { get; set; } = MethodRoles.Of;

    /// <summary>Gets or sets the clock that is used to validate certificates. Default: the system clock.</summary>
    public TimeProvider Time { get; set; } = TimeProvider.System;

    /// <summary>Gets or sets the maximum size of a received message, in bytes. Default: 4 MiB, as in SwarmKit.</summary>
    public int MaxMessageSize { get; set; } = SwarmDefaults.MaxMessageSize;

    /// <summary>
    /// Gets or sets the maximum size of a sent message, in bytes. Default: 256 MiB. Agents accept more than 4 MiB on their session streams,
    /// and the first message of assignments can be larger than that.
    /// </summary>
    public int MaxSendSize { get; set; } = RpcClientOptions.ReceiveSizeDefault;

    /// <summary>
    /// Gets or sets the maximum number of connections of one listener. On the remote API, only connections of nodes count. Default: 16,384.
    /// </summary>
    public long MaxConnections { get; set; } = 16_384;

    /// <summary>
    /// Gets or sets the maximum number of TLS handshakes in progress on the remote API. If there are more, the server closes the oldest
    /// connection of the address with the most handshakes. Default: 2,048.
    /// </summary>
    public int MaxHandshakes { get; set; } = 2048;

    /// <summary>Gets or sets the limits for callers without a certificate on the remote API.</summary>
    public AnonymousCallerLimits AnonymousCallers { get; set; } = new();

    /// <summary>
    /// Gets or sets the maximum number of open calls on one connection. Further calls wait on the client. Default: 1,000.
    /// </summary>
    public int MaxStreamsPerConnection { get; set; } = 1000;

    /// <summary>Gets or sets the time limit for a TLS handshake. Default: 10 s.</summary>
    public TimeSpan HandshakeTimeout { get; set; } = TimeSpan.FromSeconds(10);

    /// <summary>Gets or sets how long the server waits for open calls when it stops. Then it ends them. Default: 2 s.</summary>
    public TimeSpan StopGracePeriod { get; set; } = TimeSpan.FromSeconds(2);

    /// <summary>Validates the options.</summary>
    /// <exception cref="ArgumentException">A value is missing or out of range. The message names the option.</exception>
    public void Validate()
    {
        if (RemoteAddress is null && ControlSocketPath is null)
        {
            throw new ArgumentException($"{nameof(RpcServerOptions)}: set {nameof(RemoteAddress)}, {nameof(ControlSocketPath)} or both.");
        }

        if (MaxMessageSize < 1024 || MaxSendSize < 1024 || MaxConnections < 1 || MaxHandshakes < 1 || MaxStreamsPerConnection < 1)
        {
            throw new ArgumentException(
                $"{nameof(RpcServerOptions)}: the sizes must be at least 1024, the other limits at least 1.");
        }

        ArgumentNullException.ThrowIfNull(AnonymousCallers);
        AnonymousCallers.Validate();
        if (HandshakeTimeout <= TimeSpan.Zero || StopGracePeriod < TimeSpan.Zero)
        {
            throw new ArgumentException(
                $"{nameof(RpcServerOptions)}: {nameof(HandshakeTimeout)} must be greater than 0, "
                + $"and {nameof(StopGracePeriod)} must not be negative.");
        }
    }
}
