// SPDX-License-Identifier: Apache-2.0
using System.Net.WebSockets;
using Docker.DotNet;
using Swarm.Client;
using Swarm.Core;
using Swarm.EndToEnd.Testing;
using Swarm.Tests.Engines;
using static Swarm.Docker.Tests.Sandboxes.SandboxLab;

namespace Swarm.Docker.Tests.Sandboxes;

/// <summary>What the guest process adds to a real container.</summary>
public sealed class GuestTests
{
    [Fact]
    [Level(TestLevel.Smoke)]
    public Task Commands_WithInputSignalsAndATerminal_SurviveARestart() =>
        RunAsync(static async lab =>
        {
            EmbeddedApplication app = await lab.StartApplicationAsync();
            ContainerSandboxBuilder spec = Sandbox.Image(Image).Directory("/work").Env("DOTNET_DbgEnableMiniDump", "1");
            Sandbox box = await app.Client.Sandboxes.GetOrCreateAsync("box", spec);
            (await box.ExecAsync(["sh", "-c", "rm -r /work; echo $DOTNET_DbgEnableMiniDump"])).ExpectExit(0, "1\n");
            SandboxCommand filter = await box.StartAsync(["sh", "-c", "seq 200000; cat"], new() { Id = "filter" });
            SandboxCommand shell = await box.StartAsync(
                ["sh"],
                new()
                {
                    Id = "shell",
                    Terminal = (80, 24),
                    User = "nobody",
                }
            );
            SandboxCommand server = await box.StartAsync(
                ["sh", "-c", "trap 'exit 5' USR1; echo up; sleep 999 & wait"],
                new() { Id = "server" }
            );
            await server.ReadOutputAsync().FirstAsync();
            await filter.WriteInputAsync("before\n");
            await Assert.ThrowsAsync<SwarmException>(() => box.StartAsync(["missing"]));

            await app.RestartAsync();

            box = (await app.Client.Sandboxes.FindAsync("box"))!;
            Dictionary<string, SandboxCommand> found = (await box.ListCommandsAsync())
                .Where(static c => c.WasRunning)
                .ToDictionary(static c => c.Id);
            await found["filter"].WriteInputAsync("after\n");
            await found["filter"].CloseInputAsync();
            await found["shell"].ResizeAsync(columns: 100, rows: 30);
            await found["shell"].WriteInputAsync("echo $(stty size) $(id -u) $(id -G) $TERM >/dev/stdout; exit 4\n");
            await found["server"].SignalAsync("SIGUSR1");

            Assert.Equal(3, found.Count);
            (await found["filter"].WaitAsync()).ExpectExit(0, string.Join('\n', Enumerable.Range(1, 200_000)) + "\nbefore\nafter\n");
            (await found["shell"].WaitAsync()).Expect(static r =>
                r.ExitCode == 4 && r.StandardOutput.Text.Contains("30 100 65534 65534 xterm", StringComparison.Ordinal)
            );
            (await found["server"].WaitAsync()).ExpectExit(5, "up\n").Expect(static r => r is { CpuTime: not null, PeakMemoryBytes: > 0 });
        });

    [Fact]
    public Task Files_InAnImageWithoutAProgram_CanBeListedMovedAndDeleted() =>
        RunAsync(static async lab =>
        {
            PrivateEngine engine = await lab.StartEngineAsync();
            await ImportAsync(engine, "tar -c -T /dev/null | docker import - scratch-image");
            EmbeddedApplication app = await lab.StartApplicationAsync(engine);
            (await app.Client.RunAsync(RunBuilder.Image("scratch-image"))).Expect(static r => r.Outcome == RunOutcome.FailedToStart);
            await using (TemporarySandbox box = await app.Client.Sandboxes.CreateAsync(Sandbox.Image("scratch-image").Directory("/work")))
            {
                await box.Files.WriteAsync("a/b/one", "1");
                await box.Files.CreateDirectoryAsync("a/empty");
                await box.Files.MoveAsync("a/b", "/work/c/d");
                await box.Files.UploadAsync("/bin/busybox", "/bin/cat");

                Assert.Equal(["/work/a", "/work/c"], await box.Files.ListAsync("/work").Select(static f => f.Path).Order().ToListAsync());
                Assert.Equal(5, await box.Files.ListAsync(".", recursive: true).CountAsync());
                Assert.True(await box.Files.GetInfoAsync("c/d/one") is { Kind: TaskFileKind.File, Length: 1, ModifiedAt: not null });
                (await box.ExecAsync(["cat", "c/d/one"])).ExpectExit(0, "1");
                await Assert.ThrowsAsync<SwarmException>(() => box.Files.DeleteAsync("c"));
                await box.Files.DeleteAsync("c", recursive: true);
                await box.Files.DeleteAsync("c");
                Assert.Null(await box.Files.GetInfoAsync("c"));
            }

            await lab.WaitForNoLeftoversAsync(app.Client);
        });

    [Fact]
    public Task Image_EntrypointUserDirectoryAndHealthCheck_MeanWhatTheyDoInDocker() =>
        RunAsync(static async lab =>
        {
            PrivateEngine engine = await lab.StartEngineAsync();
            const string script = "echo $0 $(id -u) $(id -G) $HOME $PWD $MARK";
            await ImportAsync(
                engine,
                $"""
                echo app:x:1000:1001::/home/app:/bin/sh >>image/etc/passwd; printf 'app:x:1001:\nextra:x:7:app\n' >image/etc/group
                tar -C image -c . | docker import -c 'ENTRYPOINT ["sh", "-c", "{script}"]' -c 'CMD ["default"]' -c 'USER app' \
                  -c 'WORKDIR /www' -c 'ENV MARK=m' -c 'HEALTHCHECK --interval=1s --retries=1 CMD false' - configured
                """
            );
            EmbeddedApplication app = await lab.StartApplicationAsync(engine);
            ContainerRunBuilder run = RunBuilder.Image("configured");
            ToolResult docker = await Tool.RunProgramAsync(
                "docker",
                null,
                "-H",
                engine.Endpoint.OriginalString,
                "run",
                "--rm",
                "--network=none",
                "configured"
            );

            (await app.Client.RunAsync(run)).ExpectExit(0, docker.Succeeded().Output);
            (await app.Client.RunAsync(run.User("5:6").Container(static c => c.Arguments("other").Groups("extra")))).ExpectExit(
                0,
                "other 5 6 7 / /www m\n"
            );
            (await app.Client.RunAsync(run.User("ghost"))).Expect(static r => r.Outcome == RunOutcome.FailedToStart);

            // Neither the exit of the image's command nor its health check stops a sandbox, but the sandbox's own check does.
            ContainerSandboxBuilder checkedBox = Sandbox
                .Image("configured")
                .Container(static c => c.HealthCheck("test ! -e /tmp/sick", TimeSpan.FromSeconds(0.1), retries: 2));
            Sandbox box = await app.Client.Sandboxes.GetOrCreateAsync("box", checkedBox);
            (await box.ExecAsync(["sleep", "2"])).ExpectExit(0);
            (await box.ExecAsync(["sh", "-c", "touch /tmp/sick; sleep 999"])).Expect(static r => r.Outcome == RunOutcome.Canceled);
        });

    [Theory]
    [InlineData("DOTNET_DbgEnableMiniDump=1")]
    [InlineData("DOTNET_GCLargePages=1")]
    public Task Image_RuntimeVariable_ReachesProgramsButNotTheGuest(string variable) =>
        RunAsync(async lab =>
        {
            PrivateEngine engine = await lab.StartEngineAsync();
            await ImportAsync(engine, $"tar -C image -c . | docker import -c 'ENV {variable}' - tuned");
            EmbeddedApplication app = await lab.StartApplicationAsync(engine);
            string name = variable.Split('=')[0];
            string[] print = ["sh", "-c", $"echo {name}=${name}"];

            Sandbox box = await app.Client.Sandboxes.GetOrCreateAsync("box", Sandbox.Image("tuned").SuspendWhenIdle(TimeSpan.FromHours(1)));
            await box.SuspendAsync();
            (await box.ExecAsync(print)).ExpectExit(0, variable + "\n");

            // In a service, the guest is a helper that the engine executes.
            ServiceHandle service = await app.Client.Services.CreateAsync(
                ServiceBuilder
                    .Replicated("echo")
                    .Image("tuned")
                    .Container(static c =>
                        c.Command("nc", "-ll", "-p", $"{EchoPort}", "-e", "cat")
                            .HealthCheck($"netstat -ltn | grep -q :{EchoPort}", TimeSpan.FromSeconds(0.2), retries: 50)
                    )
            );
            await service.WaitAsync();
            await using TaskConnection connection = await app.Client.Services.ConnectAsync("echo", EchoPort);
            await connection.ExpectEchoAsync();
        });

    [Fact]
    public Task WorkingDirectory_Removed_IsCreatedAgainForCommandsThatNeedIt() =>
        RunAsync(static async lab =>
        {
            EmbeddedApplication app = await lab.StartApplicationAsync();
            (string User, string Top, string Directory)[] cases = [("0", "/work", "/work"), ("1000", "/tmp/project", "/tmp/project/work")];
            foreach ((string user, string top, string directory) in cases)
            {
                ContainerSandboxBuilder spec = Sandbox.Image(Image).User(user).Directory(directory);
                await using TemporarySandbox box = await app.Client.Sandboxes.CreateAsync(spec);
                foreach (string? given in (string?[])[null, directory, "."])
                {
                    (await box.ExecAsync(["rm", "-r", top])).ExpectExit(0);
                    (await box.ExecAsync(["test", "-e", top], new() { Directory = "/" })).ExpectExit(1);
                    (await box.ExecAsync(["sh", "-c", "touch file && pwd"], new() { Directory = given })).ExpectExit(0, directory + "\n");
                }

                (await box.ExecAsync(["sh", "-c", $"rm -r {directory}; touch {directory}"])).ExpectExit(0);
                (await box.ExecAsync(["true"])).Expect(r =>
                    r.Outcome == RunOutcome.FailedToStart && r.Message.Contains(directory, StringComparison.Ordinal)
                );
                await box.Files.DeleteAsync(directory);
                (await box.ExecAsync(["true"])).ExpectExit(0);
            }
        });

    [Fact]
    public Task Image_StopSignal_StillAppliesAfterARestart() =>
        RunAsync(static async lab =>
        {
            PrivateEngine engine = await lab.StartEngineAsync();
            await ImportAsync(engine, "tar -C image -c . | docker import -c 'STOPSIGNAL SIGUSR1' - signaled");
            EmbeddedApplication app = await lab.StartApplicationAsync(engine);
            ContainerRunBuilder run = RunBuilder
                .Image("signaled")
                .Command("sh", "-c", "trap 'printf stopped; exit' USR1; printf 'up '; sleep 999 & wait")
                .Container(static c => c.StopGracePeriod(TimeSpan.FromSeconds(20)));
            await (await app.Client.Runs.StartAsync(run, "run")).ReadOutputAsync().FirstAsync();

            await app.RestartAsync();
            RunHandle found = await app.Client.Runs.GetAsync("run");
            await found.CancelAsync();

            (await found.WaitAsync()).Expect(static r => r.StandardOutput.Text == "up stopped");
        });

    [Fact]
    public Task Guest_DeletedFromItsVolume_IsInstalledAgain() =>
        RunAsync(static async lab =>
        {
            EmbeddedApplication app = await lab.StartApplicationAsync();
            (await app.Client.RunAsync(lab.Shell("true"))).ExpectExit(0);
            await lab.WaitForNoLeftoversAsync(app.Client);

            await ImportAsync(app.Engine, "docker volume rm $(docker volume ls -q)");

            (await app.Client.RunAsync(lab.Shell("printf again"))).ExpectExit(0, "again");
        });

    [Fact]
    public Task Guest_Frozen_EndsItsContainerAndItsCallerGetsAResult() =>
        RunAsync(static async lab =>
        {
            EmbeddedApplication app = await lab.StartApplicationAsync();
            Sandbox box = await app.Client.Sandboxes.GetOrCreateAsync("box", Sandbox.Image(Image));
            SandboxCommand command = await box.StartAsync(["sleep", "999"], new() { Timeout = TimeSpan.FromSeconds(3) });

            await ImportAsync(app.Engine, "docker exec $(docker ps -q) kill -STOP -1");

            (await command.WaitAsync()).Expect(static r => r.Outcome is RunOutcome.TimedOut or RunOutcome.Canceled);
            using DockerClient docker = new DockerClientBuilder().WithEndpoint(app.Engine.Endpoint).Build();
            Assert.Empty(await docker.Containers.ListContainersAsync(new()));
        });

    [Fact]
    public Task DiskLimit_AfterARestartAndInAPathTooLongForTheEngine_StillEvicts() =>
        RunAsync(static async lab =>
        {
            EmbeddedApplication app = lab.Add(
                new EmbeddedApplication(lab.PathOf("app"), await lab.StartEngineAsync())
                {
                    Configure = static docker => docker.SandboxDiskLimitBytes = 4 << 20,
                }
            );
            await app.StartAsync();
            await app.Client.Sandboxes.GetOrCreateAsync("box", Sandbox.Image(Image));
            await app.StopAsync();
            await app.StartAsync();
            Sandbox box = (await app.Client.Sandboxes.FindAsync("box"))!;

            // Moving a tree into a new parent makes it deeper without naming its full path.
            const string script = """
                n=$(printf %0200d 0); mkdir /t; head -c 12000000 /dev/zero >/dev/shm/file
                for i in $(seq 30); do mkdir /u; mv /t /u/$n; mv /u /t; done; cp /dev/shm/file /t
                """;

            RunResult result = await box.ExecAsync(["sh", "-c", $"{script}; sleep 999"]);

            result.Expect(static r => r.Outcome == RunOutcome.Canceled && r.Message.Contains("disk limit", StringComparison.Ordinal));
        });

    [Fact]
    public Task Node_LosesItsState_ItsContainersExpireAndALaterNodeRemovesThem() =>
        RunAsync(
            static async lab =>
            {
                EmbeddedApplication lost = await lab.StartApplicationAsync();
                EmbeddedApplication neighbor = await lab.StartApplicationAsync(lost.Engine);
                TimeSpan brief = TimeSpan.FromSeconds(10);
                Sandbox extended = await neighbor.Client.Sandboxes.GetOrCreateAsync("extended", Sandbox.Image(Image).ExpireAfter(brief));
                await extended.ExtendAsync(TimeSpan.FromHours(1));
                await lost.Client.Sandboxes.GetOrCreateAsync("box", Sandbox.Image(Image).ExpireAfter(brief));
                await (await lost.Client.Runs.StartAsync(lab.Shell("echo up; sleep 999").Timeout(brief).KeepResult(brief).LostAfter(brief)))
                    .ReadOutputAsync()
                    .FirstAsync();

                await lost.StopAsync();
                await neighbor.StopAsync();
                await lab.StartApplicationAsync(lost.Engine);

                using DockerClient docker = new DockerClientBuilder().WithEndpoint(lost.Engine.Endpoint).Build();
                await Eventually.TrueAsync("two have exited", async () => (await docker.Containers.ListContainersAsync(new())).Count == 1);
                await Eventually.TrueAsync("one is removed", async () =>
                    (await docker.Containers.ListContainersAsync(new() { All = true })).Count < 3
                );
                await neighbor.StartAsync();
                (await (await neighbor.Client.Sandboxes.FindAsync("extended"))!.ExecAsync(["true"])).ExpectExit(0);
            },
            TestLimits.LongRun
        );

    [Fact]
    [Needs("setpriv", "/usr/bin/python3")]
    public Task DefaultSandbox_WithoutRoot_Serves1000WebSocketsAnd64CommandsAtOnce() =>
        RunAsync(static async lab =>
        {
            PrivateEngine engine = await lab.StartEngineAsync();
            ApplicationProcess app = lab.Add(new ApplicationProcess(lab, "unprivileged", engine));
            (await Tool.RunProgramAsync("chown", null, "-R", "65534", app.Home, engine.Endpoint.AbsolutePath)).Succeeded();
            await app.StartAsync("setpriv", "--reuid", "65534", "--regid", "65534", "--clear-groups", "--no-new-privs");
            ContainerSandboxBuilder server = Sandbox
                .Image(Image)
                .Command("/usr/bin/python3", "-c", SandboxClusterTests.WebSocketServer)
                .ReadyOnPort(80);
            string[] borrowed = [.. ((string[])["/usr", "/lib", "/lib64"]).Where(Directory.Exists)];
            Sandbox box = await app.Client.Sandboxes.GetOrCreateAsync(
                "echo",
                server.Container(c => Array.ForEach(borrowed, path => c.Bind(path, path, readOnly: true)))
            );
            ClientWebSocket[] sockets = [.. Enumerable.Range(0, 1000).Select(static _ => SandboxClusterTests.CreateSocket())];
            var address = new Uri($"ws://{app.WebAddress}/echo/socket");

            await Parallel.ForEachAsync(sockets, new ParallelOptions { MaxDegreeOfParallelism = 12 }, async (socket, token) =>
                await socket.ConnectAsync(address, token)
            );
            SandboxCommand[] commands = await Task.WhenAll(
                Enumerable.Range(0, 64).Select(_ => box.StartAsync(["/bin/sh", "-c", "/bin/cat; exit 0"]))
            );
            await Task.WhenAll(sockets.Select(SandboxClusterTests.EchoAsync));

            await Task.WhenAll(
                commands.Select(static async command =>
                {
                    await command.WriteInputAsync(command.Id);
                    await command.CloseInputAsync();
                    (await command.WaitAsync()).ExpectExit(0, command.Id);
                })
            );
            Array.ForEach(sockets, static socket => socket.Dispose());
        });

    internal static async Task ImportAsync(PrivateEngine engine, string script) =>
        (
            await Tool.RunProgramAsync(
                "bash",
                null,
                "-ec",
                $"cd '{engine.Root}'; export DOCKER_HOST={engine.Endpoint.OriginalString}\n{script}"
            )
        ).Succeeded();
}
