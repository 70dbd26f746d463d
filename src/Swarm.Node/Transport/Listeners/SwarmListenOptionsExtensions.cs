// SPDX-License-Identifier: Apache-2.0
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Swarm.Rpc.Internal;

namespace Microsoft.AspNetCore.Hosting;

/// <summary>Protects a node from clients of other Kestrel listeners in the same process.</summary>
public static class SwarmListenOptionsExtensions
{
    /// <summary>
    /// Limits a listener's connections so that its clients cannot exhaust the process's file descriptors. When the limit is exceeded, the
    /// listener closes the oldest connection from the address that has the most. Call this method before <c>UseHttps</c>.
    /// </summary>
    /// <param name="listen">The listener.</param>
    /// <param name="max">
    /// The maximum number of connections, at least 1. The default is 1/32 of the process's open file limit, clamped between 8 and 2,048.
    /// </param>
    /// <returns>The listener.</returns>
    /// <exception cref="ArgumentOutOfRangeException">The maximum is less than 1.</exception>
    public static ListenOptions UseConnectionLimit(this ListenOptions listen, int? max = null)
    {
        ArgumentNullException.ThrowIfNull(listen);
        ArgumentOutOfRangeException.ThrowIfLessThan(max ?? 1, 1, nameof(max));
        var quota = new ConnectionQuota(max ?? FileDescriptorBudget.ForListener);
        listen.Use(next =>
            async connection =>
            {
                using IDisposable place = quota.Enter(connection.RemoteEndPoint, connection.Abort);
                await next(connection);
            }
        );
        return listen;
    }
}
