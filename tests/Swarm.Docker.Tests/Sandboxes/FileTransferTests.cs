// SPDX-License-Identifier: Apache-2.0
using Swarm.Client;
using Swarm.Core;
using Swarm.EndToEnd.Testing;
using static Swarm.Docker.Tests.Sandboxes.SandboxLab;

namespace Swarm.Docker.Tests.Sandboxes;

/// <summary>A transfer either saves a file whole, or says that it did not and leaves the old one.</summary>
public sealed class FileTransferTests
{
    [Fact]
    [Level(TestLevel.Smoke)]
    public Task Transfers_CarryLinks_AndLoseNothingWhenTheyFail() =>
        RunAsync(static async lab =>
        {
            EmbeddedApplication app = await lab.StartApplicationAsync();
            Sandbox box = await app.Client.Sandboxes.GetOrCreateAsync("box", Sandbox.Image(Image).User("nobody").Directory("/work"));

            await CheckFailedWritesAsync(box);
            await CheckLinksAsync(lab, box);
            await CheckFailedDownloadsAsync(lab, box);
        });

    private static async Task CheckFailedWritesAsync(Sandbox box)
    {
        // Docker limits /dev/shm to 64 MiB.
        await box.Files.WriteAsync("/dev/shm/notes", "old");
        (await box.ExecAsync(["sh", "-c", "chmod 600 /dev/shm/notes; head -c 66000000 /dev/zero >/dev/shm/filler"])).ExpectExit(0);

        SwarmException full = await Assert.ThrowsAsync<SwarmException>(() => box.Files.WriteAsync("/dev/shm/notes", new byte[4 << 20]));
        Assert.Equal(SwarmErrorCode.ResourceExhausted, full.Code);
        Assert.Equal("old", await box.Files.ReadTextAsync("/dev/shm/notes"));

        await box.Files.WriteAsync("/dev/shm/notes", "new");
        (await box.ExecAsync(["sh", "-c", "cd /dev/shm; ls -A; stat -c %a notes; cat notes"])).ExpectExit(0, "filler\nnotes\n600\nnew");

        const string Locked = "mkdir locked; echo longer >locked/file; chmod 555 locked; echo kept >readonly; chmod 444 readonly";
        (await box.ExecAsync(["sh", "-c", Locked])).ExpectExit(0);
        await box.Files.WriteAsync("locked/file", "new");
        await Assert.ThrowsAsync<SwarmException>(() => box.Files.WriteAsync("readonly", "new"));
        (await box.ExecAsync(["cat", "locked/file", "readonly"])).ExpectExit(0, "newkept\n");
    }

    private static async Task CheckLinksAsync(SandboxLab lab, Sandbox box)
    {
        string checkout = Directory.CreateDirectory(lab.PathOf("checkout/docs")).Parent!.FullName;
        await File.WriteAllTextAsync($"{checkout}/README", "text");
        File.SetUnixFileMode($"{checkout}/README", UnixFileMode.UserRead);
        File.CreateSymbolicLink($"{checkout}/docs/index", "../README");
        File.CreateSymbolicLink($"{checkout}/manual", "docs");
        File.CreateSymbolicLink($"{checkout}/private", "/etc/shadow");

        await box.Files.UploadAsync(checkout, "repo");
        await box.Files.UploadAsync(checkout, "repo");
        IReadOnlyDictionary<string, string> skipped = await box.Files.DownloadAsync("repo", lab.PathOf("copy"));

        (await box.ExecAsync(["sh", "-c", "readlink repo/private; cat repo/manual/index"])).ExpectExit(0, "/etc/shadow\ntext");
        Assert.Equal("repo/private", Assert.Single(skipped).Key);
        Assert.Equal("../README", new FileInfo(lab.PathOf("copy/manual/index")).LinkTarget);

        (await Tool.RunProgramAsync("mkfifo", null, $"{checkout}/pipe")).Succeeded();
        MessageAssert.Mentions((await Assert.ThrowsAsync<SwarmException>(() => box.Files.UploadAsync(checkout, "repo"))).Message, "pipe");
    }

    private static async Task CheckFailedDownloadsAsync(SandboxLab lab, Sandbox box)
    {
        (
            await box.ExecAsync(["sh", "-c", "mkdir out; head -c 400000 /dev/zero >out/large; echo >out/private; chmod 0 out/private"])
        ).ExpectExit(0);

        IOException unreadable = await Assert.ThrowsAsync<IOException>(() => box.Files.DownloadAsync("out", lab.PathOf("out")));
        MessageAssert.Mentions(unreadable.Message, "out/private");
        Assert.Equal(400_000, new FileInfo(lab.PathOf("out/large")).Length);

        string small = Directory.CreateDirectory(lab.PathOf("small")).FullName;
        await box.Files.DeleteAsync("out/private");
        Assert.Equal(0, (await Tool.RunProgramAsync("mount", null, "-t", "tmpfs", "-o", "size=64k", "tmpfs", small)).ExitCode);
        try
        {
            await Assert.ThrowsAsync<IOException>(() => box.Files.DownloadAsync("out", small));
            Assert.Empty(Directory.GetFileSystemEntries(small));
        }
        finally
        {
            await Tool.RunProgramAsync("umount", null, small);
        }
    }
}
