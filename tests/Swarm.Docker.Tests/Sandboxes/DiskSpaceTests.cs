// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using Swarm.Client;
using Swarm.Core;
using Swarm.EndToEnd.Testing;
using Swarm.Tests.Engines;
using static Swarm.Docker.Tests.Sandboxes.SandboxLab;
using static Swarm.Docker.Tests.Sandboxes.SuspensionTests;

namespace Swarm.Docker.Tests.Sandboxes;

/// <summary>Lets greedy programs write to an engine's small disk, which is in memory and therefore as fast as a disk can be.</summary>
public sealed class DiskSpaceTests
{
    private const string DataSize = "400m";
    private const string FindGuest = "ps -o pid,ppid | awk '$2 == 1 { print $1 }'";
    private const string Fill = "dd if=/dev/zero bs=1M";

    [Fact]
    [Level(TestLevel.Smoke)]
    public Task EndlessWriter_IsEvicted_AndCanWriteAgainAfterDeleting() =>
        RunAsync(static async lab =>
        {
            SwarmClient swarm = await StartAsync(lab);
            Sandbox box = await swarm.Sandboxes.GetOrCreateAsync("box", Workspace.File("/notes", "keep"));
            await ShellAsync(box, "fallocate -l 20M /small && ! fallocate -l 330M /large");

            await ExpectEvictionAsync(box, $"{Fill} of=/fill");

            Assert.Equal("keep", await ShellAsync(box, "! echo more 2>/dev/null >>/notes && cat /notes"));
            await box.Files.DeleteAsync("/fill");
            await ShellAsync(box, $"{Fill} of=/next count=100");
        });

    [Theory]
    [Needs("podman")]
    [InlineData(false, null)]
    [InlineData(true, null)]
    [InlineData(false, "root")]
    [InlineData(true, "root")]
    public Task NonRootInAContainer_NoWriterFillsTheDisk(bool isInstalled, string? podman) =>
        RunAsync(async lab =>
        {
            PrivateEngine engine = await lab.StartEngineAsync(
                new()
                {
                    IsInstalled = isInstalled,
                    Podman = podman,
                    DataSize = DataSize,
                }
            );

            // Unlike Docker, Podman doesn't give its socket's group access.
            File.SetUnixFileMode(engine.Endpoint.LocalPath, (UnixFileMode)0b110_110_000);
            SwarmClient swarm = (await PlacesTests.StartInContainerAsync(lab, engine)).Client;
            Sandbox neighbor = await swarm.Sandboxes.GetOrCreateAsync("neighbor", Workspace);
            SandboxCommand bystander = await neighbor.StartAsync(["cat"]);
            Sandbox box = await swarm.Sandboxes.GetOrCreateAsync(
                "box",
                Workspace.File("/notes", "keep").Container(static c => c.Volume("named", "/named"))
            );
            string[] writers =
            [
                $"{Fill} of=/fill",
                $"{Fill} of=/data/fill",
                $"{Fill} of=/named/fill",
                $"exec 3>/fill; rm /fill; {Fill} >&3",
                $"mkdir /fill; for i in 1 2 3 4; do {Fill} of=/fill/$i & done; wait",
            ];
            foreach (string writer in writers)
            {
                await ExpectEvictionAsync(box, writer);

                await ShellAsync(neighbor, $"{Fill} of=/small count=2");
                (await swarm.RunAsync(lab.Shell("echo ok >/file; cat /file"))).ExpectExit(0, "ok\n");
                await box.SuspendAsync();
                Assert.Equal("keep", await box.Files.ReadTextAsync("/notes"));
                await ShellAsync(box, "rm -rf /fill /data/fill /named/fill");
            }

            await bystander.CloseInputAsync();
            (await bystander.WaitAsync()).ExpectExit(0);
        });

    [Fact]
    public Task UnderGVisor_AWriterIsEvicted() =>
        RunAsync(static async lab =>
        {
            PrivateEngine engine = await lab.StartEngineAsync(new() { DataSize = DataSize, HasRuntimes = true });
            SwarmClient swarm = (await lab.StartApplicationAsync(engine)).Client;
            Sandbox box = await swarm.Sandboxes.GetOrCreateAsync("box", Workspace.Container(static c => c.Runtime("runsc")));
            await ShellAsync(box, "fallocate -l 1M /small");

            foreach (string path in new[] { "/data/fill", "/fill" })
            {
                await ExpectEvictionAsync(box, $"{Fill} of={path}");
                await box.Files.DeleteAsync(path);
            }
        });

    [Fact]
    [Needs("musl-gcc")]
    public Task UnusualWriters_DontFillTheDisk_AndMuslCanAllocate() =>
        RunAsync(static async lab =>
        {
            const string source = """
                #include <fcntl.h>
                #include <stdio.h>
                #include <stdlib.h>
                #include <string.h>
                #include <sys/mman.h>
                #include <unistd.h>
                int main(int count, char **words) {
                  long size = atol(words[3]) << 20;
                  int file = open(words[2], O_RDWR | O_CREAT, 0600);
                  if (!strcmp(words[1], "allocate")) return posix_fallocate(file, 0, size);
                  if (!strcmp(words[1], "steps")) for (long at = 0;; at += size) if (posix_fallocate(file, at, size)) return 28;
                  if (!strcmp(words[1], "once")) return write(file, mmap(0, size, PROT_READ, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0), size) < 0;
                  ftruncate(file, size);
                  char *mapped = mmap(0, size, PROT_WRITE, MAP_SHARED, file, 0);
                  close(file);
                  unlink(words[2]);
                  memset(mapped, 1, size);
                }
                """;
            await File.WriteAllTextAsync(lab.PathOf("write.c"), source);
            (await Tool.RunProgramAsync("musl-gcc", null, "-static", "-o", lab.PathOf("write"), lab.PathOf("write.c"))).Succeeded();
            SwarmClient swarm = await StartAsync(lab);
            Sandbox box = await swarm.Sandboxes.GetOrCreateAsync("box", Workspace.Copy(lab.PathOf("write"), "/write"));

            await ShellAsync(box, "/write allocate /a 100 && /write allocate /b 100 && rm /a /b");
            (await box.ExecAsync(["/write", "allocate", "/fill", "350"])).ExpectExit(28);
            await box.ExecAsync(["/write", "steps", "/fill", "1"]);
            await ShellAsync(box, "[ $(stat -f -c %a /) -gt 5000 ] && rm /fill");
            await ExpectEvictionAsync(box, "/write once /fill 1000");
            await ShellAsync(box, "[ $(stat -f -c %a /) -gt 2000 ] && rm /fill");

            // No measurement sees this file, so its program is only paused. It would get SIGBUS on a full disk.
            SandboxCommand hidden = await box.StartAsync(["/write", "hide", "/fill", "1000"], new() { Timeout = TimeSpan.FromSeconds(5) });
            (await hidden.WaitAsync()).Expect(static r => r.Outcome == RunOutcome.TimedOut);
            await ShellAsync(box, $"{Fill} of=/next count=100");
        });

    [Fact]
    public Task Eviction_SparesAnIdleMainProgram_AndLeavesAGreedyOnesFilesReachable() =>
        RunAsync(static async lab =>
        {
            SwarmClient swarm = await StartAsync(lab);
            Sandbox server = await swarm.Sandboxes.GetOrCreateAsync("server", Sandbox.Image(Image).Command("sleep", "999"));
            await ExpectEvictionAsync(server, $"{Fill} of=/fill");
            await ShellAsync(server, "pidof sleep && rm /fill");

            (await swarm.RunAsync(lab.Shell($"{Fill} of=/fill"))).Expect(IsEvicted);
            await Eventually.TrueAsync("the run's files are gone", async () =>
                (await server.ExecAsync(["sh", "-c", "[ $(stat -f -c %a /) -gt 80000 ]"])).IsSuccess
            );

            string script = $"until [ -e /go ]; do sleep 0.1; done; {Fill} >>/fill";
            Sandbox box = await swarm.Sandboxes.GetOrCreateAsync("box", Workspace.Command("sh", "-c", script));
            await box.Files.WriteAsync("/go", "keep");
            await Eventually.TrueAsync("it is suspended", async () =>
            {
                await box.RefreshAsync();
                return box.State == SandboxState.Suspended;
            });
            Assert.Contains("evicted", box.Message, StringComparison.Ordinal);
            Assert.Equal("keep", await box.Files.ReadTextAsync("/go"));
            await Eventually.TrueAsync("it is evicted again", async () => !(await box.ExecAsync(["pidof", "dd"])).IsSuccess);
            await box.Files.DeleteAsync("/fill");
            Assert.Equal(2, box.Generation);
        });

    [Fact]
    public Task SomeoneElseFillsTheDisk_ReadersKeepRunning_AndUploadsFail() =>
        RunAsync(static async lab =>
        {
            EmbeddedApplication app = await lab.StartApplicationAsync(await lab.StartEngineAsync(new() { DataSize = DataSize }));
            Sandbox box = await app.Client.Sandboxes.GetOrCreateAsync("box", Workspace);
            await ShellAsync(box, $"{Fill} of=/file count=80");
            SwarmException tooLarge = await Assert.ThrowsAsync<SwarmException>(() => box.Files.WriteAsync("/upload", new byte[300 << 20]));
            await ShellAsync(box, "[ $(stat -f -c %a /) -gt 15000 ] && rm -f /upload");
            await box.SuspendAsync();
            SandboxCommand reader = await box.StartAsync(["sh", "-c", "read line; wc -c /file"]);

            await app.Engine.FillDiskAsync();
            Assert.Equal($"{80 << 20} /file\n", await ShellAsync(box, "fallocate -l 1M /dev/shm/file; wc -c /file"));
            await reader.CloseInputAsync();

            (await reader.WaitAsync()).ExpectExit(0, $"{80 << 20} /file\n");
            Assert.Equal(SwarmErrorCode.ResourceExhausted, tooLarge.Code);
        });

    [Fact]
    public Task GuestThatHangs_NeitherLetsTheDiskFill_NorCostsTheFiles() =>
        RunAsync(static async lab =>
        {
            EmbeddedApplication app = await lab.StartApplicationAsync(await lab.StartEngineAsync(new() { DataSize = DataSize }));
            Sandbox box = await app.Client.Sandboxes.GetOrCreateAsync("box", Workspace.File("/notes", "keep"));
            await ShellAsync(box, $"{FindGuest} >/guest");
            string script = $"until [ -e /go ]; do sleep 0.1; done; while {Fill} count=5 >>/fill; do sleep 0.1; done";
            SandboxCommand writer = await box.StartAsync(["sh", "-c", script]);

            await GuestTests.ImportAsync(app.Engine, "docker exec $(docker ps -q) sh -ec 'kill -STOP $(cat /guest); touch /go'");

            (await writer.WaitAsync()).Expect(static r => r.Outcome == RunOutcome.Canceled);
            Assert.Equal("keep", await ShellAsync(box, "[ $(stat -f -c %a /) -gt 25000 ] && cat /notes"));
        });

    // Counting wake-ups is exact, unlike CPU time. The renewal and the heartbeat each cause about one in the ten seconds.
    [Fact]
    public Task IdleSandbox_OnADiskWithRoom_RarelyWakesItsGuest() =>
        RunAsync(static async lab =>
        {
            SwarmClient swarm = (await lab.StartApplicationAsync()).Client;
            Sandbox box = await swarm.Sandboxes.GetOrCreateAsync("box", Workspace);
            const string script = $$"""
                guest=$({{FindGuest}})
                count() { awk '/^voluntary/ { print $2 }' /proc/$guest/status; }
                sleep 1; before=$(count); sleep 10; echo $(($(count) - before)) $(($(stat -f -c '%a * %S' /) >> 30))
                """;

            int[] values = Array.ConvertAll((await ShellAsync(box, script)).Split(' '), static v =>
                int.Parse(v, CultureInfo.InvariantCulture)
            );

            // One sample for each 4 GB that could have been written.
            Assert.InRange(values[0], 0, 6 + (40 / Math.Max(0.25, values[1] - 2)));
        });

    private static async Task<SwarmClient> StartAsync(SandboxLab lab) =>
        (await lab.StartApplicationAsync(await lab.StartEngineAsync(new() { DataSize = DataSize }))).Client;

    private static bool IsEvicted(RunResult result) =>
        result.Outcome == RunOutcome.Canceled
        && result.Message.Contains("node's disk", StringComparison.Ordinal)
        && !result.StandardError.Text.Contains("No space", StringComparison.Ordinal);

    private static async Task ExpectEvictionAsync(Sandbox box, string script) =>
        (await box.ExecAsync(["sh", "-c", script])).Expect(IsEvicted);
}
