// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Net;
using Grpc.Core;
using Swarm.Core;
using Swarm.Rpc;
using Swarm.Rpc.Internal;

namespace Swarm.Hosting.Internal;

/// <summary>Options for an <see cref="RpcServer"/>. Do not change them after the server is created.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class RpcServerOptions : CallerRules
{
    /// <summary>Gets or sets the address of the remote API, IP:PORT. Port 0 selects any free port. Null: no remote API.</summary>
    public string? RemoteAddress { get; set; }

    /// <summary>
    /// Gets or sets the name of the setting from which <see cref="RemoteAddress"/> comes. Error messages tell the user to change this
    /// setting. Default: <c>RpcServerOptions.RemoteAddress</c>.
    /// </summary>
    internal string RemoteAddressSetting { get; set; } = $"{nameof(RpcServerOptions)}.{nameof(RemoteAddress)}";

    /// <summary>Gets or sets the name of the remote API in the log. Default: <c>remote API</c>.</summary>
    internal string RemoteApiName { get; set; } = "remote API";

    /// <summary>
    /// Gets or sets whether the web server of the remote API starts only when its first client connects. The port is open from the start.
    /// </summary>
    internal bool StartsOnDemand { get; set; }

    /// <summary>Gets or sets the receiver of an unexpected error in a start on demand. Any thread can call it.</summary>
    internal Action<Exception> StartFailed { get; set; } = static _ => { };

    /// <summary>Gets or sets the factory for the mailboxes of links. Default: a new one with <see cref="Time"/>.</summary>
    internal IMailboxFactory? Mailboxes { get; set; }

    /// <summary>
    /// Gets or sets the function that says whether a node has an address. Handshakes from other addresses have their own limits. It must not block.
    /// </summary>
    internal Func<IPAddress, bool> IsNodeAddress { get; set; } = static _ => false;

    /// <summary>Gets or sets the services of the remote API. Each method requires a role of its caller.</summary>
    public IReadOnlyList<ServerServiceDefinition> RemoteServices { get; set; } = [];

    /// <summary>Gets or sets the path of the control socket, at most 107 bytes (macOS: 103). Null: no control socket.</summary>
    public string? ControlSocketPath { get; set; }

    /// <summary>
    /// Gets or sets the name of the setting from which <see cref="ControlSocketPath"/> comes. Error messages tell the user to change this
    /// setting. Default: <c>RpcServerOptions.ControlSocketPath</c>.
    /// </summary>
    internal string ControlSocketPathSetting { get; set; } = $"{nameof(RpcServerOptions)}.{nameof(ControlSocketPath)}";

    /// <summary>
    /// Gets or sets the services of the control socket. A user who can open the socket (mode 0600) can call all their methods.
    /// </summary>
    public IReadOnlyList<ServerServiceDefinition> LocalServices { get; set; } = [];

    /// <summary>Gets or sets the clock that is used to validate certificates. Default: the system clock.</summary>
    public TimeProvider Time { get; set; } = TimeProvider.System;

    /// <summary>
    /// Gets or sets the maximum number of connections of one listener. On the remote API, only connections of nodes count. Default: 16,384,
    /// or three quarters of the files that the process may open if this is less.
    /// </summary>
    public long MaxConnections { get; set; } = Math.Min(16_384, OpenFiles.ForNodes);

    /// <summary>
    /// Gets or sets the maximum number of TLS handshakes in progress on the remote API. If there are more, the server closes the oldest
    /// connection of the address with the most handshakes. Default: 2,048, or less if the process may open few files.
    /// </summary>
    internal int MaxHandshakes { get; set; } = OpenFiles.ForListener;

    /// <summary>Gets or sets the limits for callers without a certificate on the remote API.</summary>
    public AnonymousCallerLimits AnonymousCallers { get; set; } = new();

    /// <summary>Gets or sets the timeout for a TLS handshake. Default: 10 s.</summary>
    public TimeSpan HandshakeTimeout { get; set; } = TimeSpan.FromSeconds(10);

    /// <summary>Gets or sets how long the server waits for open calls when it stops. Then it ends them. Default: 2 s.</summary>
    public TimeSpan StopGracePeriod { get; set; } = TimeSpan.FromSeconds(2);

    /// <summary>Validates the options.</summary>
    /// <exception cref="ArgumentException">A value is missing or out of range. The message names the option.</exception>
    internal void Validate()
    {
        if (RemoteAddress is null && ControlSocketPath is null)
        {
            throw new ArgumentException($"{nameof(RpcServerOptions)}: set {nameof(RemoteAddress)}, {nameof(ControlSocketPath)} or both.");
        }

        if (MaxConnections < 1 || MaxHandshakes < 1)
        {
            throw new ArgumentException($"{nameof(RpcServerOptions)}: the limits must be at least 1.");
        }

        ArgumentNullException.ThrowIfNull(AnonymousCallers);
        AnonymousCallers.Validate();
        if (HandshakeTimeout <= TimeSpan.Zero || StopGracePeriod < TimeSpan.Zero)
        {
            throw new ArgumentException(
                $"{nameof(RpcServerOptions)}: {nameof(HandshakeTimeout)} must be greater than 0, "
                    + $"and {nameof(StopGracePeriod)} must not be negative."
            );
        }
    }
}
