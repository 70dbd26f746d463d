// SPDX-License-Identifier: Apache-2.0
using Swarm.Hosting;
using Swarm.Hosting.Internal;
using Swarm.Runtime;

namespace Microsoft.Extensions.DependencyInjection;

/// <summary>Extension methods for adding cluster-wide broadcast.</summary>
public static class SwarmBuilderBroadcastExtensions
{
    /// <summary>
    /// Registers <see cref="IClusterBroadcast"/>, which opens one extra connection to each manager. Subsequent calls have no effect.
    /// </summary>
    public static ISwarmBuilder AddBroadcast(this ISwarmBuilder builder)
    {
        ArgumentNullException.ThrowIfNull(builder);
        BroadcastRegistration.AddTo(builder.Services);
        return builder;
    }
}
