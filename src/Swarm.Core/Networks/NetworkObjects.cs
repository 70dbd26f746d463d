// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Net;
using Swarm.Api;
using Swarm.Api.Objects;

namespace Swarm.Core.Internal;

/// <summary>Reads the settings of network objects. SwarmKit and Docker Engines use the same names and formats. Thread-safe.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class NetworkObjects
{
    /// <summary>The driver of networks that span several nodes. It is the default.</summary>
    public const string Overlay = SwarmDefaults.NetworkDriver;

    /// <summary>The driver of the predefined network <c>host</c>: tasks use the network of their node.</summary>
    public const string Host = "host";

    /// <summary>The driver of the predefined network <c>bridge</c>: tasks use the default network of their node's engine.</summary>
    public const string Bridge = "bridge";

    /// <summary>The name of the network for published ports.</summary>
    public const string Ingress = "ingress";

    /// <summary>The label of the networks <c>host</c> and <c>bridge</c>. Its value is <c>true</c>.</summary>
    public const string PredefinedLabel = "com.docker.swarm.predefined";

    /// <summary>
    /// The label of a network in a Docker Engine through which containers join a network of the cluster. Its value is the id of the network
    /// of the cluster.
    /// </summary>
    public const string EngineNetworkLabel = "swarm.ext.v1.network.id";

    /// <summary>The driver option with the VXLAN numbers of an allocated network, separated by commas: one for each IPv4 range.</summary>
    public const string VxlanIdsOption = "com.docker.network.driver.overlay.vxlanid_list";

    /// <summary>The highest VXLAN number. The number has 24 bits, and 0 is not valid.</summary>
    public const uint MaxVxlanId = (1 << 24) - 1;

    /// <summary>The driver option with the MTU in bytes.</summary>
    public const string MtuOption = "com.docker.network.driver.mtu";

    /// <summary>The driver option that encrypts traffic between nodes. Docker only checks whether it exists.</summary>
    public const string EncryptedOption = "encrypted";

    /// <summary>The driver option for direct server return. Docker only checks whether it exists.</summary>
    public const string DirectReturnOption = "dsr";

    /// <summary>Gets whether the network exists on each node separately, so that managers allocate no addresses for it.</summary>
    /// <returns>True for each driver except <see cref="Overlay"/>.</returns>
    public static bool IsNodeLocal(this Network network) => network.GetDriver() != Overlay;

    /// <summary>Gets whether two services cannot publish these ports at the same time.</summary>
    /// <param name="port">The port of one service. A published port of 0 has no conflicts.</param>
    /// <param name="other">The port of the other service.</param>
    /// <returns>False if both use host mode, because their tasks can run on different nodes.</returns>
    public static bool ConflictsWith(this PortConfig port, PortConfig other) =>
        port.PublishedPort != 0
        && port.PublishedPort == other.PublishedPort
        && port.Protocol == other.Protocol
        && (port.PublishMode == PortConfig.Types.PublishMode.Ingress || other.PublishMode == PortConfig.Types.PublishMode.Ingress);

    /// <summary>Gets the address ranges that were allocated.</summary>
    /// <returns>The ranges, in the order of the object. Empty if the network is not allocated.</returns>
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

    /// <summary>Gets a driver option. An option of the user has priority over an allocated option.</summary>
    /// <param name="name">The name of the option.</param>
    /// <returns>The value. Null if the network does not have the option.</returns>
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

    /// <summary>Gets whether all networks of a task, apart from the ingress network, are internal.</summary>
    /// <remarks>A user's container has one task per network, so that task says nothing about its other networks.</remarks>
    public static bool IsInternal(ClusterTask task) =>
        task.Spec?.Attachment is null
        && task.Networks.Any(static a => a.Network is { Spec.Internal: true } network && !network.IsIngress())
        && task.Networks.All(static a => a.Network is { } network && (network.Spec is { Internal: true } || network.IsIngress()));

    /// <summary>Parses an address as in network attachments, for example <c>10.0.1.4/24</c> or <c>10.0.1.4</c>.</summary>
    /// <returns>The address without the prefix length. Null if the text contains no address.</returns>
    public static IPAddress? ParseAddress(string text)
    {
        ArgumentNullException.ThrowIfNull(text);
        return IPAddress.TryParse(text.Split('/')[0], out IPAddress? address) ? address : null;
    }
}
