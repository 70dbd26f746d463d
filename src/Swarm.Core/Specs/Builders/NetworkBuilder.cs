// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Globalization;
using System.Net;
using System.Net.Sockets;
using Swarm.Api;
using Swarm.Core.Internal;

namespace Swarm.Core;

/// <summary>Builds a network spec. The builder converts implicitly to <see cref="NetworkSpec"/>. Not thread-safe.</summary>
/// <example><c>NetworkBuilder.Overlay("back").Subnet("10.5.0.0/24").Attachable()</c></example>
public sealed class NetworkBuilder
{
    private readonly NetworkSpec _spec;

    /// <remarks>Intended for use by other Swarm packages only.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public NetworkBuilder(NetworkSpec spec) => _spec = spec;

    /// <summary>Builds the spec. See <see cref="Build"/>.</summary>
    public static implicit operator NetworkSpec(NetworkBuilder builder) => builder.Build();

    /// <summary>Defines an overlay network, which connects tasks across nodes.</summary>
    /// <param name="name">The name: up to 63 letters, digits, '-' and '_'.</param>
    /// <returns>A new builder. By default, the cluster allocates the subnet.</returns>
    public static NetworkBuilder Overlay(string name) => Create(name, new NetworkSpec());

    /// <summary>
    /// Defines the ingress network, which carries published ports. Every cluster starts with one, so this is needed only if you have
    /// removed it.
    /// </summary>
    /// <param name="name">The network name. The default is <c>ingress</c>.</param>
    /// <returns>A builder.</returns>
    public static NetworkBuilder Ingress(string name = NetworkObjects.Ingress) => Create(name, new NetworkSpec { Ingress = true });

    /// <summary>Builds and validates the spec.</summary>
    /// <returns>A new spec, unaffected by later changes to this builder.</returns>
    /// <exception cref="SwarmException">
    /// A setting is invalid. <see cref="SwarmException.Reason"/> identifies the violated rule in <see cref="SpecRules"/>.
    /// </exception>
    public NetworkSpec Build()
    {
        NetworkSpec spec = _spec.Clone();
        SpecValidator.Validate(spec);
        return spec;
    }

    /// <summary>Modifies the underlying spec directly, for settings that the builder does not expose.</summary>
    /// <param name="change">A callback that modifies the spec in place.</param>
    /// <returns>This builder.</returns>
    public NetworkBuilder Configure(Action<NetworkSpec> change)
    {
        ArgumentNullException.ThrowIfNull(change);
        change(_spec);
        return this;
    }

    /// <summary>
    /// Adds a subnet. A network can have one IPv4 and one IPv6 subnet. Adding an IPv6 subnet enables IPv6, and the cluster still allocates
    /// an IPv4 subnet if none is specified. For an IPv6-only network, follow this call with <c>Configure(n => n.Ipv6Enabled = false)</c>.
    /// </summary>
    /// <param name="subnet">The subnet in CIDR notation, for example <c>10.5.0.0/24</c>.</param>
    /// <param name="gateway">The gateway address. Defaults to the subnet's first host address.</param>
    /// <param name="range">The range from which task addresses are allocated. Defaults to the whole subnet.</param>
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

    /// <summary>
    /// Reserves an address in the most recently added subnet, for example for a router, so that it is never assigned to a task.
    /// </summary>
    /// <param name="name">A name for the reservation.</param>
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

    /// <summary>Enables IPv6 addresses for tasks, in addition to IPv4.</summary>
    /// <returns>This builder.</returns>
    public NetworkBuilder Ipv6()
    {
        _spec.Ipv6Enabled = true;
        return this;
    }

    /// <summary>Isolates the network so that its tasks can reach only each other.</summary>
    /// <remarks>
    /// A task whose networks are all internal can't resolve outside names. If it publishes a port, it answers clients and joins the ingress
    /// network, but still can't connect to nodes or the outside.
    /// </remarks>
    /// <returns>This builder.</returns>
    public NetworkBuilder Internal()
    {
        _spec.Internal = true;
        return this;
    }

    /// <summary>Allows standalone containers to attach, for example with <c>docker run --network NAME</c>.</summary>
    /// <returns>This builder.</returns>
    public NetworkBuilder Attachable()
    {
        _spec.Attachable = true;
        return this;
    }

    /// <summary>Encrypts traffic between nodes.</summary>
    /// <returns>This builder.</returns>
    public NetworkBuilder Encrypted() => Option(NetworkObjects.EncryptedOption, "");

    /// <summary>Sets the maximum transmission unit (MTU).</summary>
    /// <param name="bytes">The MTU, from 626 to 65485 bytes. Defaults to the largest size that fits the link between nodes.</param>
    /// <returns>This builder.</returns>
    public NetworkBuilder Mtu(int bytes) => Option(NetworkObjects.MtuOption, bytes.ToString(CultureInfo.InvariantCulture));

    /// <summary>Sets a network driver option.</summary>
    /// <param name="name">The name of the option, for example <c>com.docker.network.driver.mtu</c>.</param>
    /// <param name="value">The value. Can be empty.</param>
    /// <returns>This builder.</returns>
    public NetworkBuilder Option(string name, string value)
    {
        (_spec.DriverConfig ??= new Driver { Name = NetworkObjects.Overlay }).Options[name] = value;
        return this;
    }

    /// <summary>Sets a network label.</summary>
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
