// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Core.Internal;
using AddressFamily = Swarm.Api.IPAMConfig.Types.AddressFamily;

namespace Swarm.Core.Tests;

/// <summary>Tests the network builder and the string formats for networks.</summary>
public sealed class NetworkTests
{
    [Fact]
    public void Overlay_WithoutSettings_LetsTheClusterChoose()
    {
        NetworkSpec spec = NetworkBuilder.Overlay("back");

        Assert.Equal(
            new NetworkSpec
            {
                Annotations = new Annotations { Name = "back" },
                DriverConfig = new Driver { Name = "overlay" },
            },
            spec
        );
    }

    [Fact]
    public void Overlay_WithAllSettings_HasThem()
    {
        NetworkSpec spec = NetworkBuilder
            .Overlay("back")
            .Subnet("10.5.0.0/24", gateway: "10.5.0.254", range: "10.5.0.128/25")
            .Subnet("fd00:5::/64")
            .Internal()
            .Attachable()
            .Encrypted()
            .Mtu(1400)
            .Label("tier", "data");

        Assert.Equal(
            new NetworkSpec
            {
                Annotations = new Annotations { Name = "back", Labels = { ["tier"] = "data" } },
                DriverConfig = new Driver
                {
                    Name = "overlay",
                    Options = { ["encrypted"] = "", ["com.docker.network.driver.mtu"] = "1400" },
                },
                Internal = true,
                Attachable = true,
                Ipv6Enabled = true,
                Ipam = new IPAMOptions
                {
                    Configs =
                    {
                        new IPAMConfig
                        {
                            Family = AddressFamily.Ipv4,
                            Subnet = "10.5.0.0/24",
                            Gateway = "10.5.0.254",
                            Range = "10.5.0.128/25",
                        },
                        new IPAMConfig { Family = AddressFamily.Ipv6, Subnet = "fd00:5::/64" },
                    },
                },
            },
            spec
        );
    }

    [Fact]
    public void Ingress_HasItsNameAndPurpose()
    {
        NetworkSpec spec = NetworkBuilder.Ingress().Subnet("10.9.0.0/24");

        Assert.Equal(("ingress", true), (spec.Annotations.Name, spec.Ingress));
    }

    [Fact]
    public void Build_InvalidSetting_IsRejectedWithItsRule()
    {
        Assert.Equal(SpecRules.NameForm.Id, Assert.Throws<SwarmException>(static () => NetworkBuilder.Overlay("a b").Build()).Reason);
        Assert.Equal(
            SpecRules.NetworkMtu.Id,
            Assert.Throws<SwarmException>(static () => NetworkBuilder.Overlay("a").Mtu(100).Build()).Reason
        );
        Assert.Equal(
            SpecRules.NetworkSubnet.Id,
            Assert.Throws<SwarmException>(static () => NetworkBuilder.Overlay("a").Subnet("10.5.0.0").Build()).Reason
        );
    }

    [Fact]
    public void Build_Result_DoesNotFollowLaterChanges()
    {
        NetworkBuilder builder = NetworkBuilder.Overlay("back");
        NetworkSpec first = builder.Build();

        builder.Label("a", "b").Configure(static n => n.Internal = true);

        Assert.Empty(first.Annotations.Labels);
        Assert.False(first.Internal);
    }
}
