// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;

namespace Swarm.Scheduler.Tests;

/// <summary>A pending task is retried only after a relevant kind of change, so each kind must be reported correctly.</summary>
public sealed class NodeDifferenceTests
{
    public static TheoryData<string, NodeChangeKinds, Action<Node>> Changes =>
        new()
        {
            { "state", NodeChangeKinds.Readiness, n => n.Status.State = NodeStatus.Types.State.Down },
            { "availability", NodeChangeKinds.Readiness, n => n.Spec.Availability = NodeSpec.Types.Availability.Pause },
            { "cpus", NodeChangeKinds.Capacity, n => n.Description.Resources.NanoCpus++ },
            { "memory", NodeChangeKinds.Capacity, n => n.Description.Resources.MemoryBytes-- },
            { "generic", NodeChangeKinds.Capacity, n => n.Description.Resources.Generic.Add(Make.Named("gpu", "u1")) },
            {
                "plugins",
                NodeChangeKinds.Plugins,
                n => n.Description.Engine.Plugins.Add(new PluginDescription { Type = "Log", Name = "x" })
            },
            { "role", NodeChangeKinds.Attributes, n => n.Role = NodeRole.Manager },
            { "address", NodeChangeKinds.Attributes, n => n.Status.Addr = "10.0.0.2" },
            { "hostname", NodeChangeKinds.Attributes, n => n.Description.Hostname = "other" },
            { "platform", NodeChangeKinds.Attributes, n => n.Description.Platform.Os = "windows" },
            { "node label", NodeChangeKinds.Attributes, n => n.Spec.Annotations.Labels["zone"] = "a" },
            { "engine label", NodeChangeKinds.Attributes, n => n.Description.Engine.Labels["zone"] = "a" },
            { "engine version", NodeChangeKinds.None, n => n.Description.Engine.EngineVersion = "2" },
            { "message", NodeChangeKinds.None, n => n.Status.Message = "hello" },
        };

    [Theory]
    [MemberData(nameof(Changes))]
    public void AddOrUpdateNode_OneThingChanged_TellsOnWhichSide(string what, NodeChangeKinds expected, Action<Node> change)
    {
        Node node = Make.Node("a");
        NodeSet set = Make.Nodes(node);
        Node changed = node.Clone();
        change(changed);

        Assert.True(expected == set.AddOrUpdateNode(changed).Kinds, what);
        Assert.Equal(expected, set.AddOrUpdateNode(node).Kinds);
    }
}
