// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Swarm.Core;

namespace Swarm.Rpc;

/// <summary>Options for client connections. Do not change them after a connector is created.</summary>
public sealed class RpcClientOptions
{
    // The initial assignments message and session messages from SwarmKit managers can exceed 4 MiB.
    /// <remarks>Intended for use by other Swarm packages only.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public const int MaxReceiveSize = 256 * 1024 * 1024;

    /// <summary>Gets or sets the connection timeout, including the TLS handshake. The default is 10 seconds.</summary>
    public TimeSpan ConnectTimeout { get; set; } = TimeSpan.FromSeconds(10);

    /// <summary>Gets or sets the maximum outgoing message size, in bytes. The default is 4 MiB, the most that managers accept.</summary>
    internal int MaxSendSize { get; set; } = SwarmDefaults.MaxMessageSize;

    /// <summary>Gets or sets the clock used to validate certificates. The default is the system clock.</summary>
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
