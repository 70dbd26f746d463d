// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Swarm.Agent.Internal;
using Swarm.Agent.Networking;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Runtime;
using Swarm.Runtime.Internal;

namespace Microsoft.Extensions.DependencyInjection;

/// <summary>Extension methods for connecting a node's tasks to networks.</summary>
public static class SwarmBuilderNetworksExtensions
{
    /// <summary>
    /// Lets the node's tasks join cluster networks, and publishes service ports on this machine. Requires Linux and root. If a prerequisite
    /// is missing, the node logs it once and still runs tasks that do not need it. Also registers the executor for
    /// <c>swarmctl network doctor</c>.
    /// </summary>
    /// <param name="configure">
    /// Configures the options. The state directory defaults to <c>networks</c> under the node's state directory.
    /// </param>
    /// <remarks>Repeated calls configure the same options, in call order.</remarks>
    public static ISwarmBuilder UseNetworks(this ISwarmBuilder builder, Action<NodeNetworksOptions>? configure = null)
    {
        ArgumentNullException.ThrowIfNull(builder);
        builder.Services.AddOptions<NodeNetworksOptions>().Configure(configure ?? (static _ => { }));
        builder.Services.Replace(
            ServiceDescriptor.Singleton<INodeNetworks>(services =>
            {
                NodeNetworksOptions options = services.GetRequiredService<IOptions<NodeNetworksOptions>>().Value;
                if (options.StateDirectory.Length == 0 && services.GetService<NodePaths>() is { } node)
                {
                    options.StateDirectory = Path.Combine(node.StateDirectory, "networks");
                }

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
