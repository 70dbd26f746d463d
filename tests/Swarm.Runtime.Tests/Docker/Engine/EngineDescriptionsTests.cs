// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Core.Internal;

namespace Swarm.Runtime.Docker.Tests.Engine;

public class EngineDescriptionsTests
{
    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Describe_EngineInfo_IsInTheDescription()
    {
        NodeDescription node = await DescribeAsync(
            """
            {
              "Name": "host", "ServerVersion": "20.10.24", "OSType": "windows", "Architecture": "aarch64", "NCPU": 3, "MemTotal": 4096,
              "Labels": ["rack=a=1", "ssd", "empty="],
              "Plugins": {
                "Volume": ["vieux", "local"], "Network": ["overlay", "bridge", "swarm-n1a2b3c4"], "Authorization": ["guard"], "Log": ["syslog", "json-file"]
              },
              "GenericResources": [
                { "NamedResourceSpec": { "Kind": "GPU", "Value": "UUID-1" } },
                { "NamedResourceSpec": { "Kind": "GPU", "Value": "UUID-2" } },
                { "DiscreteResourceSpec": { "Kind": "SSD", "Value": 3 } },
                {}
              ]
            }
            """
        );

        Assert.Equal("host", node.Hostname);
        Assert.Equal(new Platform { Os = "windows", Architecture = "aarch64" }, node.Platform);
        Assert.Equal((3_000_000_000, 4096), (node.Resources.NanoCpus, node.Resources.MemoryBytes));
        Assert.Equal("20.10.24", node.Engine.EngineVersion);
        Assert.Equal(
            [
                ("empty", ""),
                ("rack", "a=1"),
                ("ssd", ""),
                (EngineFeature.VersionLabel, "1.41"),
                (EngineVolumes.IdentitiesLabel, ""),
                (EngineVolumes.Label, ""),
            ],
            node.Engine.Labels.Select(static l => (l.Key, l.Value)).OrderBy(static l => l.Key, StringComparer.Ordinal)
        );
        Assert.Equal(
            [
                ("Runtime", "docker"),
                ("Volume", "local"),
                ("Volume", "vieux"),
                ("Network", "bridge"),
                ("Authorization", "guard"),
                ("Log", "json-file"),
                ("Log", "syslog"),
            ],
            node.Engine.Plugins.Select(static p => (p.Type, p.Name))
        );
        Assert.Equal([Named("GPU", "UUID-1"), Named("GPU", "UUID-2"), Counted("SSD", 3)], node.Resources.Generic);
    }

    [Fact]
    public async Task Describe_IncompleteEngineInfo_IsLinuxWithoutResources()
    {
        NodeDescription node = await DescribeAsync("""{"Labels":null,"Plugins":{"Volume":null},"GenericResources":null}""");

        Assert.Equal(new Platform { Os = "linux" }, node.Platform);
        Assert.Equal(new Resources(), node.Resources);
        Assert.Equal(
            [EngineFeature.VersionLabel, EngineVolumes.IdentitiesLabel, EngineVolumes.Label],
            node.Engine.Labels.Keys.Order(StringComparer.Ordinal)
        );
        Assert.Equal("docker", Assert.Single(node.Engine.Plugins).Name);
    }

    private static async Task<NodeDescription> DescribeAsync(string info)
    {
        await using var fake = new FakeEngine(call => call.JsonAsync(info));
        await using var executor = new DockerExecutor(fake.Options());
        NodeDescription node = await executor.DescribeAsync(Cancel);
        Assert.True(node.Engine.Labels.Remove(NodeCapabilities.Label(NodeCapabilities.NoNetwork)));
        Assert.True(node.Engine.Labels.Remove(NodeCapabilities.Label(NodeCapabilities.Domains)));
        Assert.True(node.Engine.Labels.Remove(NodeCapabilities.Label(PublishedService.LoopbackCapability)));

        // This one depends on the user who runs the tests.
        node.Engine.Labels.Remove(NodeCapabilities.Label(NodeCapabilities.Egress));
        return node;
    }

    private static GenericResource Named(string kind, string value) =>
        new()
        {
            NamedResourceSpec = new() { Kind = kind, Value = value },
        };

    private static GenericResource Counted(string kind, long value) =>
        new()
        {
            DiscreteResourceSpec = new() { Kind = kind, Value = value },
        };
}
