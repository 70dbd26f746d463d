// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;

namespace Swarm.Runtime.Process.Tests;

[Level(TestLevel.Long)]
public sealed class TemplateTests
{
    [Fact]
    public async Task Task_WithTemplates_HasTheSameValuesAsAContainer()
    {
        await using var fixture = new ExecutorFixture();
        await fixture.Executor.ConfigureAsync(
            new Node
            {
                Id = "n1",
                Description = new NodeDescription { Hostname = "named" },
            }
        );
        ProcessSpec spec = ExecutorFixture.Shell("echo \"$WHERE {{.Task.Slot}}\"; cat \"$SWARM_CONFIGS_DIR/c\"");
        spec.Env.Add("WHERE={{.Service.Name}}.{{.Task.Slot}} on {{.Node.Hostname}} ({{.Node.Platform.OS}})");
        ClusterTask task = fixture.Task(spec);
        task.Spec.ResourceReferences.Add(new ResourceReference { ResourceId = "c1", ResourceType = ResourceType.Config });
        ITaskController controller = fixture.Executor.CreateController(
            task,
            new OneConfig("slot {{.Task.Slot}}, {{env `A`}}{{config `c`}}")
        );

        await controller.PrepareAsync(TestContext.Current.CancellationToken);
        await controller.StartAsync(TestContext.Current.CancellationToken);
        await controller.WaitAsync(TestContext.Current.CancellationToken);

        Assert.Equal(
            ["web.3 on named (linux) {{.Task.Slot}}", "slot 3, slot {{.Task.Slot}}, {{env `A`}}{{config `c`}}"],
            await ExecutorFixture.LogsAsync(controller)
        );
    }

    [Fact]
    public async Task Task_WithConfigInVariable_GetsItsData()
    {
        await using var fixture = new ExecutorFixture();
        ProcessSpec spec = ExecutorFixture.Shell("echo \"$GREETING\"");
        spec.Env.Add("GREETING={{config `c`}}!");
        ClusterTask task = fixture.Task(spec);
        task.Spec.ResourceReferences.Add(new ResourceReference { ResourceId = "c1", ResourceType = ResourceType.Config });
        ITaskController controller = fixture.Executor.CreateController(task, new OneConfig("hello from {{.Task.Slot}}\n"));

        await controller.PrepareAsync(TestContext.Current.CancellationToken);
        await controller.StartAsync(TestContext.Current.CancellationToken);
        await controller.WaitAsync(TestContext.Current.CancellationToken);

        Assert.Equal(["hello from 3!"], await ExecutorFixture.LogsAsync(controller));
    }

    [Fact]
    public async Task Task_WithBadTemplate_IsRejectedWithItsPlace()
    {
        await using var fixture = new ExecutorFixture();
        ProcessSpec spec = ExecutorFixture.Shell("true");
        spec.Env.Add("WHERE=on {{.Nope}}");

        TaskControllerException error = await Assert.ThrowsAsync<TaskControllerException>(() =>
            fixture.Controller(spec).PrepareAsync(TestContext.Current.CancellationToken)
        );

        MessageAssert.Mentions(error.Message, "variable WHERE", "{{.Nope}}", "character 4", "does not exist");
    }

    [Fact]
    public async Task Task_WithReservedResources_GetsTheirNames()
    {
        await using var fixture = new ExecutorFixture();
        ClusterTask task = fixture.Task(ExecutorFixture.Shell("echo \"$DOCKER_RESOURCE_GPU $DOCKER_RESOURCE_LICENSE\""));
        task.AssignedGenericResources.Add([
            new GenericResource
            {
                NamedResourceSpec = new NamedGenericResource { Kind = "gpu", Value = "/dev/a" },
            },
            new GenericResource
            {
                NamedResourceSpec = new NamedGenericResource { Kind = "gpu", Value = "/dev/b" },
            },
            new GenericResource
            {
                DiscreteResourceSpec = new DiscreteGenericResource { Kind = "license", Value = 3 },
            },
        ]);
        ITaskController controller = fixture.Executor.CreateController(task, ITaskDependencies.None);

        await controller.PrepareAsync(TestContext.Current.CancellationToken);
        await controller.StartAsync(TestContext.Current.CancellationToken);
        await controller.WaitAsync(TestContext.Current.CancellationToken);

        Assert.Equal(["/dev/a,/dev/b 3"], await ExecutorFixture.LogsAsync(controller));
    }

    private sealed class OneConfig(string text) : ITaskDependencies
    {
        public Secret? GetSecret(string id) => null;

        public Config? GetConfig(string id) =>
            new()
            {
                Id = id,
                Spec = new ConfigSpec
                {
                    Annotations = new Annotations { Name = "c" },
                    Data = ByteString.CopyFromUtf8(text),
                    Templating = new Driver { Name = "golang" },
                },
            };
    }
}
