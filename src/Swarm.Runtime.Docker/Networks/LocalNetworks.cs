// SPDX-License-Identifier: Apache-2.0
#nullable disable warnings // The client's models have no nullable annotations, but almost all fields can be null.
using Docker.DotNet.Models;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Runtime.Internal;
using Network = Swarm.Api.Objects.Network;
using NetworkSpec = Swarm.Api.NetworkSpec;

namespace Swarm.Runtime.Docker.Networks;

/// <summary>
/// Pure functions for node-local networks, such as <c>bridge</c> networks. They exist separately on each node, and the engine assigns their
/// addresses.
/// </summary>
internal static class LocalNetworks
{
    /// <summary>Gets a task's node-local networks, excluding the predefined ones that every engine already has.</summary>
    public static IEnumerable<ContainerNetwork> Of(ClusterTask task) =>
        from attachment in task.Networks
        let network = attachment.Network
        where network?.Spec is not null && network.IsNodeLocal() && !IsPredefined(network)
        select new ContainerNetwork(network.Id, network.Spec.Annotations?.Name ?? network.Id, network.GetDriver(), [])
        {
            Definition = network.Spec,
        };

    /// <summary>Returns whether a network is built into every engine.</summary>
    public static bool IsPredefined(Network network) =>
        network.Spec.Annotations?.Labels is { } labels
        && labels.TryGetValue(NetworkObjects.PredefinedLabel, out string value)
        && value == "true";

    /// <summary>Applies the user's settings to the network creation parameters.</summary>
    /// <param name="create">The parameters to modify.</param>
    /// <param name="spec">The network spec.</param>
    /// <param name="existing">All of the engine's networks, including any config-only network that the spec references.</param>
    /// <exception cref="TaskControllerException">Fatal: the referenced config-only network does not exist.</exception>
    public static void Complete(NetworksCreateParameters create, NetworkSpec spec, IReadOnlyCollection<NetworkResponse> existing)
    {
        create.EnableIPv4 = null;
        create.Internal = spec.Internal;
        if (spec.Network.Length > 0)
        {
            // Copy the settings, because the engine does not allow labels together with ConfigFrom.
            NetworkResponse source = existing.FirstOrDefault(n => n.ConfigOnly && n.Name == spec.Network)
                ?? throw new TaskControllerException(
                    $"this node's Docker Engine has no config-only network named {spec.Network} for network {create.Name}. "
                        + $"Run 'docker network create --config-only {spec.Network}' with this node's settings."
                );
            create.EnableIPv6 = source.EnableIPv6;
            create.Options = source.Options;
            create.IPAM = source.IPAM;
            return;
        }

        create.EnableIPv6 = spec.Ipv6Enabled;
        create.Options = (spec.DriverConfig?.Options ?? []).ToDictionary(StringComparer.Ordinal);
        create.IPAM = new IPAM
        {
            Driver = SwarmDefaults.IpamDriver,
            Config =
            [
                .. (spec.Ipam?.Configs ?? []).Select(static c => new IPAMConfig
                {
                    Subnet = c.Subnet,
                    IPRange = c.Range,
                    Gateway = c.Gateway,
                    AuxAddress = c.Reserved.ToDictionary(StringComparer.Ordinal),
                }),
            ],
        };
    }
}
