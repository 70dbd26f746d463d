// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Client;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.EndToEnd.Testing;
using Swarm.Tests.Engines;
using static Swarm.Docker.Tests.Sandboxes.SandboxLab;

namespace Swarm.Docker.Tests.Sandboxes;

/// <summary>Runs the conformance <see cref="Scenario"/> in each place where an application can be, relative to its engine.</summary>
public sealed class PlacesTests
{
    // The user of Microsoft's .NET images.
    private const string AppUser = "1654";

    [Fact]
    [Level(TestLevel.Long)]
    public Task RootBesideDocker_Conforms() => RunBesideAsync(new());

    [Fact]
    public Task RootBesideInstalledDocker_Conforms() => RunBesideAsync(new() { IsInstalled = true });

    [Fact]
    [Level(TestLevel.Smoke)]
    public Task NonRootInAContainer_Conforms() => RunInContainerAsync(new());

    [Fact]
    public Task NonRootInAContainerOnInstalledDocker_Conforms() => RunInContainerAsync(new() { IsInstalled = true });

    [Theory]
    [Needs("podman")]
    [InlineData(false)]
    [InlineData(true)]
    public Task RootBesidePodman_Conforms(bool isInstalled) => RunBesideAsync(new() { IsInstalled = isInstalled, Podman = "root" });

    [Fact]
    [Needs("podman", "linux.uml")]
    public Task PodmanOnCgroupV2_RunsAProgramWithLimits_AndAWorkspace() =>
        CgroupV2.RunAsync(static async lab =>
        {
            SwarmClient swarm = (await lab.StartApplicationAsync(await lab.StartEngineAsync(new() { Podman = "root" }))).Client;
            ContainerRunBuilder limited = lab.Shell("cd /sys/fs/cgroup; echo $(cat memory.max memory.swap.max cpu.max pids.max)")
                .Limit(cpus: 0.5, memory: "64m")
                .MaxProcesses(50);
            (await swarm.RunAsync(limited)).ExpectExit(0, "67108864 0 50000 100000 55\n");
            RunResult greedy = await swarm.RunAsync(lab.Shell("exec dd if=/dev/zero of=/dev/null bs=100M count=1").Limit(memory: "32m"));
            greedy.Expect(static r => r.Outcome == RunOutcome.OutOfMemory);

            Sandbox box = await swarm.Sandboxes.GetOrCreateAsync("box", SuspensionTests.Workspace);
            (await box.ExecAsync(["sh", "-c", "echo kept >/notes"])).ExpectExit(0);
            await box.SuspendAsync();
            (await box.ExecAsync(["cat", "/notes"])).ExpectExit(0, "kept\n");
            Assert.Equal(2, box.Generation);
        });

    [Theory]
    [Needs("podman", "socat")]
    [InlineData(false, null)]
    [InlineData(true, null)]
    [InlineData(false, "root")]
    [InlineData(true, "root")]
    public Task RootBehindAForwardedSocket_Conforms(bool isInstalled, string? podman) =>
        RunAsync(async lab =>
        {
            var options = new PrivateEngineOptions
            {
                IsInstalled = isInstalled,
                Podman = podman,
                HasPrivateRunDirectory = true,
            };
            PrivateEngine engine = await lab.StartEngineAsync(options);
            ApplicationProcess app = lab.Add(new ApplicationProcess(lab, "remote", engine));
            string socket = lab.PathOf("forwarded.sock");
            app.Variables["DOCKER_HOST"] = $"unix://{socket}";

            // Like ssh, socat with this timeout keeps a half-closed connection open.
            string[] forward = ["-t", "3600", $"UNIX-LISTEN:{socket},fork,backlog=128", $"UNIX-CONNECT:{engine.Endpoint.LocalPath}"];
            await using NodeProcess forwarder = NodeProcess.StartProgram("setsid", [], ["socat", .. forward]);
            string isolate =
                $"""for d in /run /dev/shm '{engine.Root}'; do mount -t tmpfs tmpfs "$d"; done; ip link set lo up; exec "$@" """;
            await app.StartAsync("unshare", "--net", "--pid", "--mount-proc", "--kill-child", "sh", "-ec", isolate, "-");
            try
            {
                await ConformAsync(lab, app, engine, storesSecretsOnDisk: true);
            }
            finally
            {
                // The forwarder's children hold its output open for as long as they have a connection.
                await Tool.RunProgramAsync("kill", null, "--", $"-{forwarder.Pid}");
            }
        });

    [Fact]
    public Task NonRootInAContainer_WithTheHostsSharedMemory_KeepsSecretsOffDisk() =>
        RunAsync(static async lab =>
        {
            PrivateEngine engine = await lab.StartEngineAsync(new() { HasPrivateRunDirectory = true });
            ApplicationProcess app = await StartInContainerAsync(lab, engine, "--volume /dev/shm:/dev/shm");

            Assert.False(await IsSecretOnDiskAsync(app.Client, engine));

            // This secret has another owner, which only a copy can give it.
            await new Scenario(lab, app, engine).RunAsync("secrets");
        });

    [Fact]
    public Task NonRootInAContainer_WithoutTheSocket_FailsInsteadOfWaiting() =>
        RunAsync(static async lab =>
        {
            ApplicationProcess app = await StartInContainerAsync(lab, await lab.StartEngineAsync(), socketTarget: "/elsewhere.sock");
            ServiceHandle web = await app.Client.Services.CreateAsync(ServiceBuilder.Replicated("web").Image(SandboxLab.Image));

            SwarmException error = await Assert.ThrowsAsync<SwarmException>(() => web.WaitAsync());

            Assert.Equal(ServiceOperations.UnsupportedReason, error.Reason);
            Assert.Contains("/var/run/docker.sock:/var/run/docker.sock", error.Message, StringComparison.Ordinal);
            Assert.Contains("is not mounted", app.Output, StringComparison.Ordinal);
            Assert.DoesNotContain("Start the engine", app.Output, StringComparison.Ordinal);
        });

    // Without delegated cgroups, rootless Podman accepts every limit and applies none.
    [Theory]
    [Needs("podman", "slirp4netns", "newuidmap")]
    [InlineData(false)]
    [InlineData(true)]
    public Task RootlessPodman_RunsServices_ButNothingWithALimit(bool isInstalled) =>
        RunAsync(async lab =>
        {
            PrivateEngine engine = await lab.StartEngineAsync(new() { IsInstalled = isInstalled, Podman = "rootless" });
            EmbeddedApplication app = await lab.StartApplicationAsync(engine);
            SwarmClient swarm = app.Client;
            var scenario = new Scenario(lab, app, engine);
            await Task.WhenAll(scenario.RunAsync("service"), scenario.RunAsync("secrets"), scenario.RunAsync("port"));

            RunResult run = await swarm.RunAsync(lab.Shell("echo >>/shared/limited").PlacementTimeout(TimeSpan.FromSeconds(2)));
            ServiceHandle service = await swarm.Services.CreateAsync(
                ServiceBuilder
                    .Replicated("limited")
                    .Image(SandboxLab.Image)
                    .Limit(cpus: 0.5, memory: "64m")
                    .Container(c => c.Command("sh", "-c", "echo >>/shared/limited").Bind(lab.Shared, "/shared"))
                    .NeverRestart()
            );
            await Eventually.TrueAsync("the task has ended", async () =>
                await FindTaskAsync() is { } task && task.Status.State.IsTerminal()
            );

            run.Expect(static r => r.Outcome == RunOutcome.FailedToStart);
            Assert.Equal(TaskState.Rejected, (await FindTaskAsync())!.Status.State);
            Assert.Contains("memory, CPU", (await FindTaskAsync())!.Status.Err, StringComparison.Ordinal);
            Assert.Equal(0, lab.CountMarks("limited"));

            async Task<ClusterTask?> FindTaskAsync() => (await swarm.Tasks.ListAsync()).FirstOrDefault(t => t.ServiceId == service.Id);
        });

    private static Task RunBesideAsync(PrivateEngineOptions options) =>
        RunAsync(async lab =>
        {
            PrivateEngine engine = await lab.StartEngineAsync(options);
            ApplicationProcess app = lab.Add(new ApplicationProcess(lab, "beside", engine));
            await app.StartAsync(engine.CommandOnMachine());
            await ConformAsync(lab, app, engine, storesSecretsOnDisk: false);
        });

    private static Task RunInContainerAsync(PrivateEngineOptions options) =>
        RunAsync(async lab =>
        {
            PrivateEngine engine = await lab.StartEngineAsync(options);
            await ConformAsync(lab, await StartInContainerAsync(lab, engine), engine, storesSecretsOnDisk: true);
        });

    // The container borrows this machine's .NET. Each start replaces it, and only the application's directory is kept.
    internal static async Task<ApplicationProcess> StartInContainerAsync(
        SandboxLab lab,
        PrivateEngine engine,
        string options = "",
        string socketTarget = "/var/run/docker.sock",
        string network = "none"
    )
    {
        ApplicationProcess app = lab.Add(new ApplicationProcess(lab, "contained", engine));
        (await Tool.RunProgramAsync("chown", null, "-R", AppUser, app.Home)).Succeeded();
        string socket = engine.Endpoint.LocalPath;
        string variables = string.Join(' ', app.Variables.Keys.Where(static n => n != "DOCKER_HOST").Select(static n => $"--env {n}"));
        string script = $$"""
            docker rm --force {{ApplicationContainer}} >/dev/null 2>&1
            dotnet=$(dirname "$(readlink -f "$(command -v dotnet)")")
            for folder in /usr /lib /lib64 "$dotnet" "$(dirname "$1")"; do [ ! -e "$folder" ] || lent+=(-v "$folder:$folder:ro"); done
            exec docker run --name {{ApplicationContainer}} --network {{network}} --cap-drop ALL --user {{AppUser}} \
              --group-add "$(stat -c %g '{{socket}}')" -v '{{socket}}:{{socketTarget}}' -v '{{app.Home}}:{{app.Home}}' "${lent[@]}" \
              --env "DOTNET_ROOT=$dotnet" {{variables}} {{options}} {{PrivateEngine.Image}} "$1"
            """;
        await app.StartAsync(engine.CommandOnMachine("bash", "-c", script, "-"));
        return app;
    }

    private static async Task ConformAsync(SandboxLab lab, ApplicationProcess app, PrivateEngine engine, bool storesSecretsOnDisk)
    {
        var scenario = new Scenario(lab, app, engine);

        await Task.WhenAll([
            .. Scenario.Steps.Where(static step => step != "restart").Select(scenario.RunAsync),
            ExpectIsolationAsync(lab, app.Client),
        ]);
        await new HostileCorpus(lab, app.Client).RunAsync();
        Assert.Equal(storesSecretsOnDisk, await IsSecretOnDiskAsync(app.Client, engine));
        await ExpectSandboxSecretsInMemoryAsync(app.Client, engine);
        string engineId = EngineVolumes.GetEngineId((await app.Client.Nodes.ListAsync()).Single());
        await scenario.RunAsync("restart");

        Assert.Equal(engineId, EngineVolumes.GetEngineId((await app.Client.Nodes.ListAsync()).Single()));
        Assert.NotEmpty(scenario.CountStarts());
        Assert.All(scenario.CountStarts(), static starts => Assert.Equal(1, starts.Value));
        await lab.WaitForNoLeftoversAsync(app.Client);
    }

    private static async Task ExpectSandboxSecretsInMemoryAsync(SwarmClient swarm, PrivateEngine engine)
    {
        string password = Guid.NewGuid().ToString("N");
        ByteString data = ByteString.CopyFromUtf8(password.PadLeft(400_000));
        foreach (string name in new[] { "first", "second" })
        {
            await swarm.Secrets.CreateAsync(
                new()
                {
                    Annotations = new() { Name = name },
                    Data = data,
                }
            );
        }

        ContainerSandboxBuilder spec = SuspensionTests.Workspace.Container(static c =>
            c.Secret("first", "a/token").Secret("second", "/keys/token").Configure(static s => s.Secrets[1].File.Uid = "7")
        );
        Sandbox box = await swarm.Sandboxes.GetOrCreateAsync("secretive", spec);
        for (int generation = 1; generation <= 2; generation++)
        {
            RunResult read = await box.ExecAsync([
                "sh",
                "-c",
                "echo $(cat /run/secrets/a/token /keys/token; stat -Lc ' %u %a' /keys/token)",
            ]);
            read.ExpectExit(0, $"{password} {password} 7 444\n");
            ToolResult found = await Tool.RunProgramAsync("grep", null, "-rq", "-D", "skip", password, Path.Combine(engine.Root, "data"));
            Assert.NotEqual(0, found.ExitCode);
            await box.SuspendAsync();
        }

        await box.RemoveAsync();
    }

    // Asks the kernel, because an engine can accept a setting and ignore it. The cgroup files are those of version 2, then version 1.
    private static async Task ExpectIsolationAsync(SandboxLab lab, SwarmClient swarm)
    {
        const string script = """
            cd /sys/fs/cgroup
            echo $(cat memory.max memory/memory.limit_in_bytes pids.max pids/pids.max cpu.max cpu/cpu.cfs_quota_us cpu/cpu.cfs_period_us)
            echo $(ls /sys/class/net) $(grep -E 'CapBnd|NoNewPrivs' /proc/self/status) $(ulimit -n)
            echo $(df -k /scratch | awk 'END { print $2 }') $(touch /file || echo read-only)
            cat /proc/sys/net/ipv4/ip_unprivileged_port_start
            """;
        ContainerRunBuilder run = lab.Shell(script)
            .Limit(cpus: 0.5, memory: "64m")
            .MaxProcesses(50)
            .Container(static c => c.ReadOnly().Mount("type=tmpfs,target=/scratch,tmpfs-size=1m"))
            // Given any ulimit, Podman 4 raises nproc to its maximum, which not every machine allows.
            .Container(static c => c.Ulimit("nofile", 99).Ulimit("nproc", 5000));

        RunResult result = await swarm.RunAsync(run);
        RunResult greedy = await swarm.RunAsync(lab.Shell("exec dd if=/dev/zero of=/dev/null bs=100M count=1").Limit(memory: "32m"));

        result.ExpectExit(0, "67108864 55 50000 100000\nlo CapBnd: 0000000000000000 NoNewPrivs: 1 99\n1024 read-only\n0\n");

        greedy.Expect(static r => r.Outcome == RunOutcome.OutOfMemory);
    }

    private static async Task<bool> IsSecretOnDiskAsync(SwarmClient swarm, PrivateEngine engine)
    {
        string password = Guid.NewGuid().ToString("N");
        await swarm.Secrets.CreateAsync(
            new()
            {
                Annotations = new() { Name = "password" },
                Data = ByteString.CopyFromUtf8(password),
            }
        );
        ServiceHandle service = await swarm.Services.CreateAsync(
            ServiceBuilder
                .Replicated("keeper")
                .Image(PrivateEngine.Image)
                .Container(static c => c.Secret("password").Pull(PullPolicy.Missing))
        );
        await service.WaitAsync(new() { StableFor = TimeSpan.Zero });
        ToolResult found = await Tool.RunProgramAsync("grep", null, "-rq", "-D", "skip", password, Path.Combine(engine.Root, "data"));
        await service.RemoveAsync();
        return found.ExitCode == 0;
    }
}
