// SPDX-License-Identifier: Apache-2.0
using Medallion.Threading;
using Swarm.DistributedLock;
using Swarm.Runtime;

namespace Microsoft.Extensions.DependencyInjection;

/// <summary>Offers the locks of the cluster to libraries that use the package DistributedLock.</summary>
public static class SwarmBuilderDistributedLockExtensions
{
    /// <summary>Adds <see cref="IDistributedLockProvider"/>. Its locks are those of <c>IClusterLocks</c> with the same names.</summary>
    /// <remarks>Without a leader, an acquisition throws a <c>SwarmException</c> (Unavailable) after 10 seconds.</remarks>
    public static ISwarmBuilder AddDistributedLockProvider(this ISwarmBuilder builder)
    {
        builder.AddLocks().Services.AddSingleton<IDistributedLockProvider, SwarmLockProvider>();
        return builder;
    }
}
