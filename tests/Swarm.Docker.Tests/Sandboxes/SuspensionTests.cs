// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using Docker.DotNet;
using Google.Protobuf;
using Swarm.Client;
using Swarm.Core;
using Swarm.EndToEnd.Testing;
using Swarm.Tests.Engines;
using static Swarm.Docker.Tests.Sandboxes.SandboxLab;

namespace Swarm.Docker.Tests.Sandboxes;

/// <summary>Suspends and resumes real containers.</summary>
public sealed class SuspensionTests
{
    internal static readonly ContainerSandboxBuilder Workspace = Sandbox.Image(Image).SuspendWhenIdle(TimeSpan.FromMinutes(10));

    [Fact]
    [Level(TestLevel.Smoke)]
    public Task Files_SurviveSuspensionsARestartAndAPrune() =>
        RunAsync(static async lab =>
        {
            EmbeddedApplication app = await lab.StartApplicationAsync();
            using DockerClient docker = Connect(app.Engine);
            Sandbox box = await app.Client.Sandboxes.GetOrCreateAsync("box", Workspace.File("/notes", "input\n"));
            await ShellAsync(box, "echo 1 >>/notes; echo volume >/data/file");
            SandboxCommand server = await box.StartAsync(["sleep", "999"]);

            await box.SuspendAsync();
            var container = Assert.Single(await docker.Containers.ListContainersAsync(new() { All = true }));
            Assert.Equal("exited", container.State);
            Assert.Equal("never", container.Labels!["swarm.owner.lease"]);
            Assert.Empty(await box.ReadLogsAsync().ToListAsync());
            Assert.Equal(RunOutcome.Canceled, (await server.WaitAsync()).Outcome);
            await ShellAsync(box, "echo 2 >>/notes; ! pidof sleep");
            await box.StartAsync(["cat"], new() { Id = "cat" });
            await app.RestartAsync();
            box = (await app.Client.Sandboxes.FindAsync("box"))!;
            SandboxCommand cat = (await box.FindCommandAsync("cat"))!;
            await cat.CloseInputAsync();
            (await cat.WaitAsync()).ExpectExit(0);
            await box.SuspendAsync();

            Assert.Equal("input\n1\n2\nvolume\n", await ShellAsync(box, "cat /notes /data/file"));
            Assert.Equal(3, box.Generation);
            await box.SuspendAsync();
            await docker.Containers.PruneContainersAsync();
            Assert.Empty(await docker.Containers.ListContainersAsync(new() { All = true }));
            Assert.Equal("input\n1\n2\nvolume\n", await ShellAsync(box, "cat /notes /data/file"));
        });

    [Fact]
    public Task NewCluster_OnTheSameEngine_AdoptsAWorkspace() =>
        RunAsync(static async lab =>
        {
            EmbeddedApplication lost = await lab.StartApplicationAsync();
            Sandbox box = await lost.Client.Sandboxes.GetOrCreateAsync("box", Workspace);
            await ShellAsync(box, "echo 1 >/notes; echo volume >/data/file");
            await lost.StopAsync();

            EmbeddedApplication app = await lab.StartApplicationAsync(lost.Engine);
            await Eventually.TrueAsync("the node reports the container", async () =>
                Core.Internal.OrphanedWorkspace.Read((await app.Client.Nodes.ListAsync())[0]).Any()
            );
            box = await app.Client.Sandboxes.AdoptAsync("box", Workspace);
            await ShellAsync(box, "echo 2 >>/notes");
            await app.RestartAsync();
            box = await app.Client.Sandboxes.GetOrCreateAsync("box", Workspace);
            await box.SuspendAsync();

            Assert.Equal("1\n2\nvolume\n", await ShellAsync(box, "cat /notes /data/file"));
            await box.RemoveAsync();
            await lab.WaitForNoLeftoversAsync(app.Client);
        });

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public Task FilesAndSecrets_SurviveAnEngineRestart(bool isApplicationDown) =>
        RunAsync(async lab =>
        {
            EmbeddedApplication app = await lab.StartApplicationAsync();
            await app.Client.Secrets.CreateAsync(
                new()
                {
                    Annotations = new() { Name = "key" },
                    Data = ByteString.CopyFromUtf8("secret"),
                }
            );
            Sandbox box = await app.Client.Sandboxes.GetOrCreateAsync("box", Workspace.Container(static c => c.Secret("key")));
            for (int generation = 2; generation <= 3; generation++)
            {
                await box.Files.WriteAsync("/notes", $"{generation} ");

                await (isApplicationDown ? app.StopAsync() : Task.CompletedTask);
                await app.Engine.KillAsync();
                await app.Engine.RestartAsync();
                await (isApplicationDown ? app.StartAsync() : Task.CompletedTask);

                box = (await app.Client.Sandboxes.FindAsync("box"))!;
                Assert.Equal($"{generation} ", await box.Files.ReadTextAsync("/notes"));
                Assert.Equal("secret", await ShellAsync(box, "cat /run/secrets/key"));
                Assert.Equal(generation, box.Generation);
            }

            await box.RemoveAsync();
            await lab.WaitForNoLeftoversAsync(app.Client);
        });

    [Fact]
    [Level(TestLevel.Smoke)]
    public Task Suspension_LetsEveryProgramSaveItsWork() =>
        RunAsync(static async lab =>
        {
            const string server = "trap 'sleep 0.2; echo $0 >>/saved; exit 0' TERM; sleep 999 & echo $$ >/$0; wait";
            SwarmClient swarm = (await lab.StartApplicationAsync()).Client;
            Sandbox box = await swarm.Sandboxes.GetOrCreateAsync(
                "box",
                Workspace.File("/server", server).Command("sh", "-c", server, "main")
            );
            const string start =
                """setsid sh -c "$(cat /server)" daemon >/dev/null 2>&1 & until [ -e /main -a -e /daemon -a -e /command ]; do sleep 0.1; done""";
            SandboxCommand command = await box.StartAsync(["sh", "-c", server, "command"]);
            await ShellAsync(box, start);

            await box.SuspendAsync();

            Assert.Equal(RunOutcome.Canceled, (await command.WaitAsync()).Outcome);
            Assert.Equal("command\ndaemon\nmain\n", await ShellAsync(box, "sort /saved; rm /saved /daemon"));

            // The main program's exit suspends it too.
            await ShellAsync(box, start);
            await box.ExecAsync(["sh", "-c", "kill -KILL $(cat /main)"]);
            await Eventually.TrueAsync("it is suspended", async () =>
                await swarm.Sandboxes.FindAsync("box") is { State: SandboxState.Suspended }
            );
            Assert.Equal("daemon\n", await box.Files.ReadTextAsync("/saved"));
        });

    [Fact]
    public Task Suspension_KillsAProgramThatIgnoresTheSignal() =>
        RunAsync(static async lab =>
        {
            SwarmClient swarm = (await lab.StartApplicationAsync()).Client;
            Sandbox box = await swarm.Sandboxes.GetOrCreateAsync(
                "box",
                Workspace.Container(static c => c.StopGracePeriod(TimeSpan.FromSeconds(1)))
            );
            SandboxCommand deaf = await box.StartAsync(["sh", "-c", "trap '' TERM; touch /ready; sleep 999"]);
            await ShellAsync(box, "until [ -e /ready ]; do sleep 0.1; done");

            await box.SuspendAsync();

            Assert.Equal(RunOutcome.Canceled, (await deaf.WaitAsync()).Outcome);
        });

    [Fact]
    public Task Command_DuringTheGracePeriodAfterTheMainProgramExits_RunsAfterTheResume() =>
        RunAsync(static async lab =>
        {
            SwarmClient swarm = (await lab.StartApplicationAsync()).Client;
            ContainerSandboxBuilder spec = Workspace.Command("sh", "-c", "echo $$ >/main; exec sleep 999");
            Sandbox box = await swarm.Sandboxes.GetOrCreateAsync("box", spec.Container(c => c.Bind(lab.Shared, "/shared")));
            await box.StartAsync([
                "sh",
                "-c",
                "trap 'sleep 1; echo >>/shared/asked; sleep 2' TERM; until [ -s /main ]; do :; done; sleep 999 & kill $(cat /main); wait",
            ]);
            await Eventually.TrueAsync(() => lab.CountMarks("asked") > 0);

            await ShellAsync(box, "true");

            Assert.Equal(2, box.Generation);
        });

    [Fact]
    public Task Resume_OfAContainerWithAnotherGuest_RunsThisOne() =>
        RunAsync(static async lab =>
        {
            // Trailing bytes give the guest another hash, and so another volume.
            bool isOther = true;
            EmbeddedApplication app = lab.Add(
                new EmbeddedApplication(lab.PathOf("app"), await lab.StartEngineAsync())
                {
                    Configure = docker =>
                    {
                        Func<string, Stream?> open = docker.OpenGuest;
                        docker.OpenGuest = isOther ? name => new MemoryStream([.. ReadAll(open(name)!), .. "other"u8]) : open;
                    },
                }
            );
            await app.StartAsync();
            Sandbox box = await app.Client.Sandboxes.GetOrCreateAsync("box", Workspace.File("/notes", "keep"));
            Assert.Equal("other", await ShellAsync(box, "tail -c 5 /.swarm/guest"));
            await box.SuspendAsync();
            isOther = false;
            await app.RestartAsync();

            box = (await app.Client.Sandboxes.FindAsync("box"))!;

            Assert.Equal("keep", await ShellAsync(box, "! tail -c 5 /.swarm/guest | grep -q other && cat /notes"));

            static byte[] ReadAll(Stream stream)
            {
                using var reader = new BinaryReader(stream);
                return reader.ReadBytes((int)stream.Length);
            }
        });

    [Fact]
    public Task Resume_AfterItsImageIsRetaggedAndVolumesArePruned_RunsTheSameProgram() =>
        RunAsync(static async lab =>
        {
            EmbeddedApplication app = await lab.StartApplicationAsync();
            using DockerClient docker = Connect(app.Engine);
            await docker.Images.TagImageAsync(PrivateEngine.Image, new() { RepositoryName = "moving", Tag = "1" });
            ContainerSandboxBuilder spec = Sandbox
                .Image("moving:1")
                .Command("nc", "-ll", "-p", $"{EchoPort}", "-e", "cat")
                .ReadyOnPort(EchoPort)
                .SuspendWhenIdle(TimeSpan.FromSeconds(1));
            Sandbox box = await app.Client.Sandboxes.GetOrCreateAsync("box", spec);
            await Eventually.TrueAsync("it is suspended", async () =>
                await app.Client.Sandboxes.FindAsync("box") is { State: SandboxState.Suspended }
            );

            await docker.Images.TagImageAsync(BareImage, new() { RepositoryName = "moving", Tag = "1" });
            await docker.Volumes.PruneAsync(null, CancellationToken.None);

            await using TaskConnection connection = await box.ConnectAsync(EchoPort);
            byte[] echo = new byte[1];
            await connection.WriteAsync(new byte[] { 7 });
            await connection.ReadExactlyAsync(echo);
            Assert.Equal((7, 2), (echo[0], box.Generation));
        });

    [Fact]
    public Task WorkingDirectory_ReplacedByALink_GivesTheUserNothing() =>
        RunAsync(static async lab =>
        {
            EmbeddedApplication app = await lab.StartApplicationAsync();
            ContainerSandboxBuilder spec = Workspace.Container(static c => c.User("nobody")).Directory("/home/a/b/stolen");
            Sandbox box = await app.Client.Sandboxes.GetOrCreateAsync("box", spec);
            await ShellAsync(box, "cd /home/a; rm -r b; ln -s /etc b");

            await box.SuspendAsync();

            Assert.Null(await box.Files.GetInfoAsync("/etc/stolen"));
            Assert.Equal(2, box.Generation);
        });

    [Fact]
    public Task Files_ThatWouldHarmTheEngine_FailTheResumeAndLeaveNothing() =>
        RunAsync(static async lab =>
        {
            EmbeddedApplication app = await lab.StartApplicationAsync();
            await app.Client.Secrets.CreateAsync(
                new()
                {
                    Annotations = new() { Name = "key" },
                    Data = ByteString.CopyFromUtf8("secret"),
                }
            );
            ContainerSandboxBuilder spec = Workspace.Container(static c => c.Volume("home", "/a/b").Secret("key", "/keys/key"));
            (string Path, string Script)[] attacks =
            [
                ("/etc/group", "rm -f /etc/group; mkfifo /etc/group"),
                ("/etc/passwd", "yes a | head -c 1000000 >/etc/passwd"),
                ("/etc/passwd", "mkfifo /pipe; ln -sf /pipe /etc/passwd"),
                ("/a/b", "mv /a /c; mkdir /a; ln -s /etc /a/b"),
                ("/a ", "mkdir -p /a/b/d/b /etc/d; mv /a /c; ln -s etc/d /a; ln -s .. /etc/d/b"),
                ("/keys/key", "mv /keys /c; mkdir /keys; mkfifo /keys/key"),
            ];
            foreach ((string path, string script) in attacks)
            {
                Sandbox box = await app.Client.Sandboxes.GetOrCreateAsync("box", spec);

                // An earlier check must not vouch for later changes.
                await box.SuspendAsync();
                await ShellAsync(box, script);
                await box.SuspendAsync();

                await ExpectRefusalAsync(box, path);
                await app.RestartAsync();
                await ExpectRefusalAsync((await app.Client.Sandboxes.FindAsync("box"))!, path);
                await app.Client.Sandboxes.RemoveAsync("box");
                Assert.True(await app.Client.Volumes.RemoveLocalAsync("home"));
            }

            await lab.WaitForNoLeftoversAsync(app.Client);

            static async Task ExpectRefusalAsync(Sandbox box, string path)
            {
                SwarmException error = await Assert.ThrowsAsync<SwarmException>(() => box.ExecAsync(["true"]));
                Assert.Contains(path, error.Message, StringComparison.Ordinal);
                Assert.Equal(SandboxState.Suspended, box.State);
            }
        });

    [Fact]
    public Task OddFiles_NeitherPreventAResume_NorHideAPipe() =>
        RunAsync(static async lab =>
        {
            EmbeddedApplication app = await lab.StartApplicationAsync();
            Sandbox box = await app.Client.Sandboxes.GetOrCreateAsync("box", Workspace);

            await ShellAsync(box, "touch '/bin/a\nbé' /bin/$(printf %0200d 1); touch -d @999999999999 /bin/q");
            await box.SuspendAsync();
            await ShellAsync(box, "rm /etc/passwd; mkfifo /etc/passwd");
            await box.SuspendAsync();

            await Assert.ThrowsAsync<SwarmException>(() => box.ExecAsync(["true"]));
            await box.RemoveAsync();
            await lab.WaitForNoLeftoversAsync(app.Client);
        });

    [Theory]
    [InlineData(null)]
    [InlineData("root")]
    [Needs("podman")]
    public Task MountPoint_ThatIsALinkInTheImage_IsRejectedBeforeAnyCodeRuns(string? podman) =>
        RunAsync(async lab =>
        {
            PrivateEngine engine = await lab.StartEngineAsync(new() { Podman = podman });
            string script = $"""
                cd '{engine.Root}'
                cp -a image linked
                mkdir -p linked/var/lib/work
                ln -s var/lib/work linked/work
                tar -C linked -c . | curl -sS --fail-with-body --unix-socket docker.sock -X POST -T - \
                  'http://engine/images/create?fromSrc=-&repo=linked:1'
                """;
            (await Tool.RunProgramAsync("bash", null, "-ec", script)).Succeeded();
            SwarmClient swarm = (await lab.StartApplicationAsync(engine)).Client;
            ContainerSandboxBuilder spec = Sandbox
                .Image("linked:1")
                .Command("sh", "-c", "echo >>/shared/ran; sleep 999")
                .Container(c => c.Bind(lab.Shared, "/shared").Volume("work", "/work"))
                .SuspendWhenIdle(TimeSpan.FromMinutes(10));

            Exception error = await Assert.ThrowsAnyAsync<SwarmException>(() => swarm.Sandboxes.GetOrCreateAsync("box", spec));

            Assert.Contains("mount point /work", error.Message, StringComparison.Ordinal);
            Assert.Equal(0, lab.CountMarks("ran"));
        });

    [Fact]
    public Task Volume_ThatCodeCouldPutOnEtc_IsRejected() =>
        RunAsync(static async lab =>
        {
            SwarmClient swarm = (await lab.StartApplicationAsync()).Client;
            ContainerRunBuilder run = RunBuilder.Image(Image).Command("true").Container(static c => c.Volume("outer", "/a"));

            Assert.Equal(RunOutcome.Exited, await MountAsync("/a/b"));
            Assert.Equal(RunOutcome.FailedToStart, await MountAsync("/a/b/c"));
            Assert.Equal(RunOutcome.FailedToStart, await MountAsync("/etc"));

            async Task<RunOutcome> MountAsync(string path) => (await swarm.RunAsync(run.Container(c => c.Volume("inner", path)))).Outcome;
        });

    [Fact]
    public Task DiskLimit_CountsEveryGeneration_AndKeepsTheFiles() =>
        RunAsync(static async lab =>
        {
            EmbeddedApplication app = lab.Add(
                new EmbeddedApplication(lab.PathOf("app"), await lab.StartEngineAsync())
                {
                    Configure = static docker => docker.SandboxDiskLimitBytes = 10 << 20,
                }
            );
            await app.StartAsync();
            Sandbox box = await app.Client.Sandboxes.GetOrCreateAsync("box", Workspace);

            // The guest counts files by the second in which they changed.
            await ShellAsync(box, "head -c 6000000 /dev/urandom >/a; sleep 2");
            await box.SuspendAsync();

            RunResult writer = await box.ExecAsync(["sh", "-c", "head -c 6000000 /dev/urandom >/b; sleep 999"]);

            writer.Expect(static r =>
                r.Outcome == RunOutcome.Canceled && r.Message.Contains("SandboxDiskLimitBytes", StringComparison.Ordinal)
            );
            await box.SuspendAsync();
            Assert.Equal("6000000 /b\n", await ShellAsync(box, "sleep 7; wc -c /b"));
            await ShellAsync(box, "! echo more >>/b");
            SwarmException refusal = await Assert.ThrowsAsync<SwarmException>(() => box.Files.WriteAsync("/c", "more"));
            Assert.Equal(SwarmErrorCode.ResourceExhausted, refusal.Code);
            await box.Files.DeleteAsync("/a");
            await ShellAsync(box, "echo more >>/b");
            await box.Files.WriteAsync("/c", "more");
        });

    /// <summary>Set <c>SWARM_WORKSPACES</c> to 500 for the full size.</summary>
    [Fact]
    public Task NodeWith4GiB_HoldsManySandboxes_OfWhichEightAreActive() =>
        RunAsync(
            static async lab =>
            {
                const int Active = 8;
                int count = GetCount("SWARM_WORKSPACES", 30);
                EmbeddedApplication app = await lab.StartApplicationAsync();
                using DockerClient docker = Connect(app.Engine);
                SandboxOperations sandboxes = app.Client.Sandboxes;
                var concurrency = new ParallelOptions { MaxDegreeOfParallelism = Active };

                // One sandbox reserves the rest of this machine's memory, and uses none of it.
                long memory = (await docker.System.GetSystemInfoAsync()).MemTotal;
                Assert.True(memory > 4200L << 20, "This test needs a machine with more than 4 GiB of memory.");
                await sandboxes.GetOrCreateAsync("ballast", Sandbox.Image(Image).Limit(memory: $"{(memory >> 20) - 4096}m"));
                var boxes = new Sandbox[count];
                await Parallel.ForAsync(0, count, concurrency, async (i, token) =>
                {
                    boxes[i] = await sandboxes.GetOrCreateAsync($"box-{i}", Workspace, token);
                    await boxes[i].Files.WriteAsync("/notes", $"{i}", token);
                    await boxes[i].SuspendAsync(token);
                });

                await Task.WhenAll(boxes[..Active].Select(static box => box.WaitUntilReadyAsync()));
                Task ninth = boxes[Active].WaitUntilReadyAsync();
                await Eventually.TrueAsync(() => boxes[Active].Message.Contains("memory", StringComparison.Ordinal));
                Assert.Equal(Active + 1, (await docker.Containers.ListContainersAsync(new())).Count);
                Assert.Equal(count + 1, (await docker.Containers.ListContainersAsync(new() { All = true })).Count);
                await boxes[0].SuspendAsync();
                await ninth;

                await Task.WhenAll(boxes[..(Active + 1)].Select(static box => box.SuspendAsync()));
                await Parallel.ForAsync(0, count, concurrency, async (i, token) =>
                {
                    Assert.Equal($"{i}", await ShellAsync(boxes[i], "cat /notes"));
                    await boxes[i].RemoveAsync(token);
                });
                await sandboxes.RemoveAsync("ballast");
                await lab.WaitForNoLeftoversAsync(app.Client);
            },
            TestLimits.LongRun
        );

    internal static int GetCount(string variable, int otherwise) =>
        Environment.GetEnvironmentVariable(variable) is { Length: > 0 } text ? int.Parse(text, CultureInfo.InvariantCulture) : otherwise;

    private static DockerClient Connect(PrivateEngine engine) => new DockerClientBuilder().WithEndpoint(engine.Endpoint).Build();

    internal static async Task<string> ShellAsync(Sandbox box, string script)
    {
        RunResult result = await box.ExecAsync(["sh", "-c", script]);
        Assert.True(result.IsSuccess, result.Describe());
        return result.StandardOutput.Text;
    }
}
