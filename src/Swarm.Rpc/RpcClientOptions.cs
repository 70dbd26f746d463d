// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Swarm.Core;

namespace Swarm.Rpc;

/// <summary>Options for client connections. Do not change them after a connector is created.</summary>
public sealed class RpcClientOptions
{
    // The first message of assignments, and messages of SwarmKit's managers in a session, can be larger than 4 MiB.
    /// <remarks>Only for other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public const int MaxReceiveSize = 256 * 1024 * 1024;

    /// <summary>Gets or sets the timeout for connecting, including the TLS handshake. Default: 10 s.</summary>
    public TimeSpan ConnectTimeout { get; set; } = TimeSpan.FromSeconds(10);

    /// <summary>Gets or sets the maximum size of a sent message, in bytes. Default: 4 MiB, which is the limit of managers.</summary>
    public int MaxSendSize { get; set; } = SwarmDefaults.MaxMessageSize;

    /// <summary>Gets or sets the clock that is used to validate certificates. Default: the system clock.</summary>
    public TimeProvider Time { get; set; } = TimeProvider.System;

    /// <summary>Validates the options.</summary>
    /// <exception cref="ArgumentException">A value is out of range.</exception>
    internal void Validate()
    {
        if (ConnectTimeout <= TimeSpan.Zero || MaxSendSize < 1024)
        {
            throw new ArgumentException(
                $"{nameof(RpcClientOptions)}: {nameof(ConnectTimeout)} must be greater than 0, and {nameof(MaxSendSize)} at least 1024."
            );
        }
    }
}
