// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.DependencyInjection;
using Swarm.Runtime;

namespace Swarm.Hosting;

/// <summary>Adds features to a host.</summary>
internal static class FeatureRegistration
{
    /// <summary>Adds a feature that needs a running node even if the application defines no tasks.</summary>
    public static ISwarmBuilder AddFeature(this ISwarmBuilder builder, Func<IServiceProvider, HostFeature> create)
    {
        builder.Services.AddSingleton(create);

        // The scheduler assumes that a node with no declared executor is a Docker Engine and would assign containers to it.
        return builder.UseInProcessExecutor(static _ => { });
    }
}
