// SPDX-License-Identifier: Apache-2.0
using Swarm.Client;
using Swarm.Core;
using Swarm.EndToEnd.Testing;
using Swarm.Tests.Engines;
using static Swarm.Docker.Tests.Sandboxes.SandboxLab;

namespace Swarm.Docker.Tests.Sandboxes;

/// <summary>Runs and sandboxes on one node with a real engine, through the public client.</summary>
public sealed class SandboxOnEngineTests
{
    // Key sequences that make the engine detach a terminal. Here, they must be plain data.
    private static readonly byte[] DetachKeys = [0x10, 0x11, 0, 0, 0];

    [Fact]
    public Task BareImage_SandboxThenRunThenShutdown_IsByteExactAndLeavesNothing() =>
        RunAsync(static async lab =>
        {
            EmbeddedApplication app = await lab.StartApplicationAsync();
            await UseBareSandboxAsync(lab, app.Client);
            byte[] input = [.. DetachKeys, .. RandomBytes(300_000)];
            byte[] file = RandomBytes(100_000, seed: 2);

            RunResult result = await app.Client.RunAsync(
                RunBuilder.Image(BareImage).Command(Binary, "tee", "/data/copy").Input(input).File("/data/a/b", file).Collect("/data")
            );
            await app.StopAsync();

            result.Expect(r => r.IsSuccess && r.StandardOutput.IsExactly(input) && r.StandardError.IsExactly([]));
            result.Expect(r => r.HasFile("/data/copy", input) && r.HasFile("/data/a/b", file));
            Assert.Equal("", await lab.ListEngineObjectsAsync());
        });

    [Fact]
    [Needs("setpriv")]
    public Task Application_WithOnlyTheDockerSocket_RunsCopiesExecutesAndConnects() =>
        RunAsync(static async lab =>
        {
            PrivateEngine engine = await lab.StartEngineAsync();
            ApplicationProcess app = lab.Add(new ApplicationProcess(lab, "unprivileged", engine));
            (await Tool.RunProgramAsync("chown", null, "-R", "65534", app.Home, engine.Endpoint.AbsolutePath)).Succeeded();
            await app.StartAsync("setpriv", "--reuid", "65534", "--regid", "65534", "--clear-groups", "--no-new-privs");
            Assert.Matches(@"(?s)Uid:(\t65534){4}.*CapEff:\t0{16}", await File.ReadAllTextAsync($"/proc/{app.Pid}/status"));
            byte[] input = RandomBytes(100_000);

            RunResult? result = await app.RunAsync(id: null, "cat; cp /in /data/out", input);

            result!.Expect(r => r.IsSuccess && r.StandardOutput.IsExactly(input) && r.HasFile("/data/out", input));
            await UseBareSandboxAsync(lab, app.Client);
            await lab.WaitForNoLeftoversAsync(app.Client);
        });

    [Fact]
    public Task Application_Restarted_ReattachesToRunsAndCommands() =>
        RunAsync(static async lab =>
        {
            EmbeddedApplication app = await lab.StartApplicationAsync();
            Sandbox sandbox = await app.Client.Sandboxes.GetOrCreateAsync("alice", lab.Box("idle"));
            await sandbox.Files.WriteAsync("/notes", "kept");
            using var detach = new CancellationTokenSource();
            using var printed = new MemoryStream();
            string[] command = ["sh", "-c", Script("command")];
            string[] runs = ["exits-meanwhile", "exits-later"];
            Task[] calls =
            [
                sandbox.ExecAsync(command, new() { Id = "command", StandardOutput = printed }, detach.Token),
                .. runs.Select(id => app.Client.RunAsync(lab.Shell(Script(id)), new RunOptions { Id = id }, detach.Token)),
            ];
            await Eventually.TrueAsync(() => printed.Length > 0 && runs.All(id => lab.CountMarks(id) > 0));
            await detach.CancelAsync();
            await Assert.ThrowsAnyAsync<OperationCanceledException>(() => Task.WhenAll(calls));

            await app.StopAsync();
            lab.Mark("exits-meanwhile.go");
            await Eventually.TrueAsync(() => lab.CountMarks("exits-meanwhile.done") > 0);
            await app.StartAsync();

            Sandbox same = await app.Client.Sandboxes.GetOrCreateAsync("alice", lab.Box("idle"));
            Assert.Equal(sandbox.TaskId, same.TaskId);
            (await same.ExecAsync(["cat", "/notes"])).ExpectExit(0, "kept");
            lab.Mark("command.go");
            lab.Mark("exits-later.go");
            RunResult resumed = await same.ExecAsync(command, new() { Id = "command" });
            resumed.Expect(static r => r.ExitCode == 7 && r.StandardOutput.IsExactly([.. "before"u8, 0xff, .. "after"u8]));
            Assert.Equal(1, lab.CountMarks("command"));
            foreach (string id in runs)
            {
                RunResult result = await app.Client.RunAsync(lab.Shell(Script(id)), new RunOptions { Id = id });
                result.Expect(
                    static r => r.ExitCode == 7 && r.StandardOutput.IsExactly([.. "before"u8, 0xff, .. "after"u8]),
                    $"all output of {id}"
                );
                Assert.Equal(1, lab.CountMarks(id));
                await app.Client.Sandboxes.RemoveAsync(id);
            }

            await same.RemoveAsync();
            await lab.WaitForNoLeftoversAsync(app.Client);

            static string Script(string id) =>
                $@"printf before; echo >>/shared/{id}; until [ -e /shared/{id}.go ]; do sleep 0.1; done; "
                + $@"printf '\377after'; echo >>/shared/{id}.done; exit 7";
        });

    [Fact]
    public Task EngineRestart_ProgramExitsCleanlyOnSigterm_IsReportedAsLost() =>
        RunAsync(static async lab =>
        {
            PrivateEngine engine = await lab.StartEngineAsync();
            EmbeddedApplication app = await lab.StartApplicationAsync(engine);
            Task<RunResult> run = app.Client.RunAsync(
                lab.Shell("trap 'exit 0' TERM; echo >>/shared/run; sleep 200 & wait"),
                new RunOptions { Id = "run" }
            );
            await Eventually.TrueAsync(() => lab.CountMarks("run") > 0);
            await (await app.Client.Sandboxes.FindAsync("run"))!.WaitUntilReadyAsync();

            await engine.StopAsync();
            await engine.RestartAsync();

            (await run).Expect(static r =>
                r.Outcome == RunOutcome.NodeLost && r.Message.Contains("Docker Engine", StringComparison.Ordinal)
            );
            (await app.Client.RunAsync(lab.Shell("printf ok"))).ExpectExit(0, "ok");
        });

    [Fact]
    public Task EngineRestart_WhileTheNodeIsDown_IsReportedAsLost() =>
        RunAsync(static async lab =>
        {
            PrivateEngine engine = await lab.StartEngineAsync();
            EmbeddedApplication app = await lab.StartApplicationAsync(engine);
            ContainerRunBuilder program = lab.Shell("printf before; echo >>/shared/run; sleep 200");
            using var detach = new CancellationTokenSource();
            Task<RunResult> run = app.Client.RunAsync(program, new RunOptions { Id = "run" }, detach.Token);
            await Eventually.TrueAsync(() => lab.CountMarks("run") > 0);
            await detach.CancelAsync();
            await Assert.ThrowsAnyAsync<OperationCanceledException>(() => run);

            await app.StopAsync();
            await engine.StopAsync();
            await engine.RestartAsync();
            await app.StartAsync();

            RunResult result = await app.Client.RunAsync(program, new RunOptions { Id = "run" });
            result.Expect(static r => r.Outcome == RunOutcome.NodeLost);

            // Output that the node hadn't stored yet ended with the guest, and the result must say so.
            Assert.StartsWith(result.StandardOutput.Text, "before", StringComparison.Ordinal);
            Assert.True(result.StandardOutput.IsTruncated);
            Assert.Equal(1, lab.CountMarks("run"));
        });

    [Fact]
    public Task StartIsNeverConfirmed_TheProgramNeverRuns() =>
        RunAsync(static async lab =>
        {
            PrivateEngine engine = await lab.StartEngineAsync();
            await using var proxy = new FaultyProxy(lab.PathOf("proxy.sock"), engine.Endpoint);
            _ = proxy.Inject("POST /containers/{id}/start", ProxyFault.Hang, count: int.MaxValue);
            EmbeddedApplication app = lab.Add(
                new EmbeddedApplication(lab.PathOf("app"), engine) { Configure = docker => docker.Endpoint = proxy.Endpoint }
            );
            await app.StartAsync();

            RunResult result = await app.Client.RunAsync(lab.Shell("echo >>/shared/run").StartTimeout(TimeSpan.FromSeconds(5)));

            result.Expect(static r => r.Outcome == RunOutcome.FailedToStart);
            await lab.WaitForNoLeftoversAsync(app.Client);
            Assert.Equal(0, lab.CountMarks("run"));
        });

    [Fact]
    public Task GVisor_RunsCopiesExecutesAndConnects() =>
        RunAsync(static async lab =>
        {
            EmbeddedApplication app = await lab.StartApplicationAsync(await lab.StartEngineAsync(new() { HasRuntimes = true }));
            ContainerRunBuilder run = lab.Shell("dmesg | grep -q gVisor && cat /in - >/out").File("/in", "a").Input("b").Collect("/out");

            RunResult result = await app.Client.RunAsync(run.Container(static c => c.Runtime("runsc")));

            result.Expect(static r => r.IsSuccess && r.HasFile("/out", [.. "ab"u8]));
            await UseBareSandboxAsync(lab, app.Client, EchoServer.Container(static c => c.Runtime("runsc")));
            await new Scenario(lab, app, app.Engine) { Runtime = "runsc" }.RunAsync("domains");
            await new HostileCorpus(lab, app.Client, "runsc").RunAsync();
            await lab.WaitForNoLeftoversAsync(app.Client);
        });

    [Fact]
    public Task TwoApplications_OneEngineAndTheSameIds_DoNotInterfere() =>
        RunAsync(static async lab =>
        {
            EmbeddedApplication first = await lab.StartApplicationAsync();
            Sandbox kept = await first.Client.Sandboxes.GetOrCreateAsync("alice", EchoServer.File("/owner", "first"));
            await using Stream connection = await kept.ConnectAsync(EchoPort);
            ContainerRunBuilder run = lab.Shell("cat | tee /data/out").Collect("/data/out");
            var options = new RunOptions { Id = "report" };
            (await first.Client.RunAsync(run.Input("first"), options)).ExpectExit(0, "first");

            // A node looks for orphaned containers when it starts.
            EmbeddedApplication second = await lab.StartApplicationAsync(first.Engine);
            (await second.Client.RunAsync(run.Input("second"), options)).ExpectExit(0, "second");
            await second.StopAsync();
            await second.StartAsync();
            await UseBareSandboxAsync(lab, second.Client);
            await second.Client.Sandboxes.RemoveAsync("report");
            await second.StopAsync();

            await connection.ExpectEchoAsync();
            (await kept.ExecAsync([Binary, "cat", "/owner"])).ExpectExit(0, "first");
            (await first.Client.RunAsync(run.Input("first"), options)).Expect(static r => r.HasFile("/data/out", [.. "first"u8]));
            await first.Client.Sandboxes.RemoveAsync("report");
            await kept.RemoveAsync();
            await lab.WaitForNoLeftoversAsync(first.Client);
        });

    [Fact]
    public Task Sandbox_MainProgramExits_KeepsItsLogsAndIsNotReplaced() =>
        RunAsync(static async lab =>
        {
            SwarmClient swarm = (await lab.StartApplicationAsync()).Client;
            ContainerSandboxBuilder spec = lab.Box(
                "echo hello; echo >>/shared/starts; until [ -e /shared/go ]; do sleep 0.1; done; exit 3"
            );
            Sandbox sandbox = await swarm.Sandboxes.GetOrCreateAsync("alice", spec);
            Assert.InRange((await sandbox.GetUsageAsync()).MemoryBytes, 1, 512 << 20);

            lab.Mark("go");
            await Eventually.TrueAsync("it has stopped", async () =>
                (await swarm.Sandboxes.FindAsync("alice"))?.State == SandboxState.Stopped
            );

            Assert.Equal("hello\n", (await sandbox.ReadLogsAsync().SingleAsync()).Text);
            await Assert.ThrowsAsync<SandboxStoppedException>(() => swarm.Sandboxes.GetOrCreateAsync("alice", spec));
            Assert.Equal(1, lab.CountMarks("starts"));
        });

    [Fact]
    public Task Trusted_GetsWhatDockerRunGives_ButKeepsItsLimits() =>
        RunAsync(static async lab =>
        {
            EmbeddedApplication app = await lab.StartApplicationAsync();
            const string script = "grep -E 'CapEff|CapBnd|NoNewPrivs' /proc/self/status; ls /sys/class/net";
            string[] dockerRun = ["-H", app.Engine.Endpoint.OriginalString, "run", "--rm", Image, "sh", "-c", script];
            string expected = (await Tool.RunProgramAsync("docker", null, dockerRun)).Succeeded().Output;

            RunResult trusted = await app.Client.RunAsync(lab.Shell(script).Trusted());
            RunResult greedy = await app.Client.RunAsync(
                lab.Shell("exec dd if=/dev/zero of=/dev/null bs=100M count=1").Limit(memory: "32m").Trusted()
            );

            trusted.ExpectExit(0, expected);
            greedy.Expect(static r => r.Outcome == RunOutcome.OutOfMemory);
        });

    [Fact]
    public Task Run_FoundByItsId_AcceptsConnections() =>
        RunAsync(static async lab =>
        {
            SwarmClient swarm = (await lab.StartApplicationAsync()).Client;
            RunHandle run = await swarm.Runs.StartAsync(lab.Shell($"exec nc -l -p {EchoPort} -e cat"));
            Sandbox server = (await swarm.Sandboxes.FindAsync(run.Id))!;
            await server.ExecAsync(["sh", "-c", "until netstat -ltn | grep -q LISTEN; do sleep 0.1; done"]);

            await using (Stream connection = await server.ConnectAsync(EchoPort))
            {
                await connection.ExpectEchoAsync();
            }

            (await run.WaitAsync()).ExpectExit(0);
        });

    [Fact]
    public Task Pool_SetAgainAfterARebuild_ServesTheNewImage() =>
        RunAsync(static async lab =>
        {
            EmbeddedApplication app = await lab.StartApplicationAsync();
            SandboxOperations sandboxes = app.Client.Sandboxes;
            foreach (string version in (string[])["old", "new"])
            {
                await GuestTests.ImportAsync(app.Engine, $"printf {version} >image/version; tar -C image -c . | docker import - rebuilt");
                await sandboxes.SetPoolAsync("pool", Sandbox.Image("rebuilt"), size: 1);
                await Eventually.TrueAsync("the pool is full", async () => (await sandboxes.ListPoolsAsync()).Single().Ready == 1);
            }

            Sandbox claimed = await sandboxes.ClaimAsync("pool", "alice");

            (await claimed.ExecAsync(["cat", "/version"])).ExpectExit(0, "new");
        });

    private static async Task UseBareSandboxAsync(SandboxLab lab, SwarmClient swarm, SandboxBuilder? server = null)
    {
        Sandbox sandbox = await swarm.Sandboxes.GetOrCreateAsync("alice", server ?? EchoServer);

        // Without a volume, the checks for leftover volumes would prove nothing.
        Assert.Contains("volume ", await lab.ListEngineObjectsAsync(), StringComparison.Ordinal);

        byte[] bytes = [.. DetachKeys, .. RandomBytes(100_000)];
        using var downloaded = new MemoryStream();
        await sandbox.Files.WriteAsync("/work/file", new MemoryStream(bytes));
        await sandbox.Files.ReadAsync("/work/file", downloaded);
        Assert.Equal(bytes, downloaded.ToArray());
        RunResult both = await sandbox.ExecAsync([Binary, "cat", "/work/file", "-"], new() { Input = bytes });
        both.Expect(r => r.IsSuccess && r.StandardOutput.IsExactly([.. bytes, .. bytes]));

        RunResult slow = await sandbox.ExecAsync([Binary, "sleep", "3600"], new() { Timeout = TimeSpan.FromMilliseconds(300) });
        slow.Expect(static r => r.Outcome == RunOutcome.TimedOut);
        RunResult processes = await sandbox.ExecAsync([Binary, "ps"]);
        processes.Expect(static r => r.IsSuccess && !r.StandardOutput.Text.Contains("sleep 3600", StringComparison.Ordinal));

        await using (TaskConnection connection = await sandbox.ConnectAsync(EchoPort))
        {
            await connection.ExpectEchoAsync();
            await connection.CompleteWritesAsync();
            Assert.Equal(0, await connection.ReadAsync(new byte[1]));
        }

        await sandbox.RemoveAsync();
    }
}
