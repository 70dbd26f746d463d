// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.Logging;
using Swarm.Networking.Agent.Docker;

namespace Swarm.Networking.Agent.Containers;

/// <summary>Creates the plugin for the container engine.</summary>
internal static class ContainerPlugins
{
    /// <summary>Creates the plugin, if the options enable it.</summary>
    /// <param name="options">The options of the node.</param>
    /// <param name="loggers">Creates loggers.</param>
    /// <returns>The plugin, or null if the node connects no containers.</returns>
    public static IContainerPlugin? Create(NodeNetworksOptions options, ILoggerFactory loggers) =>
        options.HasDockerPlugin ? new DockerPlugin(options, loggers.CreateLogger<DockerPlugin>(), TimeProvider.System) : null;
}
