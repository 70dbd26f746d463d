// SPDX-License-Identifier: Apache-2.0
using System.Net;
using Swarm.Core.Internal;

namespace Swarm.Core.Tests;

/// <summary>Tests address range validation.</summary>
public sealed class AddressPoolRulesTests
{
    [Fact]
    public void Validate_SeparatePools_AreAccepted()
    {
        ClusterNetworkRules.ValidatePools([ClusterNetworkRules.DefaultPool], ClusterNetworkRules.DefaultSubnetSize);
        ClusterNetworkRules.ValidatePools(["10.20.0.0/16", "10.21.0.0/16", "192.168.7.0/29"], ClusterNetworkRules.MaxSubnetSize);
    }

    [Theory]
    [InlineData("", 24, "a cluster needs 1 to 64 address pools, but 0 were set")]
    [InlineData("10.20.0.0/16", 30, "subnet size is out of range: 30")]
    [InlineData("10.20.0.0/16", 7, "subnet size is out of range: 7")]
    [InlineData("10.20.0.0", 24, "'10.20.0.0' is not a valid address pool")]
    [InlineData("fd00::/8", 24, "the address pool fd00::/8 is not an IPv4 range")]
    [InlineData("10.20.0.0/25", 24, "the address pool 10.20.0.0/25 is smaller than one subnet (/24)")]
    [InlineData("127.0.0.0/16", 24, "the address pool 127.0.0.0/16 contains loopback, multicast or other special addresses")]
    [InlineData("10.20.0.0/16 10.0.0.0/8", 24, "the address pools 10.20.0.0/16 and 10.0.0.0/8 overlap")]
    [InlineData("10.20.0.0/16 10.20.0.0/16", 24, "the address pools 10.20.0.0/16 and 10.20.0.0/16 overlap")]
    public void Validate_WrongValue_IsRejectedWithOneClearLine(string pools, int subnetSize, string message)
    {
        string[] all = pools.Split(' ', StringSplitOptions.RemoveEmptyEntries);

        SwarmException error = Assert.Throws<SwarmException>(() => ClusterNetworkRules.ValidatePools(all, subnetSize));

        Assert.Equal(SwarmErrorCode.InvalidArgument, error.Code);
        Assert.StartsWith(message, error.Message, StringComparison.Ordinal);
        Assert.DoesNotContain('\n', error.Message);
    }

    [Theory]
    [InlineData("10.0.0.0/8", "10.5.0.0/24", true, true)]
    [InlineData("10.5.0.0/24", "10.0.0.0/8", true, false)]
    [InlineData("10.5.0.0/24", "10.5.0.0/24", true, true)]
    [InlineData("10.5.0.0/24", "10.5.1.0/24", false, false)]
    [InlineData("0.0.0.0/0", "::/0", false, false)]
    [InlineData("fd00::/8", "fd00:5::/64", true, true)]
    public void IpRanges_AreCompared(string first, string second, bool overlap, bool contains)
    {
        IPNetwork one = IPNetwork.Parse(first);
        IPNetwork two = IPNetwork.Parse(second);

        Assert.Equal((overlap, overlap), (IpRanges.Overlap(one, two), IpRanges.Overlap(two, one)));
        Assert.Equal(contains, IpRanges.Contains(one, two));
    }

    [Theory]
    [InlineData("0.0.0.0/26", true)]
    [InlineData("::/64", true)]
    [InlineData("10.0.0.0/26", false)]
    public void IsSizeOnly_SubnetThatStartsWithZero_IsTrue(string subnet, bool isSizeOnly) =>
        Assert.Equal(isSizeOnly, ClusterNetworkRules.IsSizeOnly(IPNetwork.Parse(subnet)));

    [Theory]
    [InlineData(1023)]
    [InlineData(49152)]
    public void ValidatePort_OutOfRange_IsRejected(int port)
    {
        ClusterNetworkRules.ValidateTunnelPort(1024);
        ClusterNetworkRules.ValidateTunnelPort(49151);

        SwarmException error = Assert.Throws<SwarmException>(() => ClusterNetworkRules.ValidateTunnelPort(port));
        Assert.Contains($"but is {port}", error.Message, StringComparison.Ordinal);
    }
}
