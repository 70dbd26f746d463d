// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using System.Net;
using System.Net.Sockets;
using Swarm.Api;
using Swarm.Core.Internal;

namespace Swarm.Core;

/// <summary>Validates network specs without accessing the store.</summary>
internal static class NetworkSpecValidator
{
    // The 576 bytes that every IPv4 host must accept (RFC 791), plus tunnel headers.
    private const int MinMtu = 626;
    private const int MaxMtu = 65_485;
    private const int MaxIpv6SubnetSize = 125;

    // The host driver is omitted because only the predefined host network can use it.
    private static readonly string[] _drivers = [NetworkObjects.Overlay, NetworkObjects.Bridge, "ipvlan", "macvlan"];

    /// <summary>Rejects a spec that violates a rule.</summary>
    public static void Validate(NetworkSpec? spec)
    {
        SpecRules.SpecPresent.Require(spec is not null, "network");
        CommonValidator.SpecSize(spec!, "network");
        SpecRules.NetworkIngressAttachable.Require(!spec!.Attachable || !spec.Ingress);
        CommonValidator.ServiceName(spec.Annotations);
        SpecRules.NetworkPredefinedLabel.Require(
            !spec.Annotations!.Labels.ContainsKey(NetworkObjects.PredefinedLabel),
            NetworkObjects.PredefinedLabel
        );
        Driver(spec);
        CommonValidator.Driver(spec.Ipam?.Driver);
        string addressDriver = spec.Ipam?.Driver?.Name ?? SwarmDefaults.IpamDriver;
        SpecRules.NetworkAddressDriver.Require(
            string.Equals(addressDriver, SwarmDefaults.IpamDriver, StringComparison.OrdinalIgnoreCase),
            addressDriver
        );
        Subnets(spec);
    }

    private static void Driver(NetworkSpec spec)
    {
        SpecRules.NetworkIngressDriver.Require(!spec.Ingress || IsOverlay(spec));
        CommonValidator.Driver(spec.DriverConfig);
        SpecRules.NetworkSettingsSource.Require(spec.Network.Length == 0 || !IsOverlay(spec), spec.Network);
        if (spec.DriverConfig is not { } driver)
        {
            return;
        }

        SpecRules.NetworkDriver.Require(Array.IndexOf(_drivers, driver.Name) >= 0, driver.Name);
        if (driver.Options.TryGetValue(NetworkObjects.MtuOption, out string? mtu))
        {
            bool isNumber = int.TryParse(mtu, NumberStyles.None, CultureInfo.InvariantCulture, out int bytes);
            SpecRules.NetworkMtu.Require(isNumber && bytes is >= MinMtu and <= MaxMtu, NetworkObjects.MtuOption, mtu, MinMtu, MaxMtu);
        }
    }

    private static bool IsOverlay(NetworkSpec spec) => spec.DriverConfig is null || spec.DriverConfig.Name == NetworkObjects.Overlay;

    private static void Subnets(NetworkSpec spec)
    {
        bool isOverlay = IsOverlay(spec);
        var subnets = new List<IPNetwork>();
        var kinds = new Dictionary<AddressFamily, string>();
        foreach (IPAMConfig config in spec.Ipam?.Configs ?? [])
        {
            bool isRange = IPNetwork.TryParse(config.Subnet, out IPNetwork subnet);
            SpecRules.NetworkSubnet.Require(isRange, config.Subnet);
            SpecRules.NetworkSubnetRoutable.Require(
                ClusterNetworkRules.IsSizeOnly(subnet) || ClusterNetworkRules.IsRoutable(subnet),
                config.Subnet
            );
            bool isIpv6 = subnet.BaseAddress.AddressFamily == AddressFamily.InterNetworkV6;
            int size = isIpv6 ? MaxIpv6SubnetSize : ClusterNetworkRules.MaxSubnetSize;
            SpecRules.NetworkSubnetSize.Require(!isOverlay || subnet.PrefixLength <= size, config.Subnet, size);
            Addresses(config, subnet);
            if (!ClusterNetworkRules.IsSizeOnly(subnet))
            {
                foreach (IPNetwork other in subnets)
                {
                    SpecRules.NetworkSubnetsSeparate.Require(!IpRanges.Overlap(other, subnet), other, subnet);
                }

                subnets.Add(subnet);
            }

            // A node's load balancer has one address per address family, so tasks in a second subnet would get no connections.
            AddressFamily kind = subnet.BaseAddress.AddressFamily;
            bool isFirst = kinds.TryAdd(kind, config.Subnet);
            SpecRules.NetworkSubnetKinds.Require(!isOverlay || isFirst, kinds[kind], config.Subnet);
        }
    }

    private static void Addresses(IPAMConfig config, IPNetwork subnet)
    {
        if (config.Range.Length > 0)
        {
            bool isRange = IPNetwork.TryParse(config.Range, out IPNetwork range);
            SpecRules.NetworkRange.Require(isRange, config.Range);
            SpecRules.NetworkRangeInSubnet.Require(IpRanges.Contains(subnet, range), config.Subnet, config.Range);
        }

        if (config.Gateway.Length > 0)
        {
            bool isAddress = IPAddress.TryParse(config.Gateway, out IPAddress? gateway);
            SpecRules.NetworkGateway.Require(isAddress, config.Gateway);
            SpecRules.NetworkGatewayInSubnet.Require(subnet.Contains(gateway!), config.Subnet, config.Gateway);
        }

        foreach (string reserved in config.Reserved.Values)
        {
            SpecRules.NetworkReserved.Require(
                IPAddress.TryParse(reserved, out IPAddress? address) && subnet.Contains(address),
                config.Subnet,
                reserved
            );
        }
    }
}
