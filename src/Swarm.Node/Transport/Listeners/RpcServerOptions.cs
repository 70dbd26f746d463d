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
    /// <summary>Gets or sets the remote API address as IP:PORT, or null to disable the remote API. Port 0 selects any free port.</summary>
    public string? RemoteAddress { get; set; }

    /// <summary>
    /// Gets or sets the setting name that error messages use for <see cref="RemoteAddress"/>. The default is
    /// <c>RpcServerOptions.RemoteAddress</c>.
    /// </summary>
    internal string RemoteAddressSetting { get; set; } = $"{nameof(RpcServerOptions)}.{nameof(RemoteAddress)}";

    /// <summary>Gets or sets the name that log messages use for the remote API. The default is <c>remote API</c>.</summary>
    internal string RemoteApiName { get; set; } = "remote API";

    /// <summary>
    /// Gets or sets whether to defer starting the remote API's web server until the first client connects. The port is still opened
    /// immediately.
    /// </summary>
    internal bool StartsOnDemand { get; set; }

    /// <summary>Gets or sets the callback invoked, on any thread, if an on-demand start fails.</summary>
    internal Action<Exception> StartFailed { get; set; } = static _ => { };

    /// <summary>Gets or sets the mailbox factory for links. By default, one is created using <see cref="Time"/>.</summary>
    internal IMailboxFactory? Mailboxes { get; set; }

    /// <summary>
    /// Gets or sets a function that returns the role of the cluster node with an address, if any. It must not block. Handshakes are limited
    /// separately for each role.
    /// </summary>
    internal Func<IPAddress, CallerRole> GetAddressRole { get; set; } = static _ => CallerRole.None;

    /// <summary>Gets or sets a function that takes a caller's ID and a method, and returns an error to reject the call unread.</summary>
    internal Func<string, string, SwarmException?> RejectIfOverloaded { get; set; } = static (_, _) => null;

    /// <summary>Gets or sets the services exposed by the remote API. Each call is authorized by the caller's role.</summary>
    public IReadOnlyList<ServerServiceDefinition> RemoteServices { get; set; } = [];

    /// <summary>Gets or sets the control socket path, or null to disable the socket. The limit is 107 bytes (103 on macOS).</summary>
    public string? ControlSocketPath { get; set; }

    /// <summary>
    /// Gets or sets the setting name that error messages use for <see cref="ControlSocketPath"/>. The default is
    /// <c>RpcServerOptions.ControlSocketPath</c>.
    /// </summary>
    internal string ControlSocketPathSetting { get; set; } = $"{nameof(RpcServerOptions)}.{nameof(ControlSocketPath)}";

    /// <summary>
    /// Gets or sets the services exposed on the control socket. Anyone who can open the socket (mode 0600) can call all their methods.
    /// </summary>
    public IReadOnlyList<ServerServiceDefinition> LocalServices { get; set; } = [];

    /// <summary>Gets or sets the clock used to validate certificates. The default is the system clock.</summary>
    internal TimeProvider Time { get; set; } = TimeProvider.System;

    /// <summary>
    /// Gets or sets the maximum number of connections per listener. On the remote API, only node connections count. The default is 16,384
    /// or three quarters of the process's open file limit, whichever is less.
    /// </summary>
    internal long MaxConnections { get; set; } = Math.Min(16_384, FileDescriptorBudget.ForNodes);

    /// <summary>
    /// Gets or sets the maximum number of pending TLS handshakes on the remote API. When it is exceeded, the server closes the oldest
    /// connection from the address that has the most. The default is 2,048, or less if the open file limit is low.
    /// </summary>
    internal int MaxHandshakes { get; set; } = FileDescriptorBudget.ForListener;

    /// <summary>Gets or sets the limits for callers without a certificate on the remote API.</summary>
    internal AnonymousCallerLimits AnonymousCallers { get; set; } = new();

    /// <summary>Gets or sets the TLS handshake timeout. The default is 10 seconds.</summary>
    internal TimeSpan HandshakeTimeout { get; set; } = TimeSpan.FromSeconds(10);

    /// <summary>Gets or sets how long shutdown waits for in-flight calls before aborting them. The default is 2 seconds.</summary>
    internal TimeSpan StopGracePeriod { get; set; } = TimeSpan.FromSeconds(2);

    /// <summary>Gets or sets whether stopping only releases the port, and leaves the calls in flight to finish in the background.</summary>
    internal bool LetsCallsFinish { get; set; }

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
