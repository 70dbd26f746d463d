// SPDX-License-Identifier: Apache-2.0
using Swarm.Client;
using Swarm.Core;
using Swarm.Tests.Engines;
using static Swarm.Docker.Tests.Sandboxes.SandboxLab;
using static Swarm.Docker.Tests.Sandboxes.SuspensionTests;

namespace Swarm.Docker.Tests.Sandboxes;

/// <summary>Tests sandboxes on a real file system that something else fills. Its reserve is 25% of the disk, and its floor 6.25%.</summary>
[Needs("mkfs.ext4", "mkfs.xfs", "mkfs.btrfs")]
public sealed class LowDiskTests
{
    private const string CreateFiles = "mkdir /many && cd /many && seq 5000 | xargs touch";
    private const string Fill = "while dd if=/dev/zero bs=1M count=1 2>/dev/null; do sleep 0.02; done >/fill";

    [Theory]
    [InlineData("ext4")]
    [InlineData("xfs")]
    public Task EvictedWriter_DeletesWhatItAdded_AndWritesAgainWhileTheDiskIsLow(string fileSystem) =>
        OnDiskAsync(fileSystem, static async (engine, box) =>
        {
            await ShellAsync(box, "echo old >/old");
            engine.LeaveFree(0.24);
            for (int round = 0; round < 2; round++)
            {
                await ExpectEvictionAsync(box, Fill);
                await ShellAsync(box, "rm -f /old");
                await ShellAsync(box, "! echo x 2>/dev/null >/small");

                await ShellAsync(box, "rm /fill");

                await ShellAsync(box, "echo x >/small && fallocate -l 64K /allocated");
            }
        });

    [Theory]
    [InlineData("ext4")]
    [InlineData("xfs")]
    public Task SandboxThatStoppedWriting_IsLeftAlone(string fileSystem) => OnDiskAsync(fileSystem, static async (engine, box) =>
        {
            await ShellAsync(box, CreateFiles);
            SandboxCommand idle = await box.StartAsync(["cat"]);
            engine.LeaveFree(0.24);

            // This fits the allowance now, but not the smaller ones that follow.
            await ShellAsync(box, "dd if=/dev/zero of=/file bs=1M count=2");
            foreach (double free in (double[])[0.2, 0.15, 0.1, 0.07, 0.05, 0.02])
            {
                engine.LeaveFree(free);
                await ShellAsync(box, "true");
            }

            await idle.CloseInputAsync();
            (await idle.WaitAsync()).ExpectExit(0);
        });

    // The kernel's write counters are trusted only on the first two. Elsewhere, busy programs may be paused until there is room.
    [Theory]
    [InlineData("ext4", false)]
    [InlineData("xfs", false)]
    [InlineData("btrfs", true)]
    public Task BusyReaders_BelowTheFloor_AreNotKilled(string fileSystem, bool mayBePaused) =>
        OnDiskAsync(fileSystem, async (engine, box) =>
        {
            await ShellAsync(box, CreateFiles);
            List<SandboxCommand> readers = [];
            foreach (double free in (double[])[0.06, 0.05, 0.04, 0.03, 0.02, 0.01])
            {
                readers.Add(await box.StartAsync(["sh", "-c", "until [ -e /dev/shm/done ]; do du -s /many >/dev/null; done"]));
                engine.LeaveFree(free);
            }

            if (mayBePaused)
            {
                await engine.FreeDiskAsync();
            }

            await ShellAsync(box, "touch /dev/shm/done");
            foreach (SandboxCommand reader in readers)
            {
                (await reader.WaitAsync()).ExpectExit(0);
            }
        });

    [Theory]
    [InlineData("ext4")]
    [InlineData("xfs")]
    public Task WriterOfEmptyFiles_IsEvicted(string fileSystem) => OnDiskAsync(fileSystem, static async (engine, box) =>
        {
            engine.LeaveFree(0.1);
            await ExpectEvictionAsync(box, "mkdir /many && cd /many && seq 10000000 | xargs touch");
        });

    private static Task OnDiskAsync(string fileSystem, Func<PrivateEngine, Sandbox, Task> test) =>
        RunAsync(async lab =>
        {
            PrivateEngine engine = await lab.StartEngineAsync(new() { DataSize = "400M", FileSystem = fileSystem });
            SwarmClient swarm = (await lab.StartApplicationAsync(engine)).Client;
            await test(engine, await swarm.Sandboxes.GetOrCreateAsync("box", Workspace));
        });

    private static async Task ExpectEvictionAsync(Sandbox box, string script) =>
        (await box.ExecAsync(["sh", "-c", script])).Expect(static result =>
            result.Outcome == RunOutcome.Canceled && result.Message.Contains("node's disk", StringComparison.Ordinal)
        );
}
