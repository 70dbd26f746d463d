// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core.Internal;
using State = Swarm.Api.NodeStatus.Types.State;

namespace Swarm.Manager.Tests.Dispatching;

public sealed class NodeInstancesTests
{
    // A letter opens a session, "-" is a closed connection, and "!" means DOWN.
    [Theory]
    [InlineData("a b", "")]
    [InlineData("a b c", "")]
    [InlineData("a - b - a", "")]
    [InlineData("a b a", "b")]
    [InlineData("a b a -", "b")]
    [InlineData("a b a !", "")]
    [InlineData("a b c a", "bc")]
    [InlineData("a b a - c", "b")]
    public void Sessions_OnlyAnOlderProgramThatReturnsProvesACopy(string events, string copies)
    {
        var node = new Node { Status = new NodeStatus() };
        foreach (string next in events.Split(' '))
        {
            node.Description = next is "-" or "!" ? node.Description : NodeInstances.Complete(node, Describe(next));
            if (next == "-")
            {
                node.Status.State = State.Disconnected;
            }
            else if (next == "!")
            {
                node.Status.State = State.Down;
            }
            else
            {
                node.Status.State = State.Ready;
            }
        }

        Assert.Equal(copies, string.Concat("abcd".Where(id => NodeInstances.IsClone(node, Describe($"{id}")))));
    }

    [Theory]
    [InlineData(State.Ready, "other", true)]
    [InlineData(State.Disconnected, "other", true)]
    [InlineData(State.Unknown, "other", true)]
    [InlineData(State.Ready, "first", false)]
    [InlineData(State.Down, "other", false)]
    public void NewProgram_OnAnotherMachineOfTheVolumePlugin_IsACopyUntilTheNodeIsDown(State state, string machine, bool isCopy)
    {
        var node = new Node
        {
            Status = new NodeStatus { State = state },
            Description = Describe("a"),
        };
        node.Description.CsiInfo.Add(new NodeCSIInfo { PluginName = "disks", NodeId = "first" });
        NodeDescription sent = Describe("b");
        sent.CsiInfo.Add(new NodeCSIInfo { PluginName = "disks", NodeId = machine });

        Assert.Equal(isCopy, NodeInstances.IsClone(node, sent));
    }

    private static NodeDescription Describe(string instance) =>
        new() { Engine = new EngineDescription { Labels = { [NodeProcesses.InstanceLabel] = instance } } };
}
