// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Core.Internal;

namespace Swarm.Hosting;

/// <summary>The first settings of a cluster. They have an effect only on the node that creates it. Not thread-safe.</summary>
public sealed class NewClusterOptions
{
    /// <summary>Gets or sets whether managers are locked from the start, if this node creates a cluster.</summary>
    /// <value>Default: false.</value>
    public bool AutoLock { get; set; }

    /// <summary>
    /// Gets or sets the external authorities that sign the certificates of nodes, if this node creates a cluster. They must have the root
    /// certificate and the key of the new cluster, or name their own root certificate.
    /// </summary>
    /// <value>Default: none. The managers sign the certificates.</value>
    public IReadOnlyList<ExternalCA> ExternalAuthorities { get; set; } = [];

    /// <summary>
    /// Gets or sets the ranges from which networks get their IPv4 subnets, if this node creates a cluster.
    /// Networks can also request a subnet. Use ranges that nothing else in your network uses.
    /// </summary>
    /// <value>Default: <c>10.0.0.0/8</c>.</value>
    public IReadOnlyList<string> AddressPools { get; set; } = [AddressPoolRules.Default];

    /// <summary>
    /// Gets or sets the prefix length of the IPv4 subnets from <see cref="AddressPools"/>, if this node creates a cluster. A subnet with
    /// the prefix length 24 has addresses for about 250 tasks.
    /// </summary>
    /// <value>Default: 24. From 8 to 29.</value>
    public int SubnetSize { get; set; } = AddressPoolRules.DefaultSubnetSize;

    /// <summary>Gets or sets the UDP port for traffic between tasks on different nodes, if this node creates a cluster.</summary>
    /// <value>Default: 4789. From 1024 to 49151.</value>
    public int DataPathPort { get; set; } = (int)DataPath.DefaultPort;

    internal NewClusterOptions Copy()
    {
        var copy = (NewClusterOptions)MemberwiseClone();
        copy.ExternalAuthorities = [.. ExternalAuthorities];
        copy.AddressPools = [.. AddressPools];
        return copy;
    }
}
