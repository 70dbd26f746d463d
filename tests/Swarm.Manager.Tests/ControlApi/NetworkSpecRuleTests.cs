// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Core;
using Swarm.Core.Internal;

namespace Swarm.Manager.Tests.ControlApi;

/// <summary>Tests the network validation rules that depend only on the spec.</summary>
public sealed class NetworkSpecRuleTests
{
    [Fact]
    public void NetworkIngressAttachable_Accepted()
    {
        Check(static n => n.Attachable = true);
        Check(static n => n.Ingress = true);
    }

    [Fact]
    public void NetworkIngressAttachable_Rejected() =>
        SpecRules.NetworkIngressAttachable.Rejects(static () => Check(static n => n.Attachable = n.Ingress = true));

    [Fact]
    public void NetworkPredefinedLabel_Accepted() => Check(static n => n.Annotations.Labels["com.docker.swarm.other"] = "true");

    [Fact]
    public void NetworkPredefinedLabel_Rejected() =>
        SpecRules.NetworkPredefinedLabel.Rejects(static () =>
            Check(static n => n.Annotations.Labels["com.docker.swarm.predefined"] = "false")
        );

    [Fact]
    public void NetworkIngressDriver_Accepted()
    {
        Check(static n => n.Ingress = true);
        Check(static n =>
        {
            n.Ingress = true;
            n.DriverConfig = new Driver { Name = "overlay" };
        });
    }

    [Fact]
    public void NetworkIngressDriver_Rejected() =>
        SpecRules.NetworkIngressDriver.Rejects(static () =>
            Check(static n =>
            {
                n.Ingress = true;
                n.DriverConfig = new Driver { Name = "bridge" };
            })
        );

    [Theory]
    [InlineData("overlay")]
    [InlineData("bridge")]
    [InlineData("ipvlan")]
    [InlineData("macvlan")]
    public void NetworkDriver_Accepted(string driver) => Check(n => n.DriverConfig = new Driver { Name = driver });

    [Theory]
    [InlineData("weave")]
    [InlineData("Overlay")]
    [InlineData("host")]
    public void NetworkDriver_Rejected(string driver) =>
        SpecRules.NetworkDriver.Rejects(() => Check(n => n.DriverConfig = new Driver { Name = driver }));

    [Fact]
    public void NetworkSettingsSource_Accepted() =>
        Check(static n =>
        {
            n.DriverConfig = new Driver { Name = "macvlan" };
            n.Network = "settings";
        });

    [Fact]
    public void NetworkSettingsSource_Rejected() =>
        SpecRules.NetworkSettingsSource.Rejects(static () => Check(static n => n.Network = "settings"));

    [Fact]
    public void NetworkAddressDriver_Accepted() => Check(static n => n.Ipam = new IPAMOptions { Driver = new Driver { Name = "default" } });

    [Fact]
    public void NetworkAddressDriver_Rejected() =>
        SpecRules.NetworkAddressDriver.Rejects(static () =>
            Check(static n => n.Ipam = new IPAMOptions { Driver = new Driver { Name = "infoblox" } })
        );

    [Theory]
    [InlineData("10.5.0.0/24")]
    [InlineData("fd00:5::/64")]
    public void NetworkSubnet_Accepted(string subnet) => CheckSubnets(new IPAMConfig { Subnet = subnet });

    [Theory]
    [InlineData("")]
    [InlineData("10.5.0.0")]
    [InlineData("10.5.0.0/33")]
    [InlineData("back")]
    public void NetworkSubnet_Rejected(string subnet) =>
        SpecRules.NetworkSubnet.Rejects(() => CheckSubnets(new IPAMConfig { Subnet = subnet }));

    [Theory]
    [InlineData("192.168.7.0/24")]
    [InlineData("0.0.0.0/26")]
    public void NetworkSubnetRoutable_Accepted(string subnet) => CheckSubnets(new IPAMConfig { Subnet = subnet });

    [Theory]
    [InlineData("127.0.0.0/24")]
    [InlineData("224.5.0.0/24")]
    [InlineData("fe80::/64")]
    public void NetworkSubnetRoutable_Rejected(string subnet) =>
        SpecRules.NetworkSubnetRoutable.Rejects(() => CheckSubnets(new IPAMConfig { Subnet = subnet }));

    [Fact]
    public void NetworkSubnetSize_Accepted()
    {
        CheckSubnets(new IPAMConfig { Subnet = "10.5.0.0/29" });
        Check(static n =>
        {
            n.DriverConfig = new Driver { Name = "macvlan" };
            n.Ipam = new IPAMOptions { Configs = { new IPAMConfig { Subnet = "10.5.0.0/30" } } };
        });
    }

    [Theory]
    [InlineData("10.5.0.0/30")]
    [InlineData("fd00:5::/126")]
    public void NetworkSubnetSize_Rejected(string subnet) =>
        SpecRules.NetworkSubnetSize.Rejects(() => CheckSubnets(new IPAMConfig { Subnet = subnet }));

    [Fact]
    public void NetworkSubnetsSeparate_Accepted()
    {
        CheckSubnets(new IPAMConfig { Subnet = "10.5.0.0/24" }, new IPAMConfig { Subnet = "fd00:5::/64" });
        Check(static n =>
        {
            n.DriverConfig = new Driver { Name = "macvlan" };
            n.Ipam = new IPAMOptions
            {
                Configs =
                {
                    new IPAMConfig { Subnet = "10.5.0.0/24" },
                    new IPAMConfig { Subnet = "10.5.1.0/24" },
                },
            };
        });
    }

    [Fact]
    public void NetworkSubnetsSeparate_Rejected() =>
        SpecRules.NetworkSubnetsSeparate.Rejects(static () =>
            CheckSubnets(new IPAMConfig { Subnet = "10.5.1.0/24" }, new IPAMConfig { Subnet = "10.5.0.0/16" })
        );

    [Fact]
    public void NetworkSubnetKinds_Accepted() => NetworkSubnetsSeparate_Accepted();

    [Theory]
    [InlineData("10.5.0.0/24", "10.5.1.0/24")]
    [InlineData("fd00:5::/64", "fd00:6::/64")]
    [InlineData("0.0.0.0/24", "0.0.0.0/26")]
    public void NetworkSubnetKinds_Rejected(string first, string second) =>
        SpecRules.NetworkSubnetKinds.Rejects(() => CheckSubnets(new IPAMConfig { Subnet = first }, new IPAMConfig { Subnet = second }));

    [Fact]
    public void NetworkRange_Accepted() => CheckSubnets(new IPAMConfig { Subnet = "10.5.0.0/24", Range = "10.5.0.128/25" });

    [Fact]
    public void NetworkRange_Rejected() =>
        SpecRules.NetworkRange.Rejects(static () => CheckSubnets(new IPAMConfig { Subnet = "10.5.0.0/24", Range = "10.5.0.128" }));

    [Fact]
    public void NetworkRangeInSubnet_Accepted() => CheckSubnets(new IPAMConfig { Subnet = "10.5.0.0/24", Range = "10.5.0.0/24" });

    [Theory]
    [InlineData("10.6.0.0/25")]
    [InlineData("10.5.0.0/16")]
    [InlineData("fd00:5::/64")]
    public void NetworkRangeInSubnet_Rejected(string range) =>
        SpecRules.NetworkRangeInSubnet.Rejects(() => CheckSubnets(new IPAMConfig { Subnet = "10.5.0.0/24", Range = range }));

    [Fact]
    public void NetworkGateway_Accepted() => CheckSubnets(new IPAMConfig { Subnet = "10.5.0.0/24", Gateway = "10.5.0.254" });

    [Fact]
    public void NetworkGateway_Rejected() =>
        SpecRules.NetworkGateway.Rejects(static () => CheckSubnets(new IPAMConfig { Subnet = "10.5.0.0/24", Gateway = "router" }));

    [Fact]
    public void NetworkGatewayInSubnet_Accepted() => NetworkGateway_Accepted();

    [Fact]
    public void NetworkGatewayInSubnet_Rejected() =>
        SpecRules.NetworkGatewayInSubnet.Rejects(static () =>
            CheckSubnets(new IPAMConfig { Subnet = "10.5.0.0/24", Gateway = "10.5.1.1" })
        );

    [Fact]
    public void NetworkReserved_Accepted() => CheckSubnets(new IPAMConfig { Subnet = "10.5.0.0/24", Reserved = { ["nas"] = "10.5.0.9" } });

    [Theory]
    [InlineData("10.6.0.9")]
    [InlineData("nas.example")]
    public void NetworkReserved_Rejected(string address) =>
        SpecRules.NetworkReserved.Rejects(() => CheckSubnets(new IPAMConfig { Subnet = "10.5.0.0/24", Reserved = { ["nas"] = address } }));

    [Theory]
    [InlineData("626")]
    [InlineData("65485")]
    public void NetworkMtu_Accepted(string mtu) => Check(n => n.DriverConfig = WithMtu(mtu));

    [Theory]
    [InlineData("625")]
    [InlineData("65486")]
    [InlineData("-1")]
    [InlineData("")]
    [InlineData("99999999999")]
    public void NetworkMtu_Rejected(string mtu) => SpecRules.NetworkMtu.Rejects(() => Check(n => n.DriverConfig = WithMtu(mtu)));

    [Theory]
    [InlineData("local")]
    [InlineData("address=10.0.0.5")]
    [InlineData("local,address=fd00::5")]
    public void PublishLabel_Accepted(string value) => Specs.Check(s => Publish(s, value));

    [Theory]
    [InlineData("yes")]
    [InlineData("address=web")]
    [InlineData("local address=10.0.0.5")]
    public void PublishLabel_Rejected(string value) => SpecRules.PublishLabel.Rejects(() => Specs.Check(s => Publish(s, value)));

    private static void Check(Action<NetworkSpec> bend)
    {
        var spec = new NetworkSpec { Annotations = new Annotations { Name = "back" } };
        bend(spec);
        SpecValidator.Validate(spec);
    }

    private static void CheckSubnets(params IPAMConfig[] subnets) => Check(n => n.Ipam = new IPAMOptions { Configs = { subnets } });

    private static Driver WithMtu(string mtu) => new() { Name = "overlay", Options = { ["com.docker.network.driver.mtu"] = mtu } };

    private static void Publish(ServiceSpec spec, string value)
    {
        spec.Endpoint = new EndpointSpec
        {
            Ports =
            {
                new PortConfig { TargetPort = 80, PublishedPort = 8080 },
            },
        };
        spec.Annotations.Labels["swarm.ext.v1.publish.80-tcp"] = value;
    }
}
