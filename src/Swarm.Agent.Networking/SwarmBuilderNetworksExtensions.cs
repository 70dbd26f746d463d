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
    /// <remarks>
    /// <para>Repeated calls configure the same options, in call order.</para>
    /// <para>A task waits until the node has received its networks. Its name and host name resolve while it is still starting, and its
    /// container's short ID once it is running. A standalone container's name, aliases, host name and short ID resolve with or without the
    /// network suffix, and a reverse lookup returns <c>NAME.NETWORK</c>. A <c>--link</c> alias applies only to the container that declares
    /// it.</para>
    /// <para>Turning <c>keep-address</c> off leaves existing connections open. If clients are translated because their addresses are in a
    /// service's subnet, choose other ranges with <c>--subnet</c> or <c>--default-addr-pool</c>. The node starts using a new
    /// <c>DOCKER-USER</c> chain within 5 seconds.</para>
    /// </remarks>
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
