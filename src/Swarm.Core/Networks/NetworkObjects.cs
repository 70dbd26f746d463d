// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Net;
using Swarm.Api;
using Swarm.Api.Objects;

namespace Swarm.Core.Internal;

/// <summary>Constants and helpers for reading network settings. Names and formats match SwarmKit and Docker Engine. Thread-safe.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class NetworkObjects
{
    /// <summary>The default driver, used for networks that span multiple nodes.</summary>
    public const string Overlay = SwarmDefaults.NetworkDriver;

    /// <summary>The driver for the predefined <c>host</c> network, on which tasks share their node's network stack.</summary>
    public const string Host = "host";

    /// <summary>The driver for the predefined <c>bridge</c> network, which connects tasks to the local engine's default network.</summary>
    public const string Bridge = "bridge";

    /// <summary>The name of the ingress network, which carries traffic for published ports.</summary>
    public const string Ingress = "ingress";

    /// <summary>The label set to <c>true</c> on the predefined <c>host</c> and <c>bridge</c> networks.</summary>
    public const string PredefinedLabel = "com.docker.swarm.predefined";

    /// <summary>
    /// The label on a Docker Engine network that connects containers to a cluster network. Its value is the cluster network's ID.
    /// </summary>
    public const string EngineNetworkLabel = "swarm.ext.v1.network.id";

    /// <summary>The driver option that holds a network's allocated VXLAN IDs as a comma-separated list, one per IPv4 range.</summary>
    public const string VxlanIdsOption = "com.docker.network.driver.overlay.vxlanid_list";

    /// <summary>The highest VXLAN ID. IDs are nonzero 24-bit values.</summary>
    public const uint MaxVxlanId = (1 << 24) - 1;

    /// <summary>The driver option that sets the MTU, in bytes.</summary>
    public const string MtuOption = "com.docker.network.driver.mtu";

    /// <summary>The driver option that encrypts traffic between nodes. Docker checks only for its presence.</summary>
    public const string EncryptedOption = "encrypted";

    /// <summary>The driver option that enables direct server return. Docker checks only for its presence.</summary>
    public const string DirectReturnOption = "dsr";

    /// <summary>The <see cref="EncryptionKey.Subsystem"/> of the keys for the gossip protocol between nodes.</summary>
    public const string GossipKeySubsystem = "networking:gossip";

    /// <summary>The <see cref="EncryptionKey.Subsystem"/> of the keys for task-to-task traffic on encrypted networks.</summary>
    public const string IpsecKeySubsystem = "networking:ipsec";

    /// <summary>The plugin type for network drivers, as used by Docker Engine.</summary>
    public const string DriverPluginType = "Network";

    /// <summary>Gets whether the network is local to each node. Managers do not allocate addresses for such networks.</summary>
    /// <returns>True for every driver except <see cref="Overlay"/>.</returns>
    public static bool IsNodeLocal(this Network network) => network.GetDriver() != Overlay;

    /// <summary>Determines whether two services' published ports conflict.</summary>
    /// <param name="port">The first service's port. A published port of 0 never conflicts.</param>
    /// <param name="other">The other service's port.</param>
    /// <returns>True if they conflict. Two host-mode ports never do, because their tasks can run on different nodes.</returns>
    public static bool ConflictsWith(this PortConfig port, PortConfig other) =>
        port.PublishedPort != 0
        && port.PublishedPort == other.PublishedPort
        && port.Protocol == other.Protocol
        && (port.PublishMode == PortConfig.Types.PublishMode.Ingress || other.PublishMode == PortConfig.Types.PublishMode.Ingress);

    /// <summary>Gets the network's allocated subnets.</summary>
    /// <returns>The subnets in stored order, or an empty list if none are allocated.</returns>
    public static IReadOnlyList<IPNetwork> GetSubnets(this Network network)
    {
        return
        [
            .. (network.Ipam?.Configs ?? [])
                .Select(static c => c.Subnet)
                .Where(static s => IPNetwork.TryParse(s, out _))
                .Select(static s => IPNetwork.Parse(s)),
        ];
    }

    /// <summary>Gets a driver option. A user-specified value takes precedence over an allocated one.</summary>
    /// <param name="name">The name of the option.</param>
    /// <returns>The value, or null if the option is not set.</returns>
    public static string? GetOption(this Network network, string name)
    {
        if (network.Spec?.DriverConfig is { } spec && spec.Options.TryGetValue(name, out string? requested))
        {
            return requested;
        }

        if (network.DriverState is { } state && state.Options.TryGetValue(name, out string? allocated))
        {
            return allocated;
        }

        return null;
    }

    /// <summary>Gets whether all of a task's networks, other than ingress, are internal.</summary>
    /// <remarks>
    /// Always false for attachment tasks. A standalone container has one per network, so a single task does not show all of its networks.
    /// </remarks>
    public static bool IsInternal(ClusterTask task) =>
        task.Spec?.Attachment is null
        && task.Networks.Any(static a => a.Network is { Spec.Internal: true } network && !network.IsIngress())
        && task.Networks.All(static a => a.Network is { } network && (network.Spec is { Internal: true } || network.IsIngress()));

    /// <summary>Parses a network attachment address, such as <c>10.0.1.4/24</c> or <c>10.0.1.4</c>.</summary>
    /// <returns>The address without its prefix length, or null if it is invalid.</returns>
    public static IPAddress? ParseAddress(string text)
    {
        ArgumentNullException.ThrowIfNull(text);
        return IPAddress.TryParse(text.Split('/')[0], out IPAddress? address) ? address : null;
    }

    /// <summary>Gets whether a node lists a network driver.</summary>
    /// <param name="driver">The name of the driver, for example <see cref="Overlay"/>.</param>
    /// <returns>False if the driver is not listed or the node has not reported a description yet.</returns>
    public static bool HasNetworkDriver(this Node node, string driver) =>
        node.Description?.Engine is { } engine && engine.HasNetworkDriver(driver);

    /// <summary>Gets whether an engine description lists a network driver.</summary>
    /// <param name="driver">The name of the driver, for example <see cref="Overlay"/>.</param>
    /// <returns>True if the driver is in the list.</returns>
    public static bool HasNetworkDriver(this EngineDescription engine, string driver)
    {
        // Avoid allocating an enumerator, since this runs per node and task.
        for (int i = 0; i < engine.Plugins.Count; i++)
        {
            PluginDescription plugin = engine.Plugins[i];
            if (plugin.Type == DriverPluginType && plugin.Name == driver)
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>Creates a driver's plugin entry for a node description.</summary>
    public static PluginDescription DescribeDriver(string driver) => new() { Type = DriverPluginType, Name = driver };
}
