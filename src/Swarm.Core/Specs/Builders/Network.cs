// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Core;

namespace Swarm.Specs;

/// <summary>Creates builders for the specs of networks.</summary>
/// <example><c>Network.Overlay("back").Subnet("10.5.0.0/24").Attachable()</c></example>
public static class Network
{
    /// <summary>Creates a network that connects tasks on all nodes.</summary>
    /// <param name="name">The name: up to 63 letters, digits, '-' and '_'.</param>
    /// <returns>A builder. Without further settings, the cluster selects the addresses.</returns>
    public static NetworkBuilder Overlay(string name) => Create(name, new NetworkSpec());

    /// <summary>
    /// Creates the network for published ports. Each new cluster has this network, so use this method only after you removed it.
    /// </summary>
    /// <param name="name">The name. Default: <c>ingress</c>.</param>
    /// <returns>A builder.</returns>
    public static NetworkBuilder Ingress(string name = NetworkObjects.Ingress) => Create(name, new NetworkSpec { Ingress = true });

    private static NetworkBuilder Create(string name, NetworkSpec spec)
    {
        ArgumentNullException.ThrowIfNull(name);
        spec.Annotations = new Annotations { Name = name };
        spec.DriverConfig = new Driver { Name = NetworkObjects.Overlay };
        return new NetworkBuilder(spec);
    }
}
