// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Swarm.Hosting;
using Swarm.Runtime;

namespace Microsoft.Extensions.DependencyInjection;

public static partial class SwarmBuilderExtensions
{
    /// <summary>
    /// Registers <see cref="IClusterBroadcast"/>, which opens one extra connection to each manager. Subsequent calls have no effect.
    /// </summary>
    public static ISwarmBuilder AddBroadcast(this ISwarmBuilder builder)
    {
        ArgumentNullException.ThrowIfNull(builder);
        AddBroadcastServices(builder.Services);
        return builder;
    }

    /// <summary>
    /// Registers <see cref="IClusterBroadcast"/> for backplanes, which have no <see cref="ISwarmBuilder"/>. Can be called before or after
    /// <c>AddSwarmNode</c>.
    /// </summary>
    /// <remarks>Intended for use only by other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public static IServiceCollection AddBroadcastServices(IServiceCollection services)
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
