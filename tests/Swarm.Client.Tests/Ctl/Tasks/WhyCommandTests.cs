// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;

namespace Swarm.Ctl.Tests;

/// <summary>Tests the output of <c>service why</c> and <c>task why</c>.</summary>
public sealed class WhyCommandTests
{
    [Fact]
    public async Task Why_EqualSlots_ArePrintedOnce()
    {
        await using TestManager manager = await TestManager.StartAsync();
        Service service = TestObjects.Service(replicas: 4);
        service.Spec.Task.Resources = new ResourceRequirements { Reservations = new Resources { MemoryBytes = 8L << 30 } };
        await manager.PutAsync(service);
        await manager.PutAsync(TestObjects.Node("n1", "node-1"));
        await manager.PutAsync(TestObjects.Task("t1", service));
        await manager.PutAsync(TestObjects.Task("t2", service, 2));
        await manager.PutAsync(TestObjects.Task("t3", service, 3, TaskState.Pending, ""));
        await manager.PutAsync(TestObjects.Task("t4", service, 4, TaskState.Pending, ""));

        string output = (await manager.CtlAsync("service", "why", "web")).Succeeded().Output;

        Assert.StartsWith(
            "web: 2 of 4 tasks are running.\n\nweb.1 and web.2 have no problems.\n\nweb.3 is waiting because ",
            output,
            StringComparison.Ordinal
        );
        Assert.EndsWith(
            """
            :
              node-1: 8 GiB of memory needed, none free
            What to do: Add a node with more free resources, or lower the service's reservations.
            The same applies to web.4.

            """,
            output,
            StringComparison.Ordinal
        );
        string all = (await manager.CtlAsync("service", "why", "web", "--all")).Succeeded().Output;
        Assert.Contains("\nweb.1 is running on node-1", all, StringComparison.Ordinal);
        Assert.Contains("\nweb.4 is waiting", all, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Why_Task_ShowsHowEarlierTasksEnded()
    {
        await using TestManager manager = await TestManager.StartAsync();
        Service service = TestObjects.Service(replicas: 1);
        await manager.PutAsync(service);
        await manager.PutAsync(TestObjects.Node("n1", "node-1"));
        foreach (string id in new[] { "t1", "t2" })
        {
            ClusterTask failed = TestObjects.Task(id, service, state: TaskState.Failed, err: "exit 3");
            failed.DesiredState = TaskState.Shutdown;
            failed.Status.Container = new ContainerStatus { ExitCode = 3 };
            await manager.PutAsync(failed);
        }

        await manager.PutAsync(TestObjects.Task("t3", service, state: TaskState.Starting));

        Assert.Equal(
            """
            web.1 is starting on node-1 (for 30 seconds).
            Previous tasks:
              30 seconds ago: failed on node-1: exit 3 (2 times)
            What to do: Check the task's output with "swarmctl task logs t2" (in C#: Logs.ReadAsync).

            """,
            (await manager.CtlAsync("task", "why", "t1")).Succeeded().Output
        );
        const string Template = "{{.Condition}} {{range .EarlierTasks}}{{.End}}{{end}}";
        Assert.Equal(
            "STARTING failed on node-1: exit 3\n",
            (await manager.CtlAsync("task", "why", "t1", "--format", Template)).Succeeded().Output
        );
        string json = (await manager.CtlAsync("service", "why", "web", "--output", "json")).Succeeded().Output;
        Assert.Contains("\"condition\": \"STARTING\"", json, StringComparison.Ordinal);
    }
}
