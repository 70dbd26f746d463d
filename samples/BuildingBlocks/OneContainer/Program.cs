// SPDX-License-Identifier: Apache-2.0
// Runs a container to completion using the same steps as a node. Locates the Docker Engine the same way as the docker CLI.
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Runtime;
using Swarm.Runtime.Docker;

if (args is not [var image, .. var command])
{
    Console.Error.WriteLine("usage: OneContainer IMAGE [COMMAND...]");
    return 2;
}

const string NodeId = "one-container";
await using var executor = new DockerExecutor(new DockerExecutorOptions { NodeId = NodeId });
var task = new ClusterTask
{
    Id = IIdGenerator.Default.NewId(),
    Annotations = new() { Name = "one-container" },
    NodeId = NodeId,
    Spec = new()
    {
        Container = new() { Image = image, Command = { command } },
    },
};
try
{
    // Remove any container left behind by a killed run.
    await executor.ReconcileAsync(knownTaskIds: []);
    await using ITaskController controller = executor.CreateController(task, ITaskDependencies.None);
    try
    {
        await controller.PrepareAsync();
        await controller.StartAsync();
        await controller.WaitAsync();
    }
    finally
    {
        await controller.RemoveAsync();
    }
}
catch (TaskControllerException e)
{
    Console.Error.WriteLine(e.Message);
    return 1;
}

Console.WriteLine("the container has completed");
return 0;
