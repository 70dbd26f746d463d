// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Core.Internal;
using Swarm.Manager.Tests.Orchestration.Support;
using NodeState = Swarm.Api.NodeStatus.Types.State;

namespace Swarm.Manager.Tests.Orchestration;

/// <summary>Tests what happens to a node's tasks after its process exits.</summary>
public sealed class EndedProgramTests
{
    [Theory]
    [InlineData(RuntimeNames.InProcess, "n2")]
    [InlineData(RuntimeNames.Process, "n1")]
    [InlineData(RuntimeNames.Docker, "n1")]
    public async Task ProgramEnds_OnlyTasksInsideItAreReplaced_WithoutADelay(string runtime, string expectedNode)
    {
        await using var world = new World();
        void Describe(Api.Objects.Node node) =>
            node.Description.Engine = new EngineDescription
            {
                EngineVersion = "1",
                Plugins =
                {
                    new PluginDescription { Type = RuntimeNames.PluginType, Name = runtime },
                },
            };
        ServiceSpec spec = TestSpecs.Replicated("web", 1);
        spec.Task = runtime == RuntimeNames.Docker ? spec.Task : new TaskSpec { Generic = new GenericRuntimeSpec { Kind = runtime } };
        world.AddNode("n1", Describe);
        string id = world.CreateService(spec);
        world.RunAgents();
        world.AddNode("n2", Describe);

        world.TakeDown("n1", NodeState.Disconnected);
        world.ChangeNode("n1", static n =>
            n.WithStatus(
                new NodeStatus { State = NodeState.Disconnected, Message = StatusText.Create("any words", StatusReason.NodeExited) }
            )
        );
        world.RunAgents();

        Assert.Equal(expectedNode, Assert.Single(world.Running(id)).NodeId);
    }

    [Theory]
    [InlineData(RuntimeNames.InProcess, "first", TaskState.Running)]
    [InlineData(RuntimeNames.InProcess, "second", TaskState.Shutdown)]
    [InlineData(RuntimeNames.Process, "second", TaskState.Running)]
    public async Task Node_Returns_ATaskIsReinstatedOnlyIfItCanHaveSurvived(string runtime, string instance, TaskState expected)
    {
        await using var world = new World();
        EngineDescription Describe(string process) =>
            new()
            {
                EngineVersion = "1",
                Labels = { [NodeProcesses.InstanceLabel] = process },
                Plugins =
                {
                    new PluginDescription { Type = RuntimeNames.PluginType, Name = runtime },
                },
            };
        ServiceSpec spec = TestSpecs.Replicated("web", 1);
        spec.Task = new TaskSpec { Generic = new GenericRuntimeSpec { Kind = runtime } };
        world.AddNode("n1", node => node.Description.Engine = Describe("first"));
        string id = world.CreateService(spec);
        world.RunAgents();
        string lost = Assert.Single(world.Running(id)).Id;

        world.TakeDown("n1");
        world.ChangeNode("n1", node =>
        {
            Api.Objects.Node returned = node.Clone();
            returned.Description.Engine = Describe(instance);
            returned.Status.State = NodeState.Ready;
            return returned;
        });

        Assert.Equal(expected, world.Get(lost).DesiredState);
    }
}
