// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Ext;

namespace Swarm.Agent.Networking.Tests.Docker;

public class EngineNetworkMappingTests
{
    [Theory]
    [InlineData("10.0.1.0/24", "swarm-n1")]
    [InlineData("fd00:1::/64", "default")]
    public void Create_AttachableNetwork_UsesTheAddressDriverOfTheNodeOnlyWithIPv4(string subnet, string driver)
    {
        NodeNetwork network = FakeContainerHost.Create("net1", "back", isAttachable: true);
        network.Network.Ipam.Configs[0].Subnet = subnet;

        Assert.Equal(driver, EngineNetworkMapping.Create("swarm-n1", network, []).AddressDriver);
    }
}
