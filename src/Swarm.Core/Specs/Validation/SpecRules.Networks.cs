// SPDX-License-Identifier: Apache-2.0
using static Swarm.Core.SwarmErrorCode;

namespace Swarm.Core;

/// <content>Rules for networks and service networking.</content>
public static partial class SpecRules
{
    /// <summary>The ingress network must not be attachable.</summary>
    public static readonly SpecRule NetworkIngressAttachable = new(
        "network-ingress-attachable",
        InvalidArgument,
        "ingress network cannot be attachable"
    );

    /// <summary>
    /// Network isolation (the <c>none</c> network or an egress policy) must be valid and not undermined by other settings. Argument: the
    /// error.
    /// </summary>
    public static readonly SpecRule NetworkIsolation = new("network-isolation", InvalidArgument, "{0}");

    /// <summary>Only the cluster may label a network as predefined. Argument: the label.</summary>
    public static readonly SpecRule NetworkPredefinedLabel = new(
        "network-predefined-label",
        PermissionDenied,
        "label {0} is for internally created predefined networks and cannot be applied by users"
    );

    /// <summary>The ingress network must use the overlay driver.</summary>
    public static readonly SpecRule NetworkIngressDriver = new(
        "network-ingress-driver",
        Unimplemented,
        "only overlay driver is currently supported for ingress network"
    );

    /// <summary>The network driver must be overlay, bridge, ipvlan or macvlan. Argument: the driver.</summary>
    public static readonly SpecRule NetworkDriver = new("network-driver", InvalidArgument, "plugin {0} not supported");

    /// <summary>Only node-local networks may take their configuration from the node. Argument: the configuration name.</summary>
    public static readonly SpecRule NetworkSettingsSource = new(
        "network-settings-source",
        InvalidArgument,
        "an overlay network cannot use the node-local configuration {0}: use the driver bridge, ipvlan or macvlan"
    );

    /// <summary>The IPAM driver must be "default". Argument: the driver.</summary>
    public static readonly SpecRule NetworkAddressDriver = new("network-address-driver", InvalidArgument, "plugin {0} not supported");

    /// <summary>A subnet must be in CIDR notation. Argument: the subnet.</summary>
    public static readonly SpecRule NetworkSubnet = new("network-subnet", InvalidArgument, "ipam configuration: invalid subnet {0}");

    /// <summary>A subnet must contain only routable addresses. Argument: the subnet.</summary>
    public static readonly SpecRule NetworkSubnetRoutable = new(
        "network-subnet-routable",
        InvalidArgument,
        "subnet {0} contains loopback, link-local, multicast or reserved addresses: use a private range, such as 10.5.0.0/24"
    );

    /// <summary>An overlay subnet must have at least 8 addresses. Arguments: the subnet and the maximum prefix length.</summary>
    public static readonly SpecRule NetworkSubnetSize = new(
        "network-subnet-size",
        InvalidArgument,
        "subnet {0} has too few addresses: use a prefix length of at most {1}"
    );

    /// <summary>A network's subnets must not overlap. Arguments: the two subnets.</summary>
    public static readonly SpecRule NetworkSubnetsSeparate = new(
        "network-subnets-separate",
        InvalidArgument,
        "subnets {0} and {1} overlap: use separate subnets"
    );

    /// <summary>An overlay network can have at most one IPv4 and one IPv6 subnet. Arguments: the two conflicting subnets.</summary>
    public static readonly SpecRule NetworkSubnetKinds = new(
        "network-subnet-kinds",
        InvalidArgument,
        "an overlay network can have one IPv4 subnet and one IPv6 subnet, but not both {0} and {1}: "
            + "use one larger subnet, or two networks"
    );

    /// <summary>The task address range must be in CIDR notation. Argument: the range.</summary>
    public static readonly SpecRule NetworkRange = new("network-range", InvalidArgument, "ipam configuration: invalid range {0}");

    /// <summary>The task address range must be within the subnet. Arguments: the subnet and the range.</summary>
    public static readonly SpecRule NetworkRangeInSubnet = new(
        "network-range-in-subnet",
        InvalidArgument,
        "ipam configuration: subnet {0} does not contain range {1}"
    );

    /// <summary>The gateway must be an IP address. Argument: the gateway.</summary>
    public static readonly SpecRule NetworkGateway = new("network-gateway", InvalidArgument, "ipam configuration: invalid gateway {0}");

    /// <summary>The gateway must be within the subnet. Arguments: the subnet and the gateway.</summary>
    public static readonly SpecRule NetworkGatewayInSubnet = new(
        "network-gateway-in-subnet",
        InvalidArgument,
        "ipam configuration: subnet {0} does not contain gateway {1}"
    );

    /// <summary>A reserved address must be within the subnet. Arguments: the subnet and the address.</summary>
    public static readonly SpecRule NetworkReserved = new(
        "network-reserved",
        InvalidArgument,
        "subnet {0} does not contain the reserved address {1}"
    );

    /// <summary>The MTU must be from 626 to 65485 bytes. Arguments: the driver option, its value, the minimum and the maximum.</summary>
    public static readonly SpecRule NetworkMtu = new(
        "network-mtu",
        InvalidArgument,
        "driver option {0}={1} is not valid: use a number from {2} to {3}"
    );

    /// <summary>A published port's options label must be valid. Arguments: the label and its value.</summary>
    public static readonly SpecRule PublishLabel = new(
        "publish-label",
        InvalidArgument,
        "label {0}={1} is not valid: use local, address=IP or keep-address=false, or several of them separated by commas"
    );
}
