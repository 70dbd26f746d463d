// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;

namespace Swarm.Hosting.Internal;

/// <summary>
/// Limits for callers without a certificate of the cluster. Such a caller can only join the cluster, which needs few resources. These
/// limits are separate from the limits for nodes, so such callers cannot use up the connections of the nodes. Do not change them after the
/// server is created.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class AnonymousCallerLimits
{
    /// <summary>
    /// Gets or sets the maximum number of connections. If there are more, the server closes the oldest connection of the address with the
    /// most connections. So a new node can still join. Default: 64.
    /// </summary>
    public int MaxConnections { get; set; } = 64;

    /// <summary>Gets or sets the maximum number of open calls on one connection. Further calls are rejected. Default: 4.</summary>
    public int MaxCallsPerConnection { get; set; } = 4;

    /// <summary>
    /// Gets or sets the maximum number of rejected calls on one connection. If one more is rejected, the server closes the connection.
    /// Default: 1.
    /// </summary>
    public int MaxRejectedCalls { get; set; } = 1;

    /// <summary>Gets or sets the maximum size of a request, in bytes. Default: 16 KiB. A request to join has about 1 KiB.</summary>
    public int MaxRequestSize { get; set; } = 16 * 1024;

    /// <summary>
    /// Gets or sets the minimum rate at which a request must arrive, in bytes per second. The server closes slower connections after 5 s.
    /// Default: 240.
    /// </summary>
    public double MinRequestRate { get; set; } = 240;

    /// <summary>Gets or sets the timeout for a call. The nodes repeat calls that take longer. Default: 30 s.</summary>
    public TimeSpan CallTimeout { get; set; } = TimeSpan.FromSeconds(30);

    internal void Validate()
    {
        if (MaxConnections < 1 || MaxCallsPerConnection < 1 || MaxRejectedCalls < 1 || MaxRequestSize < 1024 || !(MinRequestRate > 0))
        {
            throw new ArgumentException(
                $"{nameof(AnonymousCallerLimits)}: {nameof(MaxRequestSize)} must be at least 1024, "
                    + $"{nameof(MinRequestRate)} greater than 0, and the other limits at least 1."
            );
        }

        if (CallTimeout < TimeSpan.FromMilliseconds(1) || CallTimeout > TimeSpan.FromDays(1))
        {
            throw new ArgumentException($"{nameof(AnonymousCallerLimits)}: {nameof(CallTimeout)} must be from 1 ms to 1 day.");
        }
    }
}
