// SPDX-License-Identifier: Apache-2.0
using Docker.DotNet;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Client;
using Swarm.Core;
using Swarm.Tests.Engines;
using static Swarm.Docker.Tests.Sandboxes.SandboxLab;
using ContainerInspectResponse = Docker.DotNet.Models.ContainerInspectResponse;

namespace Swarm.Docker.Tests.Sandboxes;

/// <summary>Prunes and restarts a real engine at the worst moments.</summary>
public sealed class EngineMaintenanceTests
{
    private const string Create = "POST /containers/create";
    private const string Start = "POST /containers/{id}/start";
    private const string Inspect = "GET /containers/{id}/json";
    private const string Upload = "PUT /containers/{id}/archive";

    [Fact]
    public Task Scenario_PruneBeforeARequest_Passes() =>
        RunAsync(static async lab =>
        {
            PrivateEngine engine = await lab.StartEngineAsync();
            (string Step, string Kind, int Skip)[] moments =
            [
                ("run", Upload, 0),
                ("run", Create, 0),
                ("run", Start, 0),
                ("run-timeout", "POST /containers/{id}/attach", 0),
                ("exec", Start, 0),
                ("secrets", Inspect, 1),
                ("secrets", Inspect, 3),
                ("secrets", Start, 0),
                ("port", Start, 0),
            ];
            foreach ((string step, string kind, int skip) in moments)
            {
                await using var app = new ProxiedApplication(lab, engine);
                await app.StartAsync();
                Task pruned = PruneBefore(app, kind, skip);
                var scenario = new Scenario(lab, app, engine);

                Exception? error = await Record.ExceptionAsync(() => scenario.RunAsync(step));

                Assert.True(error is null, $"{step}, pruned before {kind} #{skip + 1}: {error}\n{await app.DescribeAsync()}");
                Assert.True(pruned.IsCompletedSuccessfully, $"{step} sent no {kind}");
                Assert.All(scenario.CountStarts(), static count => Assert.Equal(1, count.Value));
                await app.WaitForNoLeftoversAsync();
            }
        });

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public Task Service_PruneBeforeItsStart_KeepsItsTask(bool hasNetwork) =>
        RunAsync(async lab =>
        {
            ProxiedApplication app = await StartAsync(lab);
            ServiceBuilder spec = ServiceBuilder.Replicated("web").Image(PrivateEngine.Image).NeverRestart();
            if (hasNetwork)
            {
                spec = await AddNetworksAsync(app, spec, "local");
            }

            Task pruned = PruneBefore(app, Start, containers: !hasNetwork);

            await app.Client.Services.CreateAsync(spec);

            Assert.Equal(TaskState.Running, (await WaitForTaskAsync(app, TaskState.Running)).Status.State);
            Assert.True(pruned.IsCompletedSuccessfully);
        });

    [Fact]
    public Task Service_AnotherTaskRecreatesThePrunedNetworks_KeepsBothTasks() =>
        RunAsync(static async lab =>
        {
            ProxiedApplication app = await StartAsync(lab);
            ServiceBuilder spec = ServiceBuilder.Replicated("web").Replicas(2).Image(PrivateEngine.Image).NeverRestart();
            int starts = 0;
            int inspections = 0;
            var prune = new Lazy<Task>(async () =>
            {
                await Eventually.TrueAsync(() => Volatile.Read(ref starts) >= 2);
                await PruneAsync(app.Docker, containers: false);
            });
            app.Proxy.BeforeRequest = async request =>
            {
                if (request.Kind == Start)
                {
                    Interlocked.Increment(ref starts);
                    await prune.Value;
                }
                else if (request.Kind == Inspect && app.Proxy.Count(Start) > 0 && Interlocked.Increment(ref inspections) == 1)
                {
                    // One task looks into its failure only after the other has recovered.
                    await Eventually.TrueAsync(() => app.Proxy.Count(Start) > 2);
                }
            };

            await app.Client.Services.CreateAsync(await AddNetworksAsync(app, spec, "front", "back"));

            await Eventually.TrueAsync("both tasks have left STARTING", async () =>
                (await app.Client.Tasks.ListAsync()).Count(static t => t.Status.State >= TaskState.Running) == 2
            );
            Assert.All(await app.Client.Tasks.ListAsync(), static t => Assert.Equal(TaskState.Running, t.Status.State));
        });

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public Task Service_PruneBeforeManyStarts_KeepsItsTaskAndNetworks(bool containers) =>
        RunAsync(async lab =>
        {
            ProxiedApplication app = await StartAsync(lab);
            ServiceBuilder spec = ServiceBuilder.Replicated("web").Image(PrivateEngine.Image).NeverRestart();
            app.Proxy.BeforeRequest = request =>
                request.Kind == Start && app.Proxy.Count(Start) < 5 ? PruneAsync(app.Docker, containers) : Task.CompletedTask;

            // The last replacement is interrupted before it has joined its second network.
            _ = app.Proxy.Inject("POST /networks/{id}/connect", ProxyFault.DropRequest, skip: 5);

            await app.Client.Services.CreateAsync(await AddNetworksAsync(app, spec, "front", "back"));

            ClusterTask task = await WaitForTaskAsync(app, TaskState.Running);
            Assert.Equal(TaskState.Running, task.Status.State);
            ContainerInspectResponse container = await app.Docker.Containers.InspectContainerAsync(task.Status.Container.ContainerId);
            Assert.Equal(2, container.NetworkSettings?.Networks?.Count);
        });

    [Theory]
    [InlineData(Create, true)]
    [InlineData(Start, true)]
    [InlineData(Start, false)]
    public Task RunWithEgressPolicy_Prune_RunsAndLeavesNoRules(string kind, bool containers) =>
        RunAsync(async lab =>
        {
            ProxiedApplication app = await StartAsync(lab, isBesideEngine: true);
            Task pruned = PruneBefore(app, kind, containers: containers);

            RunResult result = await app.Client.RunAsync(lab.Shell("ip -o -4 address | grep -c 198.19").AllowEgress("192.0.2.1/32"));

            result.ExpectExit(0, "1\n");
            Assert.True(pruned.IsCompletedSuccessfully);
            await app.WaitForNoLeftoversAsync();
        });

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public Task Run_PruneRemovesItsUploadedFiles_RunsOnceWithThem(bool isStartLost) =>
        RunAsync(async lab =>
        {
            ProxiedApplication app = await StartAsync(lab);
            _ = app.Proxy.Inject(Start, ProxyFault.DropRequest, count: isStartLost ? 1 : 0);
            Task pruned = PruneBefore(app, Start);

            RunResult result = await app.Client.RunAsync(lab.Shell("echo >>/shared/run; cat /in -").File("/in", "data").Input("input"));

            result.ExpectExit(0, "datainput");
            Assert.True(pruned.IsCompletedSuccessfully);
            Assert.Equal(1, lab.CountMarks("run"));
            await app.WaitForNoLeftoversAsync();
        });

    [Fact]
    public Task Sandbox_PruneBeforeManyStarts_StartsWithItsFiles() =>
        RunAsync(static async lab =>
        {
            ProxiedApplication app = await StartAsync(lab);
            app.Proxy.BeforeRequest = request =>
                request.Kind == Start && app.Proxy.Count(Start) < 3 ? PruneAsync(app.Docker) : Task.CompletedTask;

            Sandbox sandbox = await app.Client.Sandboxes.GetOrCreateAsync("alice", lab.Box("exec idle").File("/in", "data"));

            (await sandbox.ExecAsync(["cat", "/in"])).ExpectExit(0, "data");
        });

    [Fact]
    public Task BatchJob_StartIsLostAndItsContainerPruned_RunsOnce() =>
        RunAsync(static async lab =>
        {
            ProxiedApplication app = await StartAsync(lab);
            _ = app.Proxy.Inject(Start, ProxyFault.DropRequest);
            _ = PruneBefore(app, Start);

            await app.Client.Services.CreateAsync(BatchJob(lab, "echo >>/shared/job"));

            Assert.Equal(TaskState.Complete, (await WaitForTaskAsync(app, TaskState.Complete)).Status.State);
            Assert.Equal(404, await app.Proxy.DeliverLateAsync());
            Assert.Equal(1, lab.CountMarks("job"));
        });

    [Fact]
    public Task Run_ImageIsPrunedAfterItsPull_PullsItAgain() =>
        RunAsync(static async lab =>
        {
            ProxiedApplication app = await StartAsync(lab);
            await app.Docker.Images.TagImageAsync(SandboxLab.Image, new() { RepositoryName = "pruned", Tag = "1" });
            int creates = 0;
            app.Proxy.BeforeRequest = async request =>
            {
                if (request.Kind == Create && ++creates == 1)
                {
                    await app.Docker.Images.DeleteImageAsync("pruned:1", new());
                }
                else if (request.Kind == Inspect && creates == 1)
                {
                    // There is no registry, so bring the image back when the node starts over.
                    await app.Docker.Images.TagImageAsync(SandboxLab.Image, new() { RepositoryName = "pruned", Tag = "1" });
                }
            };

            (await app.Client.RunAsync(RunBuilder.Image("pruned:1").Command("printf", "done"))).ExpectExit(0, "done");
        });

    [Fact]
    public Task Run_PruneAfterItsExit_KeepsItsExitCodeOutputAndFiles() =>
        RunAsync(static async lab =>
        {
            ProxiedApplication app = await StartAsync(lab);
            _ = app.Proxy.Inject(Start, ProxyFault.DropResponse);
            await app.Client.Runs.StartAsync(lab.Shell("printf done | tee /data/out; exit 3").Collect("/data"), "run");
            await WaitForTaskAsync(app, TaskState.Complete);

            await PruneAsync(app.Docker);

            RunResult result = await (await app.Client.Runs.GetAsync("run")).WaitAsync();
            result.ExpectExit(3, "done").Expect(static r => r.Files.ContainsKey("/data/out"));
        });

    [Theory]
    [InlineData(0, TaskState.Complete)]
    [InlineData(3, TaskState.Failed)]
    public Task BatchJob_StartResponseIsLostAndItsContainerPruned_KeepsItsExitCode(int code, TaskState expected) =>
        RunAsync(async lab =>
        {
            ProxiedApplication app = await StartAsync(lab);
            _ = app.Proxy.Inject(Start, ProxyFault.DropResponse);
            PruneAfterExit(lab, app);

            await app.Client.Services.CreateAsync(BatchJob(lab, $"echo >>/shared/job; exit {code}"));

            ClusterTask task = await WaitForTaskAsync(app, TaskState.Complete);
            Assert.Equal((expected, code), (task.Status.State, task.Status.Container?.ExitCode ?? 0));
            Assert.Equal(1, lab.CountMarks("job"));
        });

    [Fact]
    public Task BatchJob_FinishesAndIsPrunedWhileTheNodeIsDown_DoesNotRunAgain() =>
        RunAsync(static async lab =>
        {
            ProxiedApplication app = await StartAsync(lab);
            await app.Client.Services.CreateAsync(BatchJob(lab, "until [ -e /shared/go ]; do sleep 0.1; done"));
            await WaitForTaskAsync(app, TaskState.Running);
            await app.StopAsync();
            lab.Mark("go");
            await WaitForExitAsync(lab);

            await PruneAsync(app.Docker);
            await app.StartAsync();

            Assert.Equal(TaskState.Complete, (await WaitForTaskAsync(app, TaskState.Complete)).Status.State);
        });

    [Fact]
    public Task EngineRestart_WithoutLiveRestore_DoesNotCountAStoppedJobAsComplete() =>
        RunAsync(static async lab =>
        {
            PrivateEngine engine = await lab.StartEngineAsync();
            EmbeddedApplication app = await lab.StartApplicationAsync(engine);
            await app.Client.Services.CreateAsync(BatchJob(lab, "trap 'exit 0' TERM; echo >>/shared/job; sleep 200 & wait"));
            await WaitForTaskAsync(app, TaskState.Running);
            await Eventually.TrueAsync(() => lab.CountMarks("job") > 0);

            await engine.StopAsync();
            await engine.RestartAsync();

            Assert.Equal(TaskState.Failed, (await WaitForTaskAsync(app, TaskState.Complete)).Status.State);
        });

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public Task EngineRestart_WithLiveRestore_KeepsRunsAndCommands(bool isCrash) =>
        RunAsync(async lab =>
        {
            PrivateEngine engine = await lab.StartEngineAsync(new() { LiveRestore = true });
            EmbeddedApplication app = await lab.StartApplicationAsync(engine);
            Sandbox sandbox = await app.Client.Sandboxes.GetOrCreateAsync("alice", lab.Box("exec idle"));
            Task<RunResult> command = sandbox.ExecAsync([
                "sh",
                "-c",
                "echo >>/shared/command; until [ -e /shared/go ]; do sleep 0.1; done; echo kept",
            ]);
            Task<RunResult> run = app.Client.RunAsync(
                lab.Shell("echo before; echo >>/shared/run; until [ -e /shared/go ]; do sleep 0.1; done; echo after; exit 7")
            );
            await Eventually.TrueAsync(() => lab.CountMarks("command") > 0 && lab.CountMarks("run") > 0);
            await Eventually.TrueAsync("the engine has confirmed both starts", async () =>
                (await app.Client.Tasks.ListAsync()).All(static t => t.Status.State == TaskState.Running)
            );

            await (isCrash ? engine.KillAsync() : engine.StopAsync());
            await engine.RestartAsync();
            lab.Mark("go");

            (await run).ExpectExit(7, "before\nafter\n");
            (await command).ExpectExit(0, "kept\n");
            (await sandbox.ExecAsync(["true"])).ExpectExit(0);
        });

    [Fact]
    public Task EngineCrash_DuringAStart_RunsTheProgramOnce() =>
        RunAsync(static async lab =>
        {
            PrivateEngine engine = await lab.StartEngineAsync(new() { LiveRestore = true });
            ProxiedApplication app = lab.Add(new ProxiedApplication(lab, engine));
            var crash = new Lazy<Task>(async () =>
            {
                await engine.KillAsync();
                await engine.RestartAsync();
            });
            _ = app.Proxy.Inject("POST /containers/{id}/start", ProxyFault.DropRequest);
            app.Proxy.BeforeRequest = request => request.Kind == "POST /containers/{id}/start" ? crash.Value : Task.CompletedTask;
            await app.StartAsync();

            RunResult result = await app.Client.RunAsync(lab.Shell("echo >>/shared/run"));

            result.ExpectExit(0);
            Assert.Equal(1, lab.CountMarks("run"));
        });

    private static async Task<ProxiedApplication> StartAsync(SandboxLab lab, bool isBesideEngine = false)
    {
        ProxiedApplication app = lab.Add(new ProxiedApplication(lab, await lab.StartEngineAsync(), isBesideEngine));
        await app.StartAsync();
        return app;
    }

    private static async Task<ServiceBuilder> AddNetworksAsync(LabApplication app, ServiceBuilder spec, params string[] names)
    {
        foreach (string name in names)
        {
            await app.Client.Networks.CreateAsync(
                new NetworkSpec
                {
                    Annotations = new() { Name = name },
                    DriverConfig = new() { Name = "bridge" },
                }
            );
            spec = spec.Network(name);
        }

        return spec;
    }

    private static ServiceBuilder BatchJob(SandboxLab lab, string script) =>
        ServiceBuilder
            .ReplicatedBatchJob("job")
            .NeverRestart()
            .Image(SandboxLab.Image)
            .Container(c => c.Command("sh", "-c", script).Bind(lab.Shared, "/shared"));

    // Returns the only task, once it has reached or passed the state.
    private static async Task<ClusterTask> WaitForTaskAsync(LabApplication app, TaskState state)
    {
        await Eventually.TrueAsync($"a task is {state}", async () =>
            (await app.Client.Tasks.ListAsync()).Any(t => t.Status.State >= state)
        );
        return Assert.Single(await app.Client.Tasks.ListAsync());
    }

    private static Task WaitForExitAsync(SandboxLab lab) =>
        Eventually.TrueAsync("a container has exited", async () =>
            (await lab.ListEngineObjectsAsync()).Contains("Exited", StringComparison.Ordinal)
        );

    // The node does not get to inspect the container between its start and the prune.
    private static void PruneAfterExit(SandboxLab lab, ProxiedApplication app)
    {
        var prune = new Lazy<Task>(async () =>
        {
            await WaitForExitAsync(lab);
            await PruneAsync(app.Docker);
        });
        app.Proxy.BeforeRequest = request => request.Kind == Inspect && app.Proxy.Count(Start) > 0 ? prune.Value : Task.CompletedTask;
    }

    private static Task PruneBefore(ProxiedApplication app, string kind, int skip = 0, bool containers = true)
    {
        var pruned = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        int seen = 0;
        app.Proxy.BeforeRequest = async request =>
        {
            if (request.Kind == kind && Interlocked.Increment(ref seen) == skip + 1)
            {
                await PruneAsync(app.Docker, containers);
                pruned.SetResult();
            }
        };
        return pruned.Task;
    }

    // Like `docker system prune --volumes`. The tagged images stay, because there is no registry to pull them from.
    private static async Task PruneAsync(DockerClient docker, bool containers = true)
    {
        await (containers ? docker.Containers.PruneContainersAsync() : Task.CompletedTask);
        await docker.Networks.PruneNetworksAsync();
        await docker.Volumes.PruneAsync(null, CancellationToken.None);
        await docker.Images.PruneImagesAsync();
    }
}
