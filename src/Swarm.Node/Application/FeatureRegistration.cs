// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.DependencyInjection;
using Swarm.Runtime;

namespace Swarm.Hosting;

/// <summary>Adds features to a host.</summary>
internal static class FeatureRegistration
{
    /// <summary>Adds a feature that is a reason to run a node, also without tasks.</summary>
    public static ISwarmBuilder AddFeature(this ISwarmBuilder builder, Func<IServiceProvider, HostFeature> create)
    {
        builder.Services.AddSingleton(create);

        // The scheduler takes a node that names no executor for a Docker Engine, and would send it containers.
        return builder.UseInProcessExecutor(static _ => { });
    }
}
