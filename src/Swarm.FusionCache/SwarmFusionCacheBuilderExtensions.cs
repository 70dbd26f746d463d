// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.DependencyInjection.Extensions;
using Swarm.FusionCache;
using Swarm.Hosting;
using Swarm.Hosting.Internal;
using ZiggyCreatures.Caching.Fusion;

namespace Microsoft.Extensions.DependencyInjection;

/// <summary>Extension methods for keeping FusionCache in sync across hosts.</summary>
public static class SwarmFusionCacheBuilderExtensions
{
    /// <summary>
    /// Adds a backplane that invalidates other hosts' copies when an entry is set, removed or expired. Factory results don't count as
    /// changes. A host that may have missed a notification expires all of its entries. Requires <c>AddSwarmNode</c>.
    /// </summary>
    /// <param name="builder">The builder returned by <c>AddFusionCache</c>.</param>
    /// <remarks>Creating the cache throws if <c>DisableTagging</c> is set or a custom memory locker is configured.</remarks>
    public static IFusionCacheBuilder WithSwarmBackplane(this IFusionCacheBuilder builder)
    {
        ArgumentNullException.ThrowIfNull(builder);
        string name = builder.CacheName;
        bool hasOwnLocker = builder.MemoryLocker is not null || builder.MemoryLockerFactory is not null;
        FusionCacheOptions? used = null;
        SwarmBuilderExtensions.AddBroadcastServices(builder.Services).TryAddKeyedSingleton<FactoryLocks>(name);
        Func<IServiceProvider, FactoryLocks> getLocks = services => services.GetRequiredKeyedService<FactoryLocks>(name);
        return builder
            .WithOptions(options =>
            {
                // The advisor would recommend disabling notifications when there is no distributed cache.
                options.EnableBestPracticesAdvisor = false;

                // Subscribe before anything is cached, so that no invalidation is missed. Subscribing doesn't block.
                options.WaitForInitialBackplaneSubscribe = true;
                used = options;
            })
            .WithMemoryLocker(getLocks)
            .WithPostSetup(
                (services, cache) =>
                {
                    if (used is not { DisableTagging: false } || hasOwnLocker || !ReferenceEquals(builder.MemoryLockerFactory, getLocks))
                    {
                        throw new InvalidOperationException(
                            $"The backplane for cache '{name}' requires tagging and its own memory locker. "
                                + "Remove DisableTagging, TryWithAutoSetup and any call that selects a memory locker."
                        );
                    }

                    cache.SetupBackplane(
                        new SwarmBackplane(
                            cache,
                            services.GetRequiredService<IClusterBroadcast>(),
                            getLocks(services),
                            used.TagsDefaultEntryOptions
                        )
                    );
                }
            );
    }
}
