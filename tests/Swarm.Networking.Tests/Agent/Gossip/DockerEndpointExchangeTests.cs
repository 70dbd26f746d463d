// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.Logging.Abstractions;
using Swarm.Testing;

namespace Swarm.Agent.Networking.Tests.Gossip;

public sealed class DockerEndpointExchangeTests
{
    [Fact]
    public void ReadContent_ManyChangesAtTheSameTime_ReadsTheContentOnce()
    {
        var loop = new SimulationLoop(1);
        SimulatedHost host = loop.AddHost("node");
        DockerEndpointExchange engines = DockerEndpointExchange.Create(
            new NodeNetworksOptions { StateDirectory = "unused", HasDockerGossip = true },
            static () => { },
            host,
            NullLoggerFactory.Instance
        )!;
        int reads = 0;

        for (int i = 0; i < 1000; i++)
        {
            engines.ReadContent(Read);
        }

        loop.RunFor(TimeSpan.FromSeconds(1));
        Assert.Equal(1, reads);

        engines.ReadContent(Read);
        loop.RunFor(TimeSpan.FromSeconds(1));
        Assert.Equal(2, reads);
        loop.Run(host.Create("test"), () => engines.DisposeAsync().AsTask(), TestLimits.Hang);

        LocalContent? Read()
        {
            reads++;
            return null;
        }
    }
}
