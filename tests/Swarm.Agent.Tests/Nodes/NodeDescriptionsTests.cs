// SPDX-License-Identifier: Apache-2.0
using Swarm.Agent.Nodes;
using Swarm.Api;
using Swarm.Runtime;

namespace Swarm.Agent.Tests;

public sealed class NodeDescriptionsTests
{
    [Fact]
    public void Merge_SeveralExecutors_UnitesPluginsAndTakesTheFirstKnownAmounts()
    {
        var first = new NodeDescription
        {
            Resources = new Resources { MemoryBytes = 5 },
            Engine = new EngineDescription { Plugins = { RuntimePlugins.Describe("process") }, Labels = { ["a"] = "1" } },
        };
        var second = new NodeDescription
        {
            Hostname = "h",
            Platform = new Platform { Os = "linux" },
            Resources = new Resources { MemoryBytes = 6, NanoCpus = 7 },
            Engine = new EngineDescription
            {
                EngineVersion = "1",
                Labels = { ["a"] = "2", ["b"] = "3" },
                Plugins = { RuntimePlugins.Describe("inproc"), RuntimePlugins.Describe("process") },
            },
        };
        NodeDescription merged = NodeDescriptions.Merge([first, second]);
        Assert.Equal(
            ("h", "linux", 5L, 7L),
            (merged.Hostname, merged.Platform.Os, merged.Resources.MemoryBytes, merged.Resources.NanoCpus)
        );
        Assert.Equal([RuntimePlugins.Describe("inproc"), RuntimePlugins.Describe("process")], merged.Engine.Plugins);
        Assert.Equal(("1", "1", "3"), (merged.Engine.EngineVersion, merged.Engine.Labels["a"], merged.Engine.Labels["b"]));
        Assert.Empty(second.Engine.Plugins.Except(merged.Engine.Plugins));
    }

    [Fact]
    public void Merge_GenericResources_AreUnitedWithoutCountingAKindTwice()
    {
        NodeDescription merged = NodeDescriptions.Merge([
            With(Named("gpu", "a"), Named("gpu", "b")),
            With(Named("gpu", "c"), Count("ssd", 2)),
        ]);

        Assert.Equal([Named("gpu", "a"), Named("gpu", "b"), Count("ssd", 2)], merged.Resources.Generic);

        static NodeDescription With(params GenericResource[] resources) => new() { Resources = new Resources { Generic = { resources } } };
        static GenericResource Named(string kind, string name) =>
            new()
            {
                NamedResourceSpec = new NamedGenericResource { Kind = kind, Value = name },
            };
        static GenericResource Count(string kind, long count) =>
            new()
            {
                DiscreteResourceSpec = new DiscreteGenericResource { Kind = kind, Value = count },
            };
    }

    // Images are selected by the node's platform, and the process executor reports a platform that no image has.
    [Fact]
    public void Merge_ProcessesAndContainers_HasThePlatformOfTheContainers()
    {
        var process = new NodeDescription
        {
            Platform = new Platform { Os = "Linux" },
            Engine = new EngineDescription { Plugins = { RuntimePlugins.Describe("process") } },
        };
        var docker = new NodeDescription
        {
            Platform = new Platform { Os = "linux" },
            Engine = new EngineDescription { Plugins = { RuntimePlugins.Describe("docker") } },
        };

        Assert.Equal("linux", NodeDescriptions.Merge([process, docker]).Platform.Os);
        Assert.Equal("linux", NodeDescriptions.Merge([docker, process]).Platform.Os);
        Assert.Equal("Linux", NodeDescriptions.Merge([process]).Platform.Os);
    }
}
