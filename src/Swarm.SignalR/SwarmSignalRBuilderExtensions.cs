// SPDX-License-Identifier: Apache-2.0
using Microsoft.AspNetCore.SignalR;
using Swarm.Hosting.Internal;
using Swarm.SignalR;

namespace Microsoft.Extensions.DependencyInjection;

/// <summary>Extension methods for adding the Swarm backplane to SignalR.</summary>
public static class SwarmSignalRBuilderExtensions
{
    /// <summary>Adds a backplane that lets hubs reach clients on any host. The application must also call <c>AddSwarmNode</c>.</summary>
    /// <param name="builder">The builder returned by <c>AddSignalR</c>.</param>
    /// <remarks>
    /// A cross-host message is limited to 1 MiB, summed across all hub protocols. Sending a larger one throws an
    /// <see cref="ArgumentException"/>.
    /// </remarks>
    public static ISignalRServerBuilder AddSwarmBackplane(this ISignalRServerBuilder builder)
    {
        ArgumentNullException.ThrowIfNull(builder);
        SwarmBuilderExtensions
            .AddBroadcastServices(builder.Services)
            .AddSingleton(typeof(HubLifetimeManager<>), typeof(SwarmHubLifetimeManager<>));
        return builder;
    }
}
