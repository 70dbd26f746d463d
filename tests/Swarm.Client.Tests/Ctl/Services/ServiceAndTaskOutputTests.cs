// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Swarm.Api;
using Swarm.Api.Objects;

namespace Swarm.Ctl.Tests;

/// <summary>Tests the service and task output of the commands inherited from SwarmKit's swarmctl.</summary>
public sealed class ServiceAndTaskOutputTests
{
    [Fact]
    public async Task Service_CreateLsInspectUpdateRm()
    {
        await using TestManager manager = await TestManager.StartAsync();
        await manager.PutAsync(TestObjects.Node("n1", "node-1"));
        string id = (
            await manager.CtlAsync(
                "service",
                "create",
                "--name",
                "web",
                "--image",
                "busybox:local",
                "--command",
                "/bin/sleep",
                "--args",
                "100000",
                "--label",
                "x=y"
            )
        )
            .Succeeded()
            .Output.Trim();
        Service service = manager.Writer.Committed.Get<Service>(id)!;
        await manager.PutAsync(TestObjects.Task("tjptcd37f9hvjodt0ilkaqnjo", service));

        Assert.Equal(
            $"""
            ID                         Name  Image          Replicas
            --                         ----  -----          --------
            {id}  web   busybox:local  1/1

            """,
            (await manager.CtlAsync("service", "ls")).Succeeded().Output
        );
        Assert.Equal(
            $"""
            ID                : {id}
            Name              : web
            Labels            |
              x               : y
            Replicas          : 1/1
            Template          |
             Container        |
              Image           : busybox:local
              Command         : "/bin/sleep"
              Args            : [100000]

            Task ID                      Service    Slot    Image            Desired State    Last State                Node
            -------                      -------    ----    -----            -------------    ----------                ----
            tjptcd37f9hvjodt0ilkaqnjo    web        1       busybox:local    RUNNING          RUNNING 30 seconds ago    node-1

            """.Replace("|", "", StringComparison.Ordinal),
            (await manager.CtlAsync("service", "inspect", "web")).Succeeded().Output
        );
        Assert.Equal(
            """
            ID                         Service  Desired State  Last State              Node
            --                         -------  -------------  ----------              ----
            tjptcd37f9hvjodt0ilkaqnjo  web.1    RUNNING        RUNNING 30 seconds ago  node-1

            """,
            (await manager.CtlAsync("task", "ls")).Succeeded().Output
        );

        (await manager.CtlAsync("service", "update", "web", "--replicas", "3")).Succeeded();
        Assert.Equal(3UL, manager.Writer.Committed.Get<Service>(id)!.Spec.Replicated.Replicas);
        (await manager.CtlAsync("service", "update", "web", "--rollback", "--replicas", "2")).FailedWith("combined with --replicas");
        (await manager.CtlAsync("service", "update", "web", "--rollback")).Succeeded();
        Assert.Equal(1UL, manager.Writer.Committed.Get<Service>(id)!.Spec.Replicated.Replicas);
        Assert.Equal("web\n", (await manager.CtlAsync("service", "rm", "web")).Succeeded().Output);
        Assert.Equal(0, manager.Writer.Committed.Count<Service>());
    }

    [Fact]
    public async Task Process_WithASecret_ShowsItsCommand()
    {
        await using TestManager manager = await TestManager.StartAsync();
        Secret secret = await manager.Client.Secrets.CreateAsync(
            new SecretSpec
            {
                Annotations = new Annotations { Name = "pw" },
                Data = ByteString.CopyFromUtf8("x"),
            },
            TestContext.Current.CancellationToken
        );

        string id = (
            await manager.CtlAsync(
                "service",
                "create",
                "--name",
                "web",
                "--runtime",
                "process",
                "--command",
                "/bin/web",
                "--secret",
                "pw",
                "--replicas",
                "2"
            )
        )
            .Succeeded()
            .Output.Trim();

        Service service = manager.Writer.Committed.Get<Service>(id)!;
        Assert.Equal(
            new ResourceReference { ResourceId = secret.Id, ResourceType = ResourceType.Secret },
            Assert.Single(service.Spec.Task.ResourceReferences)
        );
        Assert.Contains("  web   /bin/web  0/2\n", (await manager.CtlAsync("service", "ls")).Output, StringComparison.Ordinal);
        Assert.Contains(
            "  Command        : \"/bin/web\"\n",
            (await manager.CtlAsync("service", "inspect", "web")).Output,
            StringComparison.Ordinal
        );
        Assert.Contains(
            "\"command\": \"/bin/web\"",
            (await manager.CtlAsync("service", "inspect", "web", "--format", "json")).Output,
            StringComparison.Ordinal
        );
        (await manager.CtlAsync("service", "update", "web", "--env", "A=1")).Succeeded();
        Assert.Single(manager.Writer.Committed.Get<Service>(id)!.Spec.Task.ResourceReferences);
    }

    [Fact]
    public async Task Create_Wait_PrintsLinesUntilConverged()
    {
        await using TestManager manager = await TestManager.StartAsync();

        CtlResult none = await manager.CtlAsync("service", "create", "--name", "web", "--image", "nginx", "--replicas", "0", "--wait");
        CtlResult never = await manager.CtlAsync(
            "service",
            "create",
            "--name",
            "two",
            "--image",
            "nginx",
            "--wait",
            "--wait-timeout",
            "10s"
        );

        Assert.EndsWith("\nweb: 0/0 running, converged\n", none.Succeeded().Output, StringComparison.Ordinal);
        Assert.EndsWith("\ntwo: 0/1 running, converging\n", never.Output, StringComparison.Ordinal);
        MessageAssert.Mentions(never.Error, "Error: service two", "0/1", "10 s");
        Assert.Equal(1, never.Exit);
    }

    [Fact]
    public async Task Task_RecreatedAfterAFailure_ShowsTheErrorOfThePreviousTask()
    {
        await using TestManager manager = await TestManager.StartAsync();
        await manager.PutAsync(TestObjects.Node("n1", "node-1"));
        string id = (await manager.CtlAsync("service", "create", "--name", "web", "--image", "none:1")).Succeeded().Output.Trim();
        Service service = manager.Writer.Committed.Get<Service>(id)!;
        ClusterTask failed = TestObjects.Task("t1", service, state: TaskState.Rejected, err: "no such image");
        failed.DesiredState = TaskState.Shutdown;
        ClusterTask other = TestObjects.Task("t2", service, slot: 2, state: TaskState.Failed, err: "another slot's");
        other.DesiredState = TaskState.Shutdown;
        other.Status.Timestamp.Seconds -= 60;
        await manager.PutAsync(failed);
        await manager.PutAsync(other);
        await manager.PutAsync(TestObjects.Task("t3", service, state: TaskState.Preparing));

        Assert.Equal(
            """
            ID  Service  Desired State  Last State                Node    Error
            --  -------  -------------  ----------                ----    -----
            t3  web.1    RUNNING        PREPARING 30 seconds ago  node-1  previous task: no such image

            """,
            (await manager.CtlAsync("task", "ls")).Succeeded().Output
        );
        Assert.Contains(
            """
            Last Error        |
             Task             : t1
             Node             : node-1
             State            : REJECTED 30 seconds ago
             Reason           : no such image
            Template          |
            """.Replace("|", "", StringComparison.Ordinal),
            (await manager.CtlAsync("service", "inspect", "web")).Succeeded().Output,
            StringComparison.Ordinal
        );
    }

    [Fact]
    public async Task Task_ThatWaits_SaysWhyInAColumnAfterTheOthers()
    {
        await using TestManager manager = await TestManager.StartAsync();
        Service service = await manager.Client.Services.CreateAsync(TestObjects.Spec("web"), TestContext.Current.CancellationToken);
        await manager.PutAsync(TestObjects.Task("t1", service, 1, TaskState.Pending, "", "no suitable node (down on 2 nodes)"));
        ClusterTask failed = TestObjects.Task("t2", service, 2, TaskState.Failed, "", "exit 3");
        failed.DesiredState = TaskState.Shutdown;
        await manager.PutAsync(failed);

        Assert.Equal(
            """
            ID  Service  Desired State  Last State              Node  Error
            --  -------  -------------  ----------              ----  -----
            t1  web.1    RUNNING        PENDING 30 seconds ago        no suitable node (down on 2 nodes)

            """,
            (await manager.CtlAsync("task", "ls")).Succeeded().Output
        );
        Assert.Contains("exit 3", (await manager.CtlAsync("task", "ls", "--all")).Output, StringComparison.Ordinal);
        Assert.Contains(
            "no suitable node (down on 2 nodes)",
            (await manager.CtlAsync("service", "inspect", "web")).Output,
            StringComparison.Ordinal
        );
        Assert.Contains(
            "  Error                : exit 3\n",
            (await manager.CtlAsync("task", "inspect", "t2")).Output,
            StringComparison.Ordinal
        );
        Assert.Equal("t1\n", (await manager.CtlAsync("task", "ls", "-q")).Output);
        Assert.Contains($"{service.Id}.1", (await manager.CtlAsync("-n", "task", "ls")).Output, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Task_Ports_AreShown()
    {
        await using TestManager manager = await TestManager.StartAsync();
        ClusterTask task = TestObjects.Task("t1", TestObjects.Service());
        task.Status.PortStatus = new PortStatus
        {
            Ports =
            {
                new PortConfig { TargetPort = 31234, PublishedPort = 31234 },
            },
        };
        await manager.PutAsync(task);

        Assert.Contains(": 31234/tcp\n", (await manager.CtlAsync("task", "inspect", "t1")).Output, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Task_PortThatTheNodeChooses_IsShownAsChosen()
    {
        await using TestManager manager = await TestManager.StartAsync();
        ClusterTask task = TestObjects.Task("t1", TestObjects.Service());
        var desired = new PortConfig
        {
            Name = "web",
            TargetPort = 80,
            PublishMode = PortConfig.Types.PublishMode.Host,
        };
        task.Endpoint = new Endpoint
        {
            Ports =
            {
                desired,
                new PortConfig { TargetPort = 81, PublishedPort = 8081 },
            },
        };
        await manager.PutAsync(task);
        Assert.Contains(": 80/tcp, 8081/tcp -> 81\n", (await manager.CtlAsync("task", "inspect", "t1")).Output, StringComparison.Ordinal);

        ClusterTask runs = task.Clone();
        runs.Id = "t2";
        runs.Status.PortStatus = new PortStatus { Ports = { desired.WithPublishedPort(32768) } };
        await manager.PutAsync(runs);
        Assert.Contains(
            ": 32768/tcp -> 80, 8081/tcp -> 81\n",
            (await manager.CtlAsync("task", "inspect", "t2")).Output,
            StringComparison.Ordinal
        );
    }
}
