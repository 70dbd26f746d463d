// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Swarm.Runtime;

namespace Swarm.Hosting.Internal;

/// <summary>Registers the broadcast for the backplanes, which have no <see cref="ISwarmBuilder"/>. Only for other Swarm packages.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class BroadcastRegistration
{
    /// <summary>Adds <see cref="IClusterBroadcast"/>, before or after <c>AddSwarmNode</c>.</summary>
    public static IServiceCollection AddTo(IServiceCollection services)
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
