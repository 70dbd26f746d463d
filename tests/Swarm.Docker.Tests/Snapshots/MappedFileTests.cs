// SPDX-License-Identifier: Apache-2.0
using Swarm.EndToEnd.Testing;

namespace Swarm.Docker.Tests.Snapshots;

/// <summary>A write to a mapped page that is already dirty doesn't change its file's time.</summary>
[Needs("gcc", "getfattr", "setfacl", "setcap")]
public sealed class MappedFileTests
{
    private const string Writer = """
        #include <fcntl.h>
        #include <string.h>
        #include <sys/mman.h>
        #include <unistd.h>
        int main(void) {
          int file = open("/mapped", O_RDWR | O_CREAT, 0644);
          if (ftruncate(file, 4096)) return 1;
          char *bytes = mmap(0, 4096, PROTECTION, MAP_SHARED, file, 0);
          strcpy(bytes, "earlier");
          creat("/first", 0644);
          while (access("/go", F_OK)) usleep(10000);
          strcpy(bytes, "later");
          creat("/second", 0644);
          return pause();
        }
        """;

    [Theory]
    [InlineData("current", "PROT_WRITE")]
    [InlineData("current", "PROT_WRITE|PROT_EXEC")]
    [InlineData(FileLab.GVisor, "PROT_WRITE")]
    public async Task Capture_AfterAWriteThroughASharedMapping_HasTheNewBytes(string engine, string protection)
    {
        using var local = new TemporaryDirectory();
        await File.WriteAllTextAsync(local.At("writer.c"), Writer);
        string[] arguments = ["-static", $"-DPROTECTION={protection}", "-o", local.At("writer"), local.At("writer.c")];
        (await Tool.RunProgramAsync("gcc", null, arguments)).Succeeded();
        await using FileLab lab = await FileLab.StartAsync(engine);
        Place place = await lab.CreateWorkspaceAsync();
        await place.Controller!.StartAsync();
        await place.RunAsync("cat >/writer; chmod +x /writer", await File.ReadAllBytesAsync(local.At("writer")));

        // A full capture starts a helper container, whose removal syncs the disk.
        var full = await place.Files.CaptureAsync();
        await place.Controller.ShellAsync("/writer >/dev/null 2>&1 & until [ -e /first ]; do :; done");
        var earlier = await place.Files.CaptureAsync(full.Index);

        await place.Controller.ShellAsync("touch /go; until [ -e /second ]; do :; done");
        var changes = await place.Files.CaptureAsync(earlier.Index);

        Place copy = await lab.CreateWorkspaceAsync();
        await copy.RestoreAsync(full.Archive, earlier.Archive, changes.Archive);
        Assert.Equal("later", await copy.ShellAsync("head -c 5 /mapped"));
    }
}
