// SPDX-License-Identifier: Apache-2.0
using static Swarm.Core.SwarmErrorCode;

namespace Swarm.Core;

/// <content>Rules of networks, and of the networks of a service.</content>
public static partial class SpecRules
{
    /// <summary>Containers of users cannot join the network for published ports.</summary>
    public static readonly SpecRule NetworkIngressAttachable = new(
        "network-ingress-attachable",
        InvalidArgument,
        "ingress network cannot be attachable"
    );

    /// <summary>The network none and egress policies are valid, and no other setting defeats them. Arguments: the problem.</summary>
    public static readonly SpecRule NetworkIsolation = new("network-isolation", InvalidArgument, "{0}");

    /// <summary>Only the cluster sets the label of predefined networks. Arguments: the label.</summary>
    public static readonly SpecRule NetworkPredefinedLabel = new(
        "network-predefined-label",
        PermissionDenied,
        "label {0} is for internally created predefined networks and cannot be applied by users"
    );

    /// <summary>The network for published ports uses the driver overlay.</summary>
    public static readonly SpecRule NetworkIngressDriver = new(
        "network-ingress-driver",
        Unimplemented,
        "only overlay driver is currently supported for ingress network"
    );

    /// <summary>The driver of a network is overlay, bridge, ipvlan or macvlan. Arguments: the driver.</summary>
    public static readonly SpecRule NetworkDriver = new("network-driver", InvalidArgument, "plugin {0} not supported");

    /// <summary>Only networks that exist on each node separately get their settings from there. Arguments: the name of the settings.</summary>
    public static readonly SpecRule NetworkSettingsSource = new(
        "network-settings-source",
        InvalidArgument,
        "an overlay network cannot have the settings {0} of the nodes: use the driver bridge, ipvlan or macvlan"
    );

    /// <summary>The driver for the addresses of a network is "default". Arguments: the driver.</summary>
    public static readonly SpecRule NetworkAddressDriver = new("network-address-driver", InvalidArgument, "plugin {0} not supported");

    /// <summary>A subnet has an address and the length of its prefix. Arguments: the subnet.</summary>
    public static readonly SpecRule NetworkSubnet = new("network-subnet", InvalidArgument, "ipam configuration: invalid subnet {0}");

    /// <summary>Machines can route all addresses of a subnet. Arguments: the subnet.</summary>
    public static readonly SpecRule NetworkSubnetRoutable = new(
        "network-subnet-routable",
        InvalidArgument,
        "subnet {0} contains loopback, link-local, multicast or reserved addresses: use a private range, such as 10.5.0.0/24"
    );

    /// <summary>A subnet of an overlay network has at least 8 addresses. Arguments: the subnet, and the longest prefix.</summary>
    public static readonly SpecRule NetworkSubnetSize = new(
        "network-subnet-size",
        InvalidArgument,
        "subnet {0} has too few addresses: use a prefix length of at most {1}"
    );

    /// <summary>The subnets of a network do not overlap. Arguments: the two subnets.</summary>
    public static readonly SpecRule NetworkSubnetsSeparate = new(
        "network-subnets-separate",
        InvalidArgument,
        "subnets {0} and {1} overlap: use separate subnets"
    );

    /// <summary>An overlay network has at most one IPv4 subnet and one IPv6 subnet. Arguments: two subnets of the same kind.</summary>
    public static readonly SpecRule NetworkSubnetKinds = new(
        "network-subnet-kinds",
        InvalidArgument,
        "an overlay network can have one IPv4 subnet and one IPv6 subnet, but not both {0} and {1}: "
            + "use one larger subnet, or two networks"
    );

    /// <summary>The range for tasks has an address and the length of its prefix. Arguments: the range.</summary>
    public static readonly SpecRule NetworkRange = new("network-range", InvalidArgument, "ipam configuration: invalid range {0}");

    /// <summary>The range for tasks is a part of the subnet. Arguments: the subnet and the range.</summary>
    public static readonly SpecRule NetworkRangeInSubnet = new(
        "network-range-in-subnet",
        InvalidArgument,
        "ipam configuration: subnet {0} does not contain range {1}"
    );

    /// <summary>The gateway is an IP address. Arguments: the gateway.</summary>
    public static readonly SpecRule NetworkGateway = new("network-gateway", InvalidArgument, "ipam configuration: invalid gateway {0}");

    /// <summary>The gateway is in the subnet. Arguments: the subnet and the gateway.</summary>
    public static readonly SpecRule NetworkGatewayInSubnet = new(
        "network-gateway-in-subnet",
        InvalidArgument,
        "ipam configuration: subnet {0} does not contain gateway {1}"
    );

    /// <summary>An address that tasks must not get is in the subnet. Arguments: the subnet, and the address.</summary>
    public static readonly SpecRule NetworkReserved = new(
        "network-reserved",
        InvalidArgument,
        "subnet {0} does not contain the reserved address {1}"
    );

    /// <summary>The MTU is from 626 to 65485 bytes. Arguments: the driver option, its value, the lowest and the highest MTU.</summary>
    public static readonly SpecRule NetworkMtu = new(
        "network-mtu",
        InvalidArgument,
        "driver option {0}={1} is not valid: use a number from {2} to {3}"
    );

    /// <summary>The label with more options of a published port has a valid value. Arguments: the label and its value.</summary>
    public static readonly SpecRule PublishLabel = new(
        "publish-label",
        InvalidArgument,
        "label {0}={1} is not valid: use local, address=IP or keep-address=false, or several of them separated by commas"
    );
}
