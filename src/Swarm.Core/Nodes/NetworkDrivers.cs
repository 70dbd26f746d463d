// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Swarm.Api;
using Swarm.Api.Objects;

namespace Swarm.Core.Internal;

/// <summary>
/// Reads and creates the list of network drivers that each node reports. A node can run the tasks of a network only if it lists the driver
/// of the network. Thread-safe.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class NetworkDrivers
{
    /// <summary>The type of the plugins with which nodes list their network drivers. Docker Engines use the same type.</summary>
    public const string PluginType = "Network";

    /// <summary>
    /// The engine label that says why a node does not have the driver <see cref="NetworkObjects.Overlay"/>, for example because its kernel
    /// has no VXLAN. On a node with this driver, the label describes the current problems of its networks.
    /// </summary>
    public const string ProblemLabel = "swarm.ext.v1.networks-problem";

    /// <summary>Gets whether a node lists a network driver.</summary>
    /// <param name="driver">The name of the driver, for example <see cref="NetworkObjects.Overlay"/>.</param>
    /// <returns>False also for a node that has not described itself yet.</returns>
    public static bool HasNetworkDriver(this Node node, string driver) =>
        node.Description?.Engine is { } engine && engine.HasNetworkDriver(driver);

    /// <summary>Gets whether an engine description lists a network driver.</summary>
    /// <param name="driver">The name of the driver, for example <see cref="NetworkObjects.Overlay"/>.</param>
    /// <returns>True if the driver is in the list.</returns>
    public static bool HasNetworkDriver(this EngineDescription engine, string driver)
    {
        // This runs for each node and task, and an enumerator would allocate memory.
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

    /// <summary>Creates the entry for a driver in the description of a node.</summary>
    public static PluginDescription Describe(string driver) => new() { Type = PluginType, Name = driver };
}
