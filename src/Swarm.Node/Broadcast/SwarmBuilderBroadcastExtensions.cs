// SPDX-License-Identifier: Apache-2.0
using Swarm.Hosting;
using Swarm.Hosting.Internal;
using Swarm.Runtime;

namespace Microsoft.Extensions.DependencyInjection;

/// <summary>Adds the broadcast between the hosts.</summary>
public static class SwarmBuilderBroadcastExtensions
{
    /// <summary>Adds <see cref="IClusterBroadcast"/>. The host then has one more connection to each manager. Further calls do nothing.</summary>
    public static ISwarmBuilder AddBroadcast(this ISwarmBuilder builder)
    {
        ArgumentNullException.ThrowIfNull(builder);
        BroadcastRegistration.AddTo(builder.Services);
        return builder;
    }
}
