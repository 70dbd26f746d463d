// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Swarm.Runtime;

namespace Swarm.Hosting.Internal;

/// <summary>
/// Registers broadcast services for backplanes, which have no access to an <see cref="ISwarmBuilder"/>. Intended for use by other Swarm
/// packages only.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class BroadcastRegistration
{
    /// <summary>Registers <see cref="IClusterBroadcast"/>. Can be called before or after <c>AddSwarmNode</c>.</summary>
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

    // A placeholder options type used to report a missing node, since only options validation runs at startup without one.
    private sealed class NodeCheck;

    private sealed record Builder(IServiceCollection Services) : ISwarmBuilder;
}
