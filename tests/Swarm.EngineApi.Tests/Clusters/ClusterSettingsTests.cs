// SPDX-License-Identifier: Apache-2.0
using Swarm.EngineApi.Clusters;
using Swarm.Hosting;

namespace Swarm.EngineApi.Tests.Clusters;

public sealed class ClusterSettingsTests
{
    // The Docker CLI sends 0.0.0.0:2377 if the user doesn't specify an address.
    [Theory]
    [InlineData("0.0.0.0:2377", "", "0.0.0.0:2377")]
    [InlineData("0.0.0.0:2377", "10.0.0.1:4242", "10.0.0.1:4242")]
    [InlineData("10.0.0.2:2377", "10.0.0.1:4242", "10.0.0.2:2377")]
    public void Read_AddressOfTheClientAndOfTheNode_UserDecidesFirst(string sent, string own, string expected)
    {
        var created = new ClusterEntryOptions();
        ClusterSettings.Read(new DockerInitRequest { ListenAddr = sent }, own)(created);
        var joined = new ClusterEntryOptions();
        ClusterSettings.Read(new DockerJoinRequest { ListenAddr = sent }, own)(joined);

        Assert.Equal((expected, expected), (created.Listen, joined.Listen));
    }
}
