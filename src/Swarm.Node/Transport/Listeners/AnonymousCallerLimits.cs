// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Hosting;

/// <summary>
/// Limits for callers without a cluster certificate. Such callers can only join the cluster, which takes few resources. They are limited
/// separately so that they cannot exhaust the connections available to nodes. Do not change the limits after the server is created.
/// </summary>
internal sealed class AnonymousCallerLimits
{
    /// <summary>
    /// Gets or sets the maximum number of connections. When it is exceeded, the server closes the oldest connection from the address that
    /// has the most, so that new nodes can still join. The default is 64.
    /// </summary>
    public int MaxConnections { get; set; } = 64;

    /// <summary>
    /// Gets or sets the maximum number of concurrent calls per connection. Additional calls are rejected. The default is 4.
    /// </summary>
    public int MaxCallsPerConnection { get; set; } = 4;

    /// <summary>
    /// Gets or sets the maximum number of rejected calls per connection. The server closes connections that exceed it. The default is 1.
    /// </summary>
    public int MaxRejectedCalls { get; set; } = 1;

    /// <summary>Gets or sets the maximum request size, in bytes. The default is 16 KiB; a join request is about 1 KiB.</summary>
    public int MaxRequestSize { get; set; } = 16 * 1024;

    /// <summary>
    /// Gets or sets the minimum request data rate, in bytes per second. Slower connections are closed after 5 seconds. The default is 240.
    /// </summary>
    public double MinRequestRate { get; set; } = 240;

    /// <summary>Gets or sets the call timeout. Nodes retry calls that time out. The default is 30 seconds.</summary>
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
