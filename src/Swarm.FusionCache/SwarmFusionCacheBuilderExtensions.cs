// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.DependencyInjection.Extensions;
using Swarm.FusionCache;
using Swarm.Hosting;
using Swarm.Hosting.Internal;
using ZiggyCreatures.Caching.Fusion;

namespace Microsoft.Extensions.DependencyInjection;

/// <summary>Connects the caches of all hosts.</summary>
public static class SwarmFusionCacheBuilderExtensions
{
    /// <summary>
    /// Tells the other hosts of each set, removal and expiry, so that they drop their copies. A value from a factory is no change. A host that
    /// may have missed one lets all its entries expire. The application must also call <c>AddSwarmNode</c>.
    /// </summary>
    /// <param name="builder">The result of <c>AddFusionCache</c>.</param>
    /// <remarks>With <c>DisableTagging</c>, or with a memory locker of your own, the creation of the cache throws.</remarks>
    public static IFusionCacheBuilder WithSwarmBackplane(this IFusionCacheBuilder builder)
    {
        ArgumentNullException.ThrowIfNull(builder);
        string name = builder.CacheName;
        bool hasOwnLocker = builder.MemoryLocker is not null || builder.MemoryLockerFactory is not null;
        FusionCacheOptions? used = null;
        BroadcastRegistration.AddTo(builder.Services).TryAddKeyedSingleton<FactoryLocks>(name);
        Func<IServiceProvider, FactoryLocks> getLocks = services => services.GetRequiredKeyedService<FactoryLocks>(name);
        return builder
            .WithOptions(options =>
            {
                // Without a distributed cache, it advises to turn the notifications off.
                options.EnableBestPracticesAdvisor = false;

                // Otherwise the cache could hold values before it hears of changes. The subscription waits for nothing.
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
                            $"The backplane of the cache '{name}' needs tagging, and its own memory locker. Remove DisableTagging, TryWithAutoSetup and "
                                + "each call that selects a memory locker."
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
