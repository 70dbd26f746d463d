// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;

namespace Swarm.Ctl.Tests;

/// <summary>Tests the commands that <c>docker service</c> has but SwarmKit's swarmctl lacks.</summary>
public sealed class ServiceCommandTests
{
    [Fact]
    public async Task Ps_ServiceAndNode_ShowAlsoEarlierTasksOfASlot()
    {
        await using TestManager manager = await TestManager.StartAsync();
        Service service = TestObjects.Service();
        await manager.PutAsync(service);
        await manager.PutAsync(TestObjects.Node("n1", "node-1"));
        ClusterTask failed = TestObjects.Task("t1", service, state: TaskState.Failed, err: "exit 3");
        failed.DesiredState = TaskState.Shutdown;
        await manager.PutAsync(failed);
        await manager.PutAsync(TestObjects.Task("t2", service));
        string expected = """
            ID  Name       Image          Node    Desired State  Current State           Error   Ports
            --  ----       -----          ----    -------------  -------------           -----   -----
            t2  web.1      busybox:local  node-1  RUNNING        RUNNING 30 seconds ago          |
            t1   \_ web.1  busybox:local  node-1  SHUTDOWN       FAILED 30 seconds ago   exit 3  |

            """.Replace("|", "", StringComparison.Ordinal);

        Assert.Equal(expected, (await manager.CtlAsync("service", "ps", "web")).Succeeded().Output);
        Assert.Equal(expected, (await manager.CtlAsync("node", "ps", "node-1", "--no-trunc")).Succeeded().Output);
        Assert.Equal("t2\nt1\n", (await manager.CtlAsync("node", "ps", "-q")).Succeeded().Output);
        Assert.Equal("t1\n", (await manager.CtlAsync("service", "ps", "web", "-q", "-f", "desired-state=shutdown")).Succeeded().Output);
        Assert.Equal("t2\n", (await manager.CtlAsync("service", "ps", "web", "-q", "--current")).Succeeded().Output);
        (await manager.CtlAsync("service", "ps", "web", "-f", "color=red")).FailedWith("use KEY=VALUE with one of the keys id, name, node");
    }

    [Fact]
    public async Task Scale_SeveralServices_ChangesAllOrNone()
    {
        await using TestManager manager = await TestManager.StartAsync();
        string web = await CreateAsync(manager, "web");
        string api = await CreateAsync(manager, "api");
        (await manager.CtlAsync("service", "create", "--name", "agent", "--image", "busybox", "--mode", "global")).Succeeded();

        Assert.Equal(
            "web scaled to 4\napi scaled to 0\n",
            (await manager.CtlAsync("service", "scale", "web=4", "api=0")).Succeeded().Output
        );
        Assert.Equal((4UL, 0UL), (ReplicasOf(manager, web), ReplicasOf(manager, api)));

        (await manager.CtlAsync("service", "scale", "web=9", "agent=2")).FailedWith("service agent cannot be scaled because it is global");
        (await manager.CtlAsync("service", "scale", "web=9", "api")).FailedWith("use SERVICE=REPLICAS, such as web=5");
        (await manager.CtlAsync("service", "scale", "web=9", "nothere=1")).FailedWith("service nothere not found");
        Assert.Equal(4UL, ReplicasOf(manager, web));
    }

    [Fact]
    public async Task Rollback_AfterAnUpdate_RestoresTheSpec()
    {
        await using TestManager manager = await TestManager.StartAsync();
        string web = await CreateAsync(manager, "web");
        (await manager.CtlAsync("service", "rollback", "web")).FailedWith("service web does not have a previous spec");
        (await manager.CtlAsync("service", "scale", "web=4")).Succeeded();

        Assert.Equal(web + "\n", (await manager.CtlAsync("service", "rollback", "web")).Succeeded().Output);

        Assert.Equal(1UL, ReplicasOf(manager, web));
    }

    [Theory]
    [InlineData("--runtime process sleep 1000 --name")]
    [InlineData("--runtime=process -- sleep 1000 --name")]
    [InlineData("--runtime process --command sleep 1000 --name")]
    public async Task Create_ArgumentsOfAProcess_AreItsProgramAndItsArguments(string words)
    {
        await using TestManager manager = await TestManager.StartAsync();

        string id = (await manager.CtlAsync(["service", "create", "--name", "web", .. words.Split(' ')])).Succeeded().Output.Trim();

        ProcessSpec process = manager.Writer.Committed.Get<Service>(id)!.Spec.Task.GetProcess()!;
        Assert.Equal("sleep", process.Command);
        Assert.Equal(["1000", "--name"], process.Args);
    }

    [Fact]
    public async Task Update_WithoutAChange_KeepsThePreviousSpecForARollback()
    {
        await using TestManager manager = await TestManager.StartAsync();
        string web = await CreateAsync(manager, "web");
        (await manager.CtlAsync("service", "scale", "web=4")).Succeeded();

        CtlResult result = await manager.CtlAsync("service", "update", "web");
        Assert.Equal((0, web + "\n"), (result.Exit, result.Output));
        Assert.StartsWith("Nothing to change: service web", result.Error, StringComparison.Ordinal);
        Assert.Equal(0, (await manager.CtlAsync("service", "update", "web", "--replicas", "4")).Exit);
        (await manager.CtlAsync("service", "scale", "web=4")).Succeeded();

        (await manager.CtlAsync("service", "rollback", "web")).Succeeded();
        Assert.Equal(1UL, ReplicasOf(manager, web));
    }

    [Fact]
    public async Task Update_WithoutAChange_ContinuesAPausedUpdate()
    {
        await using TestManager manager = await TestManager.StartAsync();
        string web = await CreateAsync(manager, "web");
        Service paused = manager
            .Writer.Committed.Get<Service>(web)!
            .WithUpdateStatus(new UpdateStatus { State = UpdateStatus.Types.UpdateState.Paused });
        await manager.WriteAsync(tx => tx.Update(paused));

        (await manager.CtlAsync("service", "update", "web")).Succeeded();

        Assert.Null(manager.Writer.Committed.Get<Service>(web)!.UpdateStatus);
    }

    [Fact]
    public async Task Create_ArgumentsOfDocker_AreTheImageAndTheArgumentsOfTheContainer()
    {
        await using TestManager manager = await TestManager.StartAsync();

        string id = (
            await manager.CtlAsync(
                "service",
                "create",
                "--name",
                "web",
                "-e",
                "A=1",
                "--init",
                "--limit-cpu",
                "0.5",
                "nginx:1",
                "sh",
                "-c",
                "echo a=b",
                "--name"
            )
        )
            .Succeeded()
            .Output.Trim();

        ServiceSpec spec = manager.Writer.Committed.Get<Service>(id)!.Spec;
        Assert.Equal(("web", "nginx:1"), (spec.Annotations.Name, spec.Task.Container.Image));
        Assert.Equal(["sh", "-c", "echo a=b", "--name"], spec.Task.Container.Args);
        Assert.Equal(["A=1"], spec.Task.Container.Env);
        Assert.Equal(500_000_000, spec.Task.Resources.Limits.NanoCpus);
    }

    [Theory]
    [InlineData("--detach=false", true)]
    [InlineData("--wait", true)]
    [InlineData("--detach", false)]
    [InlineData("-d", false)]
    public async Task Create_Detach_DecidesWhetherTheCommandWaits(string flag, bool waits)
    {
        await using TestManager manager = await TestManager.StartAsync();

        string output = (await manager.CtlAsync("service", "create", "--name", "web", "--image", "busybox", "--replicas", "0", flag))
            .Succeeded()
            .Output;

        Assert.Equal(waits, output.EndsWith("\nweb: 0/0 running, converged\n", StringComparison.Ordinal));
    }

    [Fact]
    public async Task Scale_WaitForAServiceWhosePortIsInUse_PrintsAWarning()
    {
        await using TestManager manager = await TestManager.StartAsync();
        Service service = TestObjects.Service(replicas: 1);
        service.Endpoint = new Endpoint
        {
            Ports =
            {
                new PortConfig { TargetPort = 80, PublishedPort = 8080 },
            },
        };
        await manager.PutAsync(service);
        Node node = TestObjects.Node("n1", "node-1");
        node.Description.Engine = new EngineDescription
        {
            Plugins = { NetworkObjects.DescribeDriver("overlay") },
            Labels = { [NodeProblems.GetPortLabel(8080, "tcp")] = "another program uses it" },
        };
        await manager.PutAsync(node);

        CtlResult result = await manager.CtlAsync("service", "scale", "web=0", "--wait");

        string warning = Assert.Single(result.Error.Split('\n', StringSplitOptions.RemoveEmptyEntries));
        MessageAssert.Mentions(warning, "Warning:", "8080/tcp", "node-1", "another program uses it");
        Assert.Equal(0, result.Exit);
    }

    [Fact]
    public async Task Create_WaitAndDetach_IsAnErrorBeforeAnythingHappens()
    {
        await using TestManager manager = await TestManager.StartAsync();

        (await manager.CtlAsync("service", "create", "--name", "web", "--image", "busybox", "--wait", "--detach")).FailedWith(
            "use --wait or --detach, not both"
        );

        Assert.Equal(0, manager.Writer.Committed.Count<Service>());
    }

    [Fact]
    public async Task RemoveAndInspect_SeveralServices_WorkInOneCommand()
    {
        await using TestManager manager = await TestManager.StartAsync();
        await CreateAsync(manager, "web");
        await CreateAsync(manager, "api");

        Assert.Equal(
            "web\napi\n",
            (await manager.CtlAsync("service", "inspect", "web", "api", "--format", "{{.Name}}")).Succeeded().Output
        );
        Assert.Equal("web\napi\n", (await manager.CtlAsync("service", "rm", "web", "api")).Succeeded().Output);
        Assert.Equal(0, manager.Writer.Committed.Count<Service>());
    }

    [Theory]
    [InlineData("name=we", "web")]
    [InlineData("mode=global", "agent")]
    [InlineData("label=tier=front", "web")]
    [InlineData("label=tier", "agent web")]
    [InlineData("label=none", "")]
    public async Task Ls_Filter_ShowsMatchingServices(string filter, string names)
    {
        await using TestManager manager = await TestManager.StartAsync();
        await CreateAsync(manager, "web", "--label", "tier=front");
        await CreateAsync(manager, "agent", "--mode", "global", "--label", "tier=back");

        CtlResult result = await manager.CtlAsync("service", "ls", "--filter", filter, "--format", "{{.Name}}");

        Assert.Equal(names, string.Join(' ', result.Succeeded().Output.Split('\n', StringSplitOptions.RemoveEmptyEntries).Order()));
    }

    [Fact]
    public async Task Ls_GlobalServiceAndPorts_ShowsTheNumbersOfTasksAndSortsByName()
    {
        await using TestManager manager = await TestManager.StartAsync();
        Service web = TestObjects.Service(replicas: 3);
        web.Spec.Annotations.Name = "web-10";
        web.Endpoint = new Endpoint
        {
            Ports =
            {
                new PortConfig { PublishedPort = 8080, TargetPort = 80 },
            },
        };
        Service agent = TestObjects.Service();
        agent.Id = "s2";
        agent.Spec.Annotations.Name = "web-9";
        agent.Spec.Global = new GlobalService();
        await manager.PutAsync(web);
        await manager.PutAsync(agent);
        await manager.PutAsync(TestObjects.Task("t1", web));
        await manager.PutAsync(TestObjects.Task("t2", agent, slot: 0));
        await manager.PutAsync(TestObjects.Task("t3", agent, slot: 0, TaskState.Starting, node: "n2"));

        Assert.Equal(
            """
            ID  Name    Image          Replicas  Mode        Ports
            --  ----    -----          --------  ----        -----
            s2  web-9   busybox:local  1/2       global      |
            s1  web-10  busybox:local  1/3       replicated  8080/tcp -> 80

            """.Replace("|", "", StringComparison.Ordinal),
            (await manager.CtlAsync("service", "ls")).Succeeded().Output
        );
        Assert.Contains(
            "Replicas          : 1/2\n",
            (await manager.CtlAsync("service", "inspect", "web-9")).Succeeded().Output,
            StringComparison.Ordinal
        );
        Assert.Equal("t2\nt3\nt1\n", (await manager.CtlAsync("task", "ls", "-q")).Succeeded().Output);
    }

    [Fact]
    public async Task Ls_Objects_AreSortedByName()
    {
        await using TestManager manager = await TestManager.StartAsync();
        foreach ((string id, string name) in new[] { ("a", "x-10"), ("b", "x-2"), ("c", "x-1") })
        {
            var annotations = new Annotations { Name = name };
            await manager.PutAsync(TestObjects.Node(id, name));
            await manager.PutAsync(
                new Network
                {
                    Id = id,
                    Spec = new NetworkSpec { Annotations = annotations },
                }
            );
            await manager.PutAsync(
                new Secret
                {
                    Id = id,
                    Spec = new SecretSpec { Annotations = annotations },
                }
            );
            await manager.PutAsync(
                new Config
                {
                    Id = id,
                    Spec = new ConfigSpec { Annotations = annotations },
                }
            );
            await manager.PutAsync(
                new Volume
                {
                    Id = id,
                    Spec = new VolumeSpec { Annotations = annotations },
                }
            );
        }

        foreach (string kind in new[] { "node", "network", "secret", "config", "volume" })
        {
            Assert.Equal("c\nb\na\n", (await manager.CtlAsync(kind, "ls", "-q")).Succeeded().Output);
        }
    }

    [Fact]
    public async Task NodeUpdate_LabelAndAvailability_ChangeOnlyThese()
    {
        await using TestManager manager = await TestManager.StartAsync();
        await manager.PutAsync(TestObjects.Node("n1", "node-1"));
        (await manager.CtlAsync("node", "update", "node-1", "--label", "a=1", "--label", "b=2")).Succeeded();

        (
            await manager.CtlAsync("node", "update", "node-1", "--label-add", "c=3", "--label-rm", "a", "--availability", "drain")
        ).Succeeded();

        NodeSpec spec = manager.Writer.Committed.Get<Node>("n1")!.Spec;
        Assert.Equal(new Dictionary<string, string> { ["b"] = "2", ["c"] = "3" }, spec.Annotations.Labels.ToDictionary());
        Assert.Equal(NodeSpec.Types.Availability.Drain, spec.Availability);
        Assert.Equal("node-1\n", (await manager.CtlAsync("node", "ls", "--filter", "node.label=b=2", "--format", "{{.Hostname}}")).Output);
    }

    private static async Task<string> CreateAsync(TestManager manager, string name, params string[] more) =>
        (await manager.CtlAsync(["service", "create", "--name", name, "--image", "busybox", .. more])).Succeeded().Output.Trim();

    private static ulong ReplicasOf(TestManager manager, string id) => manager.Writer.Committed.Get<Service>(id)!.Spec.Replicated.Replicas;
}
