// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Swarm.Api;
using Swarm.Api.Objects;

namespace Swarm.Core.Internal;

/// <summary>
/// Helpers for the network drivers that a node advertises. A node can run a task only if it has the drivers for the task's networks.
/// Thread-safe.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class NetworkDrivers
{
    /// <summary>The plugin type for network drivers, as used by Docker Engine.</summary>
    public const string PluginType = "Network";

    /// <summary>
    /// The engine label that explains why a node lacks the <see cref="NetworkObjects.Overlay"/> driver, such as missing VXLAN kernel
    /// support. If the node has the driver, the label describes current network problems instead.
    /// </summary>
    public const string ProblemLabel = "swarm.ext.v1.networks-problem";

    /// <summary>Gets whether a node lists a network driver.</summary>
    /// <param name="driver">The name of the driver, for example <see cref="NetworkObjects.Overlay"/>.</param>
    /// <returns>False if the driver is not listed or the node has not reported a description yet.</returns>
    public static bool HasNetworkDriver(this Node node, string driver) =>
        node.Description?.Engine is { } engine && engine.HasNetworkDriver(driver);

    /// <summary>Gets whether an engine description lists a network driver.</summary>
    /// <param name="driver">The name of the driver, for example <see cref="NetworkObjects.Overlay"/>.</param>
    /// <returns>True if the driver is in the list.</returns>
    public static bool HasNetworkDriver(this EngineDescription engine, string driver)
    {
        // Avoid allocating an enumerator, since this runs per node and task.
        for (int i = 0; i < engine.Plugins.Count; i++)
        {
            PluginDescription plugin = engine.Plugins[i];
            if (plugin.Type == PluginType && plugin.Name == driver)
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>Creates a driver's plugin entry for a node description.</summary>
    public static PluginDescription Describe(string driver) => new() { Type = PluginType, Name = driver };
}
