// SPDX-License-Identifier: Apache-2.0
using System.IO.Pipelines;
using System.Text;
using Swarm.Client;
using Swarm.EndToEnd.Testing;
using Swarm.Tests.Engines;
using static Swarm.Docker.Tests.Sandboxes.SandboxLab;

namespace Swarm.Docker.Tests.Sandboxes;

/// <summary>Each case must get a clear outcome, leave nothing behind, and spare a bystander's command and connection.</summary>
public sealed class SandboxBadInputTests
{
    private static readonly TimeSpan ShortTimeout = TimeSpan.FromSeconds(3);

    [Fact]
    public Task Run_MissingImageOrProgram_FailsToStartAndNamesIt() =>
        WithBystanderAsync(
            static async (_, app) =>
            {
                RunBuilder[] runs = [RunBuilder.Image("127.0.0.1:1/no-such-thing"), RunBuilder.Image(Image).Command("/no-such-thing")];
                foreach (RunBuilder run in runs)
                {
                    RunResult result = await app.Client.RunAsync(run);
                    result.Expect(static r => r.Outcome == RunOutcome.FailedToStart && Has(r.Message, "no-such-thing"));
                }
            }
        );

    [Fact]
    public Task Run_ExitCode137_TellsTimeoutOutOfMemoryAndExitApart() =>
        WithBystanderAsync(
            static async (lab, app) =>
            {
                RunResult slow = await app.Client.RunAsync(lab.Shell("trap '' TERM; printf partial; sleep 3600").Timeout(ShortTimeout));
                RunResult greedy = await app.Client.RunAsync(
                    lab.Shell("exec dd if=/dev/zero of=/dev/null bs=256M count=1").Limit(memory: "32m")
                );
                RunResult plain = await app.Client.RunAsync(lab.Shell("exit 137"));

                slow.Expect(static r => r is { Outcome: RunOutcome.TimedOut, StandardOutput.Text: "partial" });
                greedy.Expect(static r => r.Outcome == RunOutcome.OutOfMemory);
                plain.ExpectExit(137);
            }
        );

    [Fact]
    public Task Run_EndlessOutput_KeepsTheBeginningAndFlagsIt() =>
        WithBystanderAsync(
            static async (lab, app) =>
            {
                const int Limit = 100_000;
                byte[] expected = [.. "first"u8, .. new byte[Limit - 5]];

                RunResult result = await app.Client.RunAsync(
                    lab.Shell("printf first; cat /dev/zero").MaxOutput(Limit).Timeout(ShortTimeout)
                );

                result.Expect(static r => r is { Outcome: RunOutcome.TimedOut, StandardOutput.IsTruncated: true });
                result.Expect(r => r.StandardOutput.Bytes.Span.SequenceEqual(expected));
            }
        );

    [Fact]
    public Task Run_StalledReader_BlocksNothingAndLosesNothing() =>
        WithBystanderAsync(
            static async (lab, app) =>
            {
                byte[] expected = Encoding.ASCII.GetBytes(string.Join('\n', Enumerable.Range(1, 1_000_000)) + "\n");
                var pipe = new Pipe();
                Task<RunResult> run = app.Client.RunAsync(
                    lab.Shell("seq 1000000; echo >>/shared/done"),
                    new RunOptions { StandardOutput = pipe.Writer.AsStream() }
                );

                await Eventually.TrueAsync(() => lab.CountMarks("done") > 0 || run.IsCompleted);
                (await app.Client.RunAsync(lab.Shell("printf 42"))).ExpectExit(0, "42");
                bool wasStalled = !run.IsCompleted;
                using var streamed = new MemoryStream();
                Task reading = pipe.Reader.CopyToAsync(streamed);

                (await run).Expect(r => wasStalled && r.IsSuccess && r.StandardOutput.IsExactly(expected));
                await pipe.Writer.CompleteAsync();
                await reading;
                Assert.Equal(expected, streamed.ToArray());
            }
        );

    [Fact]
    public Task Run_FullEngineDisk_SaysSoAndFreesTheSpace() =>
        WithBystanderAsync(
            static async (lab, app) =>
            {
                await app.Engine.FillDiskAsync();
                RunResult rejected = await app.Client.RunAsync(lab.Shell("true"));
                rejected.Expect(static r => r.Outcome == RunOutcome.FailedToStart && Has(r.Message, "no space left"));
                await app.Engine.FreeDiskAsync();

                RunResult filler = await app.Client.RunAsync(lab.Shell("cat /dev/zero >/fill"));
                filler.Expect(static r => r.Outcome == RunOutcome.Canceled && Has(r.Message, "node's disk"));
                RunResult next = filler;
                await Eventually.TrueAsync(
                    "the space is free again",
                    async () => (next = await app.Client.RunAsync(lab.Shell("head -c 10000000 /dev/zero >/file"))).IsSuccess,
                    () => Task.FromResult(next.Describe())
                );
            },
            new PrivateEngineOptions { DataSize = "96m" }
        );

    [Fact]
    public Task Run_GibibyteFileInAndOut_UsesBoundedMemory() =>
        WithBystanderAsync(
            static async (lab, app) =>
            {
                const int Size = 1 << 30;
                await using (FileStream file = File.Create(lab.PathOf("large")))
                {
                    file.SetLength(Size);
                    for (int offset = 0; offset < Size; offset += 1_000_000)
                    {
                        file.Position = offset;
                        await file.WriteAsync(RandomBytes(100, seed: offset));
                    }
                }

                // This process is both the client and the node.
                GC.Collect(GC.MaxGeneration, GCCollectionMode.Aggressive, blocking: true, compacting: true);
                long before = Environment.WorkingSet;
                long growth = 0;
                Task<RunResult> run = app.Client.RunAsync(
                    lab.Shell("mv /in /out").Copy(lab.PathOf("large"), "/in").Collect("/out"),
                    new RunOptions { OutputDirectory = lab.PathOf("collected"), MaxCollectedBytes = Size }
                );
                await Eventually.TrueAsync("the run has completed", () =>
                {
                    growth = Math.Max(growth, Environment.WorkingSet - before);
                    return Task.FromResult(run.IsCompleted);
                });

                (await run).ExpectExit(0).Expect(static r => r.SkippedFiles.Count == 0);
                (await Tool.RunProgramAsync("cmp", null, lab.PathOf("large"), lab.PathOf("collected/out"))).Succeeded();
                Assert.True(growth < Size / 2, $"The working set grew by {growth >> 20} MiB");
            }
        );

    [Fact]
    public Task Collect_LinksAndSpecialFiles_AreSkippedWithAReason() =>
        WithBystanderAsync(
            static async (lab, app) =>
            {
                const string Script = """
                    mkdir /out && cd /out && printf ok >..file && mkfifo fifo && truncate -s 5G /sparse &&
                    ln -s /etc/passwd absolute && ln -s ../../.. up && ln -s loop loop && ln -s /etc /link
                    """;
                string[] skipped = ["/link", "/missing", "/out/absolute", "/out/fifo", "/out/up", "/sparse"];
                string directory = lab.PathOf("collected");

                RunResult result = await app.Client.RunAsync(
                    lab.Shell(Script).Collect("/out").Collect("/link").Collect("/missing").Collect("/sparse"),
                    new RunOptions { OutputDirectory = directory }
                );

                result.ExpectExit(0).Expect(r => r.SkippedFiles.Keys.Order(StringComparer.Ordinal).SequenceEqual(skipped));
                Assert.Equal($"{directory}/out", Assert.Single(Directory.GetFileSystemEntries(directory)));
                Assert.Equal("ok", await File.ReadAllTextAsync($"{directory}/out/..file"));
                Assert.Equal(["..file", "loop"], Directory.GetFileSystemEntries($"{directory}/out").Select(Path.GetFileName).Order());
            }
        );

    [Fact]
    public Task MistypedProgramOrPath_IsExplained() =>
        WithBystanderAsync(
            static async (_, app) =>
            {
                ContainerSandboxBuilder typo = Sandbox.Image(Image).Command("echo hi");
                (await app.Client.RunAsync(RunBuilder.Image(Image).Command("echo hi"))).Expect(static r =>
                    r.Outcome == RunOutcome.FailedToStart && Has(r.Message, "'echo hi'")
                );
                var stopped = await Assert.ThrowsAsync<SandboxStoppedException>(() => app.Client.Sandboxes.GetOrCreateAsync("typo", typo));
                Assert.Equal(RunOutcome.FailedToStart, stopped.Outcome);
                await app.Client.Sandboxes.RemoveAsync("typo");

                Sandbox sandbox = (await app.Client.Sandboxes.FindAsync("bystander"))!;
                (await sandbox.ExecAsync(["/nope"])).Expect(static r => r.Outcome == RunOutcome.FailedToStart && Has(r.Message, "'/nope'"));
                var error = await Assert.ThrowsAsync<Swarm.Core.SwarmException>(() => sandbox.Files.WriteAsync("/etc", "text"));
                Assert.Contains("it is a directory", error.Message, StringComparison.Ordinal);
            }
        );

    [Fact]
    public Task Command_ExitCode137_TellsOutOfMemoryExitAndStopApart() =>
        WithBystanderAsync(
            static async (lab, app) =>
            {
                ContainerSandboxBuilder spec = lab.Box("until [ -e /stop ]; do sleep 0.1; done").Limit(memory: "32m");
                Sandbox sandbox = await app.Client.Sandboxes.GetOrCreateAsync("small", spec);

                RunResult greedy = await sandbox.ExecAsync(["dd", "if=/dev/zero", "of=/dev/null", "bs=256M", "count=1"]);
                greedy.Expect(static r => r.Outcome == RunOutcome.OutOfMemory);
                (await sandbox.ExecAsync(["sh", "-c", "exit 137"])).ExpectExit(137);
                (await sandbox.ExecAsync(["sh", "-c", "echo >/stop; sleep 3600"])).Expect(static r => r.Outcome == RunOutcome.Canceled);
                await sandbox.RemoveAsync();
            }
        );

    [Fact]
    public Task Collect_InvalidNamesAndDeepPaths_AreSkippedWithAReason() =>
        WithBystanderAsync(
            static async (lab, app) =>
            {
                const string Script = """
                    mkdir -p /out/d && cd /out && echo >d/f && echo >$(printf 'x\377') && echo >$(printf 'x\376') &&
                    for i in $(seq 25); do mkdir t && mv d t/$(printf %0200d 0) && mv t d; done
                    """;

                RunResult result = await app.Client.RunAsync(lab.Shell(Script).Collect("/out"));

                result.ExpectExit(0).Expect(static r => Has(r.SkippedFiles["/out/x\uFFFD"], "UTF-8"));
                Assert.Contains(result.SkippedFiles.Keys, static path => Has(path, "/out/d/0"));
            }
        );

    private static bool Has(string text, string part) => text.Contains(part, StringComparison.OrdinalIgnoreCase);

    private static Task WithBystanderAsync(Func<SandboxLab, EmbeddedApplication, Task> test, PrivateEngineOptions? options = null) =>
        RunAsync(async lab =>
        {
            EmbeddedApplication app = await lab.StartApplicationAsync(await lab.StartEngineAsync(options));
            ContainerSandboxBuilder server = lab.Box($"nc -ll -p {EchoPort} -e cat").ReadyOnPort(EchoPort);
            Sandbox bystander = await app.Client.Sandboxes.GetOrCreateAsync("bystander", server);
            await using Stream connection = await bystander.ConnectAsync(EchoPort);
            const string Script = "echo >>/shared/waiting; until [ -e /shared/go ]; do sleep 0.1; done; printf unharmed";
            Task<RunResult> command = bystander.ExecAsync(["sh", "-c", Script]);
            await Eventually.TrueAsync(() => lab.CountMarks("waiting") > 0 || command.IsCompleted);

            await test(lab, app);

            lab.Mark("go");
            (await command).ExpectExit(0, "unharmed");
            await connection.ExpectEchoAsync();
            await bystander.RemoveAsync();
            await lab.WaitForNoLeftoversAsync(app.Client);
        });
}
