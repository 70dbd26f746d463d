// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Swarm.Agent.Internal;
using Swarm.Agent.Networking;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Runtime;

namespace Microsoft.Extensions.DependencyInjection;

/// <summary>Connects the tasks of a node to networks.</summary>
public static class SwarmBuilderNetworksExtensions
{
    /// <summary>
    /// Lets the tasks of the node join networks of the cluster, and publishes ports of services on this machine. Needs Linux and root. If
    /// something is missing, the node logs it once (event 900), and runs all other tasks as before.
    /// The node also gets the executor for <c>swarmctl network doctor</c>.
    /// </summary>
    /// <param name="configure">Sets the options. The state directory is required, here or from the configuration.</param>
    /// <remarks>Several calls configure the same networks, in the order of the calls.</remarks>
    public static ISwarmBuilder UseNetworks(this ISwarmBuilder builder, Action<NodeNetworksOptions>? configure = null)
    {
        ArgumentNullException.ThrowIfNull(builder);
        builder.Services.AddOptions<NodeNetworksOptions>().Configure(configure ?? (static _ => { }));
        builder.Services.Replace(
            ServiceDescriptor.Singleton<INodeNetworks>(services =>
            {
                NodeNetworksOptions options = services.GetRequiredService<IOptions<NodeNetworksOptions>>().Value;
                return new NodeNetworks(options, services.GetService<ILoggerFactory>(), services.GetService<TimeProvider>());
            })
        );
        if (builder.Services.Any(static s => s.ServiceType == typeof(NetworkCheckExecutor)))
        {
            return builder;
        }

        builder.Services.AddSingleton(static services => new NetworkCheckExecutor(services.GetRequiredService<IMailboxFactory>(), check =>
            (services.GetRequiredService<INodeNetworks>() as NodeNetworks)?.CheckNode(check) ?? new NetworkCheckResult(check, "", "")
        ));
        return builder.UseExecutor(static services => services.GetRequiredService<NetworkCheckExecutor>());
    }
}
