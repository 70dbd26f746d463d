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
/// The networks of the cluster that exist on each node separately, for example with the driver <c>bridge</c>. The engine selects their
/// addresses. Pure functions.
/// </summary>
internal static class LocalNetworks
{
    /// <summary>Gets the networks of a task. The predefined networks are not included, because each engine has them.</summary>
    public static IEnumerable<ContainerNetwork> Of(ClusterTask task) =>
        from attachment in task.Networks
        let network = attachment.Network
        where network?.Spec is not null && network.IsNodeLocal() && !IsPredefined(network)
        select new ContainerNetwork(network.Id, network.Spec.Annotations?.Name ?? network.Id, network.GetDriver(), [])
        {
            Definition = network.Spec,
        };

    /// <summary>Gets whether each engine has a network.</summary>
    public static bool IsPredefined(Network network) =>
        network.Spec.Annotations?.Labels is { } labels
        && labels.TryGetValue(NetworkObjects.PredefinedLabel, out string value)
        && value == "true";

    /// <summary>Adds the settings of the user to the parameters for a new network.</summary>
    /// <param name="create">The parameters. They change.</param>
    /// <param name="spec">The definition of the network.</param>
    /// <param name="existing">All networks of the engine. One of them can contain the settings for this node.</param>
    /// <exception cref="TaskControllerException">Fatal: the engine does not have the network with the settings.</exception>
    public static void Complete(NetworksCreateParameters create, NetworkSpec spec, IReadOnlyCollection<NetworkResponse> existing)
    {
        create.EnableIPv4 = null;
        create.Internal = spec.Internal;
        if (spec.Network.Length > 0)
        {
            // An engine rejects labels together with a reference to the settings. So the settings are copied.
            NetworkResponse source = existing.FirstOrDefault(n => n.ConfigOnly && n.Name == spec.Network)
                ?? throw new TaskControllerException(
                    $"the Docker Engine of this node has no settings named {spec.Network} for the network {create.Name}. "
                        + $"Run 'docker network create --config-only {spec.Network}' with the settings of this node."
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
