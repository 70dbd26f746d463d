// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.DependencyInjection.Extensions;
using Swarm.Jobs;
using Swarm.Runtime;

namespace Microsoft.Extensions.DependencyInjection;

/// <summary>Adds cluster-wide locks.</summary>
public static class SwarmBuilderLockExtensions
{
    /// <summary>Registers <see cref="IClusterLocks"/>. Calling it again has no effect.</summary>
    public static ISwarmBuilder AddLocks(this ISwarmBuilder builder)
    {
        ArgumentNullException.ThrowIfNull(builder);
        if (builder.Services.All(static s => s.ServiceType != typeof(LockWork)))
        {
            builder.AddClaims(WorkKind.Lock, "", type: null);
            builder.Services.AddSingleton<LockWork>();
            builder.Services.AddSingleton<ClaimWork>(static services => services.GetRequiredService<LockWork>());
            builder.Services.TryAddSingleton<IClusterLocks, ClusterLocks>();
        }

        return builder;
    }
}
