// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Swarm.Core;

namespace Swarm.Rpc.Internal;

/// <summary>Options for an <see cref="InMemoryNetwork"/>. Do not change them after the network is created.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class InMemoryNetworkOptions
{
    /// <summary>
    /// Gets or sets the policy that controls latency, loss and resets. The default is null, which delivers everything immediately.
    /// </summary>
    public ILinkPolicy? Policy { get; set; }

    /// <summary>
    /// Gets or sets the issuer that reads and verifies the certificates of both sides. The default issuer supports real certificates. In a
    /// simulation, set the issuer that creates the simulated certificates.
    /// </summary>
    public CertificateIssuer Issuer { get; set; } = CertificateIssuer.Default;

    /// <summary>Gets or sets the maximum request message size, in bytes. The default is 4 MiB.</summary>
    internal int MaxMessageSize { get; set; } = SwarmDefaults.MaxMessageSize;

    /// <summary>Gets or sets the maximum response message size, in bytes. The default is 256 MiB, as on a real network.</summary>
    internal int MaxResponseSize { get; set; } = RpcClientOptions.MaxReceiveSize;

    /// <summary>
    /// Gets or sets how many unread messages a stream buffers before applying backpressure to the writer. The default is 32.
    /// </summary>
    internal int WindowMessages { get; set; } = 32;

    /// <summary>
    /// Gets or sets the maximum number of concurrent calls per connection. Additional calls are rejected as overloaded. The default is
    /// 1,000.
    /// </summary>
    internal int MaxCallsPerConnection { get; set; } = 1000;

    /// <summary>Gets the number of round trips needed to open a connection. The default is 1.</summary>
    internal int ConnectRoundTrips { get; init; } = 1;

    /// <summary>Gets whether responses and <see cref="DirectRequests"/> are cloned instead of serialized.</summary>
    public bool SkipSerialization { get; init; }

    /// <summary>
    /// Gets a delegate that resolves a name or IP address to a host, as seen from the calling host. By default, nothing resolves.
    /// </summary>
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
