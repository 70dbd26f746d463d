// SPDX-License-Identifier: Apache-2.0
using Medallion.Threading;
using Swarm.DistributedLock;
using Swarm.Runtime;

namespace Microsoft.Extensions.DependencyInjection;

/// <summary>Exposes cluster locks to libraries that use the DistributedLock package.</summary>
public static class SwarmBuilderDistributedLockExtensions
{
    /// <summary>
    /// Registers an <see cref="IDistributedLockProvider"/> backed by <c>IClusterLocks</c>. A given name refers to the same lock in both.
    /// </summary>
    /// <remarks>If the cluster has no leader, acquiring a lock throws <c>SwarmException</c> (Unavailable) after 10 seconds.</remarks>
    public static ISwarmBuilder AddDistributedLockProvider(this ISwarmBuilder builder)
    {
        builder.AddLocks().Services.AddSingleton<IDistributedLockProvider, SwarmLockProvider>();
        return builder;
    }
}
