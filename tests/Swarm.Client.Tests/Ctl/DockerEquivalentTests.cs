// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Samples.Swarmctl;

namespace Swarm.Ctl.Tests;

/// <summary>Runs commands the way someone who only knows docker would type them.</summary>
public sealed class DockerEquivalentTests : IDisposable
{
    private readonly string _directory = Directory.CreateTempSubdirectory("swarmctl-").FullName;

    public void Dispose() => Directory.Delete(_directory, recursive: true);

    [Theory]
    [InlineData("service create --name web nginx", true)]
    [InlineData("service create --name web --image nginx", true)]
    [InlineData("service update web --image=nginx", true)]
    [InlineData("stack deploy -c compose.yml shop", true)]
    [InlineData("service create --name web --runtime process --command x", false)]
    [InlineData("service ls", false)]
    public void NeedRegistry_CommandWithAnImage_IsTrue(string words, bool expected) =>
        Assert.Equal(expected, ImageFlags.NeedRegistry(words.Split(' ')));

    [Theory]
    [InlineData("ps", "swarmctl task ls")]
    [InlineData("info", "swarmctl cluster inspect")]
    [InlineData("swarm join-token worker", "swarmctl cluster inspect")]
    [InlineData("swarm nonsense", "swarmctl cluster")]
    [InlineData("serivce ls", "swarmctl service")]
    [InlineData("service sclae web=3", "swarmctl service scale")]
    [InlineData("service psx", "swarmctl service ps")]
    public async Task UnknownCommand_SimilarOrKnownFromDocker_IsSuggested(string words, string command)
    {
        await using TestManager manager = await TestManager.StartAsync();

        (await manager.CtlAsync(words.Split(' '))).FailedWith($"\nDid you mean '{command}'?\n");
        Assert.DoesNotContain("Did you mean", (await manager.CtlAsync("nonsense")).Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task SecretAndConfig_FileAsArgument_AndSeveralAtOnce()
    {
        await using TestManager manager = await TestManager.StartAsync();
        string file = Path.Combine(_directory, "data");
        await File.WriteAllTextAsync(file, "the-data", TestContext.Current.CancellationToken);
        manager.Input = "from a pipe";
        foreach (string kind in new[] { "secret", "config" })
        {
            (await manager.CtlAsync(kind, "create", "-l", "tier=front", "one", file)).Succeeded();
            (await manager.CtlAsync(kind, "create", "two", "-")).Succeeded();
            (await manager.CtlAsync(kind, "create", "three", file, "--file", file)).FailedWith("not both");

            Assert.Equal("one\n", (await manager.CtlAsync(kind, "ls", "--filter", "label=tier=front", "--format", "{{.Name}}")).Output);
            Assert.Equal("one\ntwo\n", (await manager.CtlAsync(kind, "inspect", "one", "two", "-f", "{{.Spec.Name}}")).Succeeded().Output);
            Assert.Contains(
                "\n\nID ",
                (await manager.CtlAsync(kind, "inspect", "--pretty", "one", "two")).Succeeded().Output,
                StringComparison.Ordinal
            );
        }

        Assert.Equal("the-data", manager.Writer.Committed.GetByName<Config>("one")!.Spec.Data.ToStringUtf8());
        Assert.Equal("from a pipe", manager.Writer.Committed.GetByName<Secret>("two")!.Spec.Data.ToStringUtf8());
        (await manager.CtlAsync("config", "rm", "one", "two")).Succeeded();
        Assert.Equal(0, manager.Writer.Committed.Count<Config>());
    }

    [Fact]
    public async Task Remove_OneOfSeveralIsMissing_RemovesTheOthersAndReportsEachError()
    {
        await using TestManager manager = await TestManager.StartAsync();
        (await manager.CtlAsync("service", "create", "--name", "web", "nginx")).Succeeded();
        (await manager.CtlAsync("service", "create", "--name", "api", "nginx")).Succeeded();

        CtlResult result = await manager.CtlAsync("service", "rm", "web", "none", "api", "nothing");

        Assert.Equal((1, "web\napi\n"), (result.Exit, result.Output));
        Assert.Equal("Error: service none not found\nError: service nothing not found\n", result.Error);
        Assert.Equal(0, manager.Writer.Committed.Count<Service>());
    }

    [Theory]
    [InlineData("--force", "service", "rm", "web", "--force")]
    [InlineData("--replcas", "service", "create", "--name", "api", "--replcas", "3", "nginx")]
    [InlineData("--lable", "secret", "create", "password", "--lable", "a=b")]
    [InlineData("-x", "node", "drain", "-x", "node-1")]
    public async Task UnknownFlag_IsAnErrorBeforeAnythingHappens(string flag, params string[] words)
    {
        await using TestManager manager = await TestManager.StartAsync();
        (await manager.CtlAsync("service", "create", "--name", "web", "nginx")).Succeeded();

        (await manager.CtlAsync(words)).FailedWith($"unknown flag {flag}\n");

        Assert.Equal("web", ObjectNaming.GetName(Assert.Single(manager.Writer.Committed.All<Service>())));
    }

    [Fact]
    public async Task Node_SeveralNames_ChangeAll()
    {
        await using TestManager manager = await TestManager.StartAsync();
        await manager.PutAsync(TestObjects.Node("n1", "node-1"));
        await manager.PutAsync(TestObjects.Node("n2", "node-2"));

        (await manager.CtlAsync("node", "drain", "node-1", "node-2")).Succeeded();

        Assert.Equal(
            "node-1 DRAIN\nnode-2 DRAIN\n",
            (await manager.CtlAsync("node", "ls", "--format", "{{.Hostname}} {{.Availability}}")).Output
        );
    }

    [Fact]
    public async Task Node_Self_IsTheNodeOfTheManager()
    {
        await using TestManager manager = await TestManager.StartAsync(others: [Api.Ext.Peer.BindService(new FakePeer("n2"))]);
        await manager.PutAsync(TestObjects.Node("n1", "node-1"));
        await manager.PutAsync(TestObjects.Node("n2", "node-2"));
        await manager.PutAsync(TestObjects.Task("t1", TestObjects.Service(), node: "n1"));
        await manager.PutAsync(TestObjects.Task("t2", TestObjects.Service(), node: "n2"));

        Assert.Equal("n2\n", (await manager.CtlAsync("node", "inspect", "self", "-f", "{{.ID}}")).Succeeded().Output);
        Assert.Equal("t2\n", (await manager.CtlAsync("node", "ps", "self", "-q")).Succeeded().Output);
        (await manager.CtlAsync("node", "update", "self", "--label-add", "zone=a")).Succeeded();
        Assert.Equal("a", manager.Writer.Committed.Get<Node>("n2")!.Spec.Annotations.Labels["zone"]);
    }

    [Fact]
    public async Task Node_SelfOfAManagerThatDoesNotReportIt_IsAClearError()
    {
        await using TestManager swarmKit = await TestManager.StartAsync();

        (await swarmKit.CtlAsync("node", "inspect", "self")).FailedWith("Use a name from 'swarmctl node ls'");
    }

    [Fact]
    public async Task Ps_SeveralServices_ShowsTheirTasksAndReportsMissingServices()
    {
        await using TestManager manager = await TestManager.StartAsync();
        foreach (string name in new[] { "api", "db", "web" })
        {
            var service = new Service { Id = name, Spec = TestObjects.Spec(name) };
            await manager.PutAsync(service);
            await manager.PutAsync(TestObjects.Task("task-" + name, service));
        }

        Assert.Equal("task-api\ntask-web\n", (await manager.CtlAsync("service", "ps", "web", "api", "-q")).Succeeded().Output);
        Assert.Equal(
            new CtlResult(1, "task-api\ntask-web\n", "Error: service none not found\n"),
            await manager.CtlAsync("service", "ps", "web", "none", "api", "-q")
        );
        (await manager.CtlAsync("service", "ps", "none")).FailedWith("service none not found");
    }

    [Fact]
    public async Task Network_FilterAndInspect_HaveTheFlagsOfDocker()
    {
        await using TestManager manager = await TestManager.StartAsync();
        foreach ((string name, string driver) in new[] { ("back", "overlay"), ("host", "host") })
        {
            await manager.PutAsync(
                new Network
                {
                    Id = name,
                    Spec = new NetworkSpec { Annotations = new Annotations { Name = name } },
                    DriverState = new Driver { Name = driver },
                }
            );
        }

        Assert.Equal("back\n", (await manager.CtlAsync("network", "ls", "--no-trunc", "-f", "driver=overlay", "-q")).Succeeded().Output);
        Assert.Equal("host\n", (await manager.CtlAsync("network", "inspect", "-v", "-f", "{{.Name}}", "host")).Succeeded().Output);
    }

    [Fact]
    public async Task Cluster_WithoutItsName_IsTheOnlyCluster()
    {
        await using TestManager manager = await TestManager.StartAsync();
        await CommandTests.PutClusterAsync(manager);

        Assert.Contains("Worker: old-worker", (await manager.CtlAsync("cluster", "inspect")).Succeeded().Output, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Create_EnvironmentOfFilesAndOfTheShell_IsComplete()
    {
        await using TestManager manager = await TestManager.StartAsync();
        string file = Path.Combine(_directory, "web.env");
        string[] lines = ["# comment", "MODE=old", "MODE=new", "", "  COLOUR=\"red\"", "PATH", "NO_SUCH_VARIABLE", "SIZE=1"];
        await File.WriteAllLinesAsync(file, lines, TestContext.Current.CancellationToken);

        Environment.SetEnvironmentVariable("SWARMCTL_TEST_TIER", "front");

        string id = (
            await manager.CtlAsync(
                "service",
                "create",
                "--name",
                "web",
                "--env-file",
                file,
                "-e",
                "SIZE=2",
                "-e",
                "SWARMCTL_TEST_TIER",
                "nginx"
            )
        )
            .Succeeded()
            .Output.Trim();

        Assert.Equal(
            ["SIZE=2", "SWARMCTL_TEST_TIER=front", "MODE=new", "COLOUR=\"red\"", "PATH=" + Environment.GetEnvironmentVariable("PATH")],
            manager.Writer.Committed.Get<Service>(id)!.Spec.Task.Container.Env
        );
        (await manager.CtlAsync("service", "create", "--name", "api", "--env-file", file + "x", "nginx")).FailedWith("--env-file");
    }

    [Fact]
    public async Task Update_EntrypointLimitsAndResources_ChangeSingleValues()
    {
        await using TestManager manager = await TestManager.StartAsync();
        string id = (
            await manager.CtlAsync(
                "service",
                "create",
                "--name",
                "web",
                "--entrypoint",
                "sh -c",
                "--ulimit",
                "nofile=10",
                "--ulimit",
                "nproc=5",
                "--generic-resource",
                "gpu=1,ssd=2",
                "nginx",
                "echo hello"
            )
        )
            .Succeeded()
            .Output.Trim();
        ContainerSpec created = manager.Writer.Committed.Get<Service>(id)!.Spec.Task.Container;
        Assert.Equal(["sh", "-c"], created.Command);
        Assert.Equal(["echo hello"], created.Args);

        (
            await manager.CtlAsync(
                "service",
                "update",
                "web",
                "--entrypoint",
                "bash -e -c",
                "--ulimit-add",
                "nofile=20",
                "--ulimit-rm",
                "nproc",
                "--isolation",
                "hyperv",
                "--generic-resource-add",
                "fpga=3",
                "--generic-resource-rm",
                "ssd"
            )
        ).Succeeded();

        TaskSpec task = manager.Writer.Committed.Get<Service>(id)!.Spec.Task;
        Assert.Equal(["bash", "-e", "-c"], task.Container.Command);
        Assert.Equal(("nofile", 20L), (Assert.Single(task.Container.Ulimits).Name, task.Container.Ulimits[0].Soft));
        Assert.Equal(ContainerSpec.Types.Isolation.Hyperv, task.Container.Isolation);
        Assert.Equal(["gpu", "fpga"], task.Resources.Reservations.Generic.Select(static g => g.DiscreteResourceSpec.Kind));
        (await manager.CtlAsync("service", "update", "web", "--entrypoint", "sh", "--command", "sh")).FailedWith(
            "use --command or --entrypoint"
        );
    }

    [Fact]
    public async Task Update_SecretOfAProcess_IsRemovedByItsName()
    {
        await using TestManager manager = await TestManager.StartAsync();
        manager.Input = "data";
        (await manager.CtlAsync("secret", "create", "password", "-")).Succeeded();
        (await manager.CtlAsync("config", "create", "settings", "-")).Succeeded();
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
                "password",
                "--config",
                "settings"
            )
        )
            .Succeeded()
            .Output.Trim();

        (await manager.CtlAsync("service", "update", "web", "--secret-rm", "password")).Succeeded();

        ResourceReference left = Assert.Single(manager.Writer.Committed.Get<Service>(id)!.Spec.Task.ResourceReferences);
        Assert.Equal(ResourceType.Config, left.ResourceType);
        (await manager.CtlAsync("service", "update", "web", "--secret-rm", "other")).FailedWith("secret other not found");
    }

    [Fact]
    public async Task Ps_Job_ShowsTheNumbersOfAllTasks()
    {
        await using TestManager manager = await TestManager.StartAsync();
        Service job = TestObjects.Service();
        job.Spec.ReplicatedJob = new ReplicatedJob { TotalCompletions = 2, MaxConcurrent = 2 };
        job.JobStatus = BatchJobRuns.StartNext(job, new Google.Protobuf.WellKnownTypes.Timestamp());
        await manager.PutAsync(job);
        await manager.PutAsync(TestObjects.Node("n1", "node-1"));
        ClusterTask failed = TestObjects.Task("t1", job, slot: 0, state: TaskState.Failed, node: "n2");
        failed.DesiredState = TaskState.Shutdown;
        await manager.PutAsync(failed);
        await manager.PutAsync(TestObjects.Task("t2", job, slot: 0));
        await manager.PutAsync(TestObjects.Task("t3", job, slot: 1));

        CtlResult shown = await manager.CtlAsync("service", "ps", "web", "--format", "{{.Name}} {{.DesiredState}}");

        Assert.Equal("web.0 RUNNING\n \\_ web.0 SHUTDOWN\nweb.1 RUNNING\n", shown.Succeeded().Output);
    }
}
