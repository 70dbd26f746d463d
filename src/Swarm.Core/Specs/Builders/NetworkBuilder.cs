// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Globalization;
using System.Net;
using System.Net.Sockets;
using Swarm.Api;
using Swarm.Core.Internal;

namespace Swarm.Core;

/// <summary>
/// Builds the spec of a network. You can use a builder wherever a <see cref="NetworkSpec"/> is
/// required. Not thread-safe.
/// </summary>
/// <example><c>NetworkBuilder.Overlay("back").Subnet("10.5.0.0/24").Attachable()</c></example>
public sealed class NetworkBuilder
{
    private readonly NetworkSpec _spec;

    /// <remarks>Only for other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public NetworkBuilder(NetworkSpec spec) => _spec = spec;

    /// <summary>Builds the spec. See <see cref="Build"/>.</summary>
    public static implicit operator NetworkSpec(NetworkBuilder builder) => builder.Build();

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

    /// <summary>Builds and validates the spec.</summary>
    /// <returns>A new message. Later changes of this builder do not change it.</returns>
    /// <exception cref="SwarmException">
    /// A setting is not valid. <see cref="SwarmException.Reason"/> is the id of a rule in <see cref="SpecRules"/>.
    /// </exception>
    public NetworkSpec Build()
    {
        NetworkSpec spec = _spec.Clone();
        SpecValidator.Validate(spec);
        return spec;
    }

    /// <summary>Changes the message directly. Use this method for settings that have no other method.</summary>
    /// <param name="change">Changes the message in place.</param>
    /// <returns>This builder.</returns>
    public NetworkBuilder Change(Action<NetworkSpec> change)
    {
        ArgumentNullException.ThrowIfNull(change);
        change(_spec);
        return this;
    }

    /// <summary>
    /// Sets a subnet. A network can have one IPv4 subnet and one IPv6 subnet. An IPv6 subnet also enables IPv6. If the network has only an
    /// IPv6 subnet, the cluster adds an IPv4 subnet. For a network without IPv4, then call <c>Change(n => n.Ipv6Enabled = false)</c>.
    /// </summary>
    /// <param name="subnet">The first address and the prefix length, for example <c>10.5.0.0/24</c>.</param>
    /// <param name="gateway">An address for the gateway. Default: the first address after the start of the subnet.</param>
    /// <param name="range">The part of the subnet from which tasks get their addresses. Default: the complete subnet.</param>
    /// <returns>This builder.</returns>
    public NetworkBuilder Subnet(string subnet, string? gateway = null, string? range = null)
    {
        ArgumentNullException.ThrowIfNull(subnet);
        bool isIpv6 = IPNetwork.TryParse(subnet, out IPNetwork parsed) && parsed.BaseAddress.AddressFamily == AddressFamily.InterNetworkV6;
        (_spec.Ipam ??= new IPAMOptions()).Configs.Add(
            new IPAMConfig
            {
                Family = isIpv6 ? IPAMConfig.Types.AddressFamily.Ipv6 : IPAMConfig.Types.AddressFamily.Ipv4,
                Subnet = subnet,
                Gateway = gateway ?? "",
                Range = range ?? "",
            }
        );
        _spec.Ipv6Enabled |= isIpv6;
        return this;
    }

    /// <summary>Reserves an address of the last subnet, for example for a router. Tasks do not get this address.</summary>
    /// <param name="name">The name of the address.</param>
    /// <param name="address">The IP address.</param>
    /// <returns>This builder.</returns>
    /// <exception cref="InvalidOperationException">The network has no subnet yet.</exception>
    public NetworkBuilder Reserve(string name, string address)
    {
        IPAMConfig last = _spec.Ipam?.Configs.LastOrDefault()
            ?? throw new InvalidOperationException("The network has no subnet yet. Call Subnet first.");
        last.Reserved[name] = address;
        return this;
    }

    /// <summary>Gives tasks also IPv6 addresses.</summary>
    /// <returns>This builder.</returns>
    public NetworkBuilder Ipv6()
    {
        _spec.Ipv6Enabled = true;
        return this;
    }

    /// <summary>Separates the network from the outside: its tasks reach only each other.</summary>
    /// <returns>This builder.</returns>
    public NetworkBuilder Internal()
    {
        _spec.Internal = true;
        return this;
    }

    /// <summary>Lets users attach their own containers, for example with <c>docker run --network NAME</c>.</summary>
    /// <returns>This builder.</returns>
    public NetworkBuilder Attachable()
    {
        _spec.Attachable = true;
        return this;
    }

    /// <summary>Encrypts the traffic between nodes.</summary>
    /// <returns>This builder.</returns>
    public NetworkBuilder Encrypted() => Option(NetworkObjects.EncryptedOption, "");

    /// <summary>Sets the size of the largest packet.</summary>
    /// <param name="bytes">The MTU, from 626 to 65485 bytes. Default: what fits on the link between the nodes.</param>
    /// <returns>This builder.</returns>
    public NetworkBuilder Mtu(int bytes) => Option(NetworkObjects.MtuOption, bytes.ToString(CultureInfo.InvariantCulture));

    /// <summary>Sets an option of the network driver.</summary>
    /// <param name="name">The name of the option, for example <c>com.docker.network.driver.mtu</c>.</param>
    /// <param name="value">The value. Can be empty.</param>
    /// <returns>This builder.</returns>
    public NetworkBuilder Option(string name, string value)
    {
        (_spec.DriverConfig ??= new Driver { Name = NetworkObjects.Overlay }).Options[name] = value;
        return this;
    }

    /// <summary>Sets a label of the network.</summary>
    /// <param name="name">The name of the label.</param>
    /// <param name="value">The value. Can be empty.</param>
    /// <returns>This builder.</returns>
    public NetworkBuilder Label(string name, string value)
    {
        (_spec.Annotations ??= new Annotations()).Labels[name] = value;
        return this;
    }

    private static NetworkBuilder Create(string name, NetworkSpec spec)
    {
        ArgumentNullException.ThrowIfNull(name);
        spec.Annotations = new Annotations { Name = name };
        spec.DriverConfig = new Driver { Name = NetworkObjects.Overlay };
        return new NetworkBuilder(spec);
    }
}
