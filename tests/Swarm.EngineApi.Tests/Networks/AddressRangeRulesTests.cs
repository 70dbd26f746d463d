// SPDX-License-Identifier: Apache-2.0
using Swarm.EngineApi.Http;
using Swarm.EngineApi.Networks;

namespace Swarm.EngineApi.Tests.Networks;

public sealed class AddressRangeRulesTests
{
    [Theory]
    [InlineData("10.0.1.0/24", "10.0.1.128/25", "10.0.1.1")]
    [InlineData("0.0.0.0/24", "", "")]
    [InlineData("fd00::/64", "fd00::/80", "fd00::1")]
    public void Check_ValidRange_IsAccepted(string subnet, string range, string gateway) => Check(subnet, range, gateway);

    [Theory]
    [InlineData("", "", "", "invalid subnet : invalid CIDR block notation")]
    [InlineData("10.1/16", "", "", "invalid subnet 10.1/16: invalid CIDR block notation")]
    [InlineData("10.0.1.0/33", "", "", "invalid subnet 10.0.1.0/33: invalid CIDR block notation")]
    [InlineData("10.0.1.7/24", "", "", "invalid subnet 10.0.1.7/24: it should be 10.0.1.0/24")]
    [InlineData("10.0.1.0/24", "x", "", "invalid ip-range x: invalid CIDR block notation")]
    [InlineData("10.0.1.0/24", "fd00::/80", "", "invalid ip-range fd00::/80: parent subnet is an IPv4 block")]
    [InlineData("10.0.1.0/24", "10.0.2.0/25", "", "invalid ip-range 10.0.2.0/25: parent subnet 10.0.1.0/24 doesn't contain ip-range")]
    [InlineData("10.0.1.0/24", "", "10.0.1", "invalid gateway 10.0.1: invalid address")]
    [InlineData("10.0.1.0/24", "", "fd00::1", "invalid gateway fd00::1: parent subnet is an IPv4 block")]
    [InlineData("10.0.1.0/24", "", "10.0.2.1", "invalid gateway 10.0.2.1: parent subnet 10.0.1.0/24 doesn't contain this address")]
    public void Check_OneProblem_HasDockersText(string subnet, string range, string gateway, string problem)
    {
        EngineApiException error = Assert.Throws<EngineApiException>(() => Check(subnet, range, gateway));

        Assert.Equal((400, $"invalid network config:\n{problem}"), (error.Status, error.Message));
    }

    [Fact]
    public void Check_SeveralProblems_AreAList()
    {
        EngineApiException error = Assert.Throws<EngineApiException>(() => Check("10.0.1.0/24", "10.0.1.1/16", "x"));

        Assert.Equal(
            """
            invalid network config:
            * invalid ip-range 10.0.1.1/16: CIDR block is bigger than its parent subnet 10.0.1.0/24
            * invalid ip-range 10.0.1.1/16: it should be 10.0.0.0/16
            * invalid gateway x: invalid address
            """,
            error.Message
        );
    }

    [Fact]
    public void Check_Ipv6RangeOfANetworkWithoutIpv6_IsIgnored() =>
        AddressRangeRules.Check(
            new DockerAddressManagement { Config = [new DockerAddressRange { Subnet = "fd00::1/64" }] },
            hasIpv6: false
        );

    private static void Check(string subnet, string range, string gateway) =>
        AddressRangeRules.Check(
            new DockerAddressManagement
            {
                Config =
                [
                    new DockerAddressRange
                    {
                        Subnet = subnet,
                        IpRange = range,
                        Gateway = gateway,
                    },
                ],
            },
            hasIpv6: true
        );
}
