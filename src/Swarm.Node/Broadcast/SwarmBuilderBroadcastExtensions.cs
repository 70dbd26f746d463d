// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.DependencyInjection.Extensions;
using Swarm.Hosting;
using Swarm.Runtime;

namespace Microsoft.Extensions.DependencyInjection;

/// <summary>Adds the broadcast between the hosts.</summary>
public static class SwarmBuilderBroadcastExtensions
{
    /// <summary>Adds <see cref="IClusterBroadcast"/>. The host then has one more connection to each manager. Further calls do nothing.</summary>
    public static ISwarmBuilder AddBroadcast(this ISwarmBuilder builder)
    {
        ArgumentNullException.ThrowIfNull(builder);
        builder.Services.AddSwarmBroadcast();
        return builder;
    }

    /// <summary>Does the same as <see cref="AddBroadcast"/>, for libraries. It can come before or after <c>AddSwarmNode</c>.</summary>
    /// <param name="services">The services of the application.</param>
    public static IServiceCollection AddSwarmBroadcast(this IServiceCollection services)
    {
        ArgumentNullException.ThrowIfNull(services);
        if (services.All(static s => s.ServiceType != typeof(BroadcastRunner)))
        {
            services.AddSingleton(BroadcastRunner.Create);
            services.TryAddSingleton<IClusterBroadcast, ClusterBroadcast>();
            services
                .AddOptions<NodeCheck>()
                .Validate(_ => services.Any(static s => s.ServiceType == typeof(SwarmNode)), BroadcastRunner.NeedsNode)
                .ValidateOnStart();
            new Builder(services).AddFeature(static s => s.GetRequiredService<BroadcastRunner>());
        }

        return services;
    }

    // Without a node, only the check of options runs at the start.
    private sealed class NodeCheck;

    private sealed record Builder(IServiceCollection Services) : ISwarmBuilder;
}
