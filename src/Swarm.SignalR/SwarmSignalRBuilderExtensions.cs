// SPDX-License-Identifier: Apache-2.0
using Microsoft.AspNetCore.SignalR;
using Swarm.Hosting.Internal;
using Swarm.SignalR;

namespace Microsoft.Extensions.DependencyInjection;

/// <summary>Connects the hubs of all hosts.</summary>
public static class SwarmSignalRBuilderExtensions
{
    /// <summary>Lets each host reach the clients of all hosts. The application must also call <c>AddSwarmNode</c>.</summary>
    /// <param name="builder">The result of <c>AddSignalR</c>.</param>
    /// <remarks>A message for other hosts can have 1 MiB in all protocols together. A larger one throws an <see cref="ArgumentException"/>.</remarks>
    public static ISignalRServerBuilder AddSwarmBackplane(this ISignalRServerBuilder builder)
    {
        ArgumentNullException.ThrowIfNull(builder);
        BroadcastRegistration.AddTo(builder.Services).AddSingleton(typeof(HubLifetimeManager<>), typeof(SwarmHubLifetimeManager<>));
        return builder;
    }
}
