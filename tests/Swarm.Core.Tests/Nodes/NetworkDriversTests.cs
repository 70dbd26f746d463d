// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core.Internal;

namespace Swarm.Core.Tests;

/// <summary>Tests what managers infer from a node's plugins.</summary>
public sealed class NetworkDriversTests
{
    [Fact]
    public void HasNetworkDriver_NodeWithoutDescription_IsFalse()
    {
        Assert.False(new Node().HasNetworkDriver(NetworkObjects.Overlay));
        Assert.False(new Node { Description = new NodeDescription() }.HasNetworkDriver(NetworkObjects.Overlay));
    }

    [Fact]
    public void HasNetworkDriver_OtherTypeOrName_IsFalse()
    {
        Node node = NodeWith(
            new PluginDescription { Type = "Volume", Name = "overlay" },
            new PluginDescription { Type = "Network", Name = "host" }
        );

        Assert.False(node.HasNetworkDriver(NetworkObjects.Overlay));
        Assert.True(node.HasNetworkDriver(NetworkObjects.Host));
    }

    [Fact]
    public void IsDockerEngine_NodeThatListsRuntimes_IsFalse()
    {
        PluginDescription overlay = NetworkObjects.DescribeDriver(NetworkObjects.Overlay);

        Assert.True(DockerWorkers.IsDockerEngine(NodeWith(overlay)));
        Assert.False(DockerWorkers.IsDockerEngine(NodeWith(overlay, new PluginDescription { Type = "Runtime", Name = "process" })));
        Assert.False(DockerWorkers.IsDockerEngine(NodeWith(NetworkObjects.DescribeDriver(NetworkObjects.Host))));
    }

    private static Node NodeWith(params PluginDescription[] plugins) =>
        new() { Description = new NodeDescription { Engine = new EngineDescription { Plugins = { plugins } } } };
}
