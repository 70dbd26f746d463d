// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Swarm.Core;

namespace Swarm.Rpc.Internal;

/// <summary>Options for an <see cref="InMemoryNetwork"/>. Do not change them after the network is created.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class InMemoryNetworkOptions
{
    /// <summary>Gets or sets the policy that controls delay, loss and resets. Default: null, so everything arrives immediately.</summary>
    public ILinkPolicy? Policy { get; set; }

    /// <summary>
    /// Gets or sets the issuer that reads and verifies the certificates of both sides. The default issuer supports real certificates. In a
    /// simulation, set the issuer that creates the simulated certificates.
    /// </summary>
    public CertificateIssuer Issuer { get; set; } = OperatingSystemCertificateIssuer.Instance;

    /// <summary>Gets or sets the maximum size of a message to a server, in bytes. Default: 4 MiB.</summary>
    internal int MaxMessageSize { get; set; } = SwarmDefaults.MaxMessageSize;

    /// <summary>Gets or sets the maximum size of a message from a server, in bytes. Default: 256 MiB, as on a real network.</summary>
    internal int MaxResponseSize { get; set; } = RpcClientOptions.MaxReceiveSize;

    /// <summary>
    /// Gets or sets how many messages of one stream can wait for their reader. If this limit is reached, the writer waits. Default: 32.
    /// </summary>
    internal int WindowMessages { get; set; } = 32;

    /// <summary>
    /// Gets or sets the maximum number of open calls on one connection. More calls are rejected with ResourceExhausted. Default: 1,000.
    /// </summary>
    internal int MaxCallsPerConnection { get; set; } = 1000;

    /// <summary>Gets the number of round trips that it takes to open a connection. Default: 1.</summary>
    internal int ConnectRoundTrips { get; init; } = 1;

    /// <summary>Gets whether responses and <see cref="DirectRequests"/> are copies of the objects. If false, they are serialized and parsed.</summary>
    public bool PassesObjects { get; init; }

    /// <summary>Gets the function that finds the host with a name or an IP address, for a calling host. Default: it finds none.</summary>
    internal Func<string, string, string?> FindHost { get; init; } = static (_, _) => null;

    /// <summary>Validates the options.</summary>
    /// <exception cref="ArgumentException">A value is out of range.</exception>
    internal void Validate()
    {
        if (MaxMessageSize < 1024 || MaxResponseSize < 1024 || WindowMessages < 1 || MaxCallsPerConnection < 1)
        {
            throw new ArgumentException(
                $"{nameof(InMemoryNetworkOptions)}: "
                    + $"{nameof(MaxMessageSize)} and {nameof(MaxResponseSize)} must be at least 1024, the other limits at least 1."
            );
        }
    }
}
