// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Core.Internal;

namespace Swarm.Core.Tests;

public sealed class LastDescriptionTests
{
    private static readonly PluginDescription Docker = new() { Type = RuntimeNames.PluginType, Name = RuntimeNames.Docker };
    private static readonly PluginDescription Process = new() { Type = RuntimeNames.PluginType, Name = RuntimeNames.Process };

    private static readonly NodeDescription Last = new()
    {
        Hostname = "old",
        Platform = new Platform { Os = "linux", Architecture = "x86_64" },
        Resources = new Resources
        {
            NanoCpus = 4,
            MemoryBytes = 8,
            Generic = { Count("gpu", 2), Count("disk", 3) },
        },
        Engine = new EngineDescription
        {
            EngineVersion = "28.5",
            Labels =
            {
                ["zone"] = "a",
                [NodeProblems.Label] = "disk full",
                [ReportedAddress.DataPathLabel] = "10.0.0.1",
            },
            Plugins = { Docker, Process, NetworkObjects.DescribeDriver("overlay"), NetworkObjects.DescribeDriver("macvlan") },
        },
    };

    [Fact]
    public void Complete_EngineHasNotResponded_AddsWhatItReportedEarlier()
    {
        var now = new NodeDescription
        {
            Hostname = "new",
            Resources = new Resources { Generic = { Count("gpu", 1) } },
            Engine = new EngineDescription { Labels = { ["zone"] = "b" }, Plugins = { Docker, NetworkObjects.DescribeDriver("overlay") } },
        };
        NodeDescription copy = now.Clone();

        NodeDescription result = now.Complete(Last);

        Assert.Equal(copy, now);
        Assert.Equal(
            ("new", Last.Platform, 4, 8),
            (result.Hostname, result.Platform, result.Resources.NanoCpus, result.Resources.MemoryBytes)
        );
        Assert.Equal([Count("gpu", 1), Count("disk", 3)], result.Resources.Generic);
        Assert.Equal("28.5", result.Engine.EngineVersion);
        Assert.Equal(
            ["swarm.ext.v1.data-path-address=10.0.0.1", "zone=b"],
            result.Engine.Labels.Select(static l => $"{l.Key}={l.Value}").Order()
        );
        Assert.Equal([Docker, NetworkObjects.DescribeDriver("overlay"), NetworkObjects.DescribeDriver("macvlan")], result.Engine.Plugins);
    }

    [Fact]
    public void IsComplete_IsFalseOnlyWhileTheContainerEngineIsUnknown()
    {
        Assert.True(Last.IsComplete());
        Assert.True(new NodeDescription { Engine = new EngineDescription { Plugins = { Process } } }.IsComplete());
        Assert.False(new NodeDescription { Engine = new EngineDescription { Plugins = { Process, Docker } } }.IsComplete());
        Assert.False(new NodeDescription { Hostname = "restored" }.IsComplete());
        Assert.False(((NodeDescription?)null).IsComplete());
    }

    private static GenericResource Count(string kind, long value) =>
        new()
        {
            DiscreteResourceSpec = new DiscreteGenericResource { Kind = kind, Value = value },
        };
}
