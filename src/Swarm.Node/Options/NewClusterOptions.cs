// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Core.Internal;

namespace Swarm.Hosting;

/// <summary>The initial settings for a new cluster. They apply only on the node that creates it. Not thread-safe.</summary>
public sealed class NewClusterOptions
{
    /// <summary>Gets or sets whether a new cluster is created with manager autolock enabled.</summary>
    /// <value>The default is false.</value>
    public bool AutoLock { get; set; }

    /// <summary>
    /// Gets or sets the external CAs that sign node certificates in a new cluster. Each must either hold the cluster's root certificate and
    /// key or specify its own root certificate.
    /// </summary>
    /// <value>Empty by default, in which case the managers sign certificates.</value>
    public IReadOnlyList<ExternalCA> ExternalCas { get; set; } = [];

    /// <summary>
    /// Gets or sets the ranges from which a new cluster allocates IPv4 subnets to networks that don't specify one. Choose ranges that are
    /// unused elsewhere on your network.
    /// </summary>
    /// <value>The default is <c>10.0.0.0/8</c>.</value>
    public IReadOnlyList<string> AddressPools { get; set; } = [ClusterNetworkRules.DefaultPool];

    /// <summary>
    /// Gets or sets the prefix length of the IPv4 subnets that a new cluster allocates from <see cref="AddressPools"/>. A /24 subnet has
    /// room for about 250 tasks.
    /// </summary>
    /// <value>From 8 to 29. The default is 24.</value>
    public int SubnetSize { get; set; } = ClusterNetworkRules.DefaultSubnetSize;

    /// <summary>Gets or sets the UDP port that a new cluster uses for traffic between tasks on different nodes.</summary>
    /// <value>From 1024 to 49151. The default is 4789.</value>
    public int DataPathPort { get; set; } = (int)ClusterNetworkRules.DefaultTunnelPort;

    internal NewClusterOptions Copy()
    {
        var copy = (NewClusterOptions)MemberwiseClone();
        copy.ExternalCas = [.. ExternalCas];
        copy.AddressPools = [.. AddressPools];
        return copy;
    }
}
