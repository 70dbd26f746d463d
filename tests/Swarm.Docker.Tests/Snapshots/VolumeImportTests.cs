// SPDX-License-Identifier: Apache-2.0
using Swarm.Client;
using Swarm.Core;
using Swarm.Docker.Tests.Sandboxes;
using Swarm.EndToEnd.Testing;
using Swarm.Tests.Engines;

namespace Swarm.Docker.Tests.Snapshots;

/// <summary>Imports what the usual programs write, through the client.</summary>
[Needs("bsdtar", "zstd")]
public sealed class VolumeImportTests
{
    // A sparse file with many holes, links, and names that are long or not UTF-8.
    private const string CreateFiles = """
        mkdir -p dbdata/$(printf 'd%.0s' {1..120}) empty
        cd dbdata
        echo rows >table; ln table hard; ln -s table soft; echo deep >$(echo ddd*)/file; ln ddd*/file deep; echo odd >$'caf\xe9'
        for i in {1..40}; do echo $i | dd of=sparse bs=64K seek=$i conv=notrunc status=none; done
        chown 70:70 . table; chmod 700 .
        """;

    private const string List =
        "find . -exec stat -c '%n %F %a %u %h' {} + | grep -v directory | sort | md5sum; "
        + "find . -type f -exec md5sum {} + | sort | md5sum; stat -c '%a %u' .";

    [Fact]
    public Task Archives_OfEachProgram_AreImportedWhole_OrRefusedBeforeAnythingStops() =>
        SandboxLab.RunAsync(static async lab =>
        {
            SwarmClient swarm = (await lab.StartApplicationAsync(await lab.StartEngineAsync(new()))).Client;
            SandboxBuilder spec = Sandbox
                .Image(PrivateEngine.Image)
                .SuspendWhenIdle(TimeSpan.FromHours(1))
                .AllowPackageManagers()
                .Container(static c => c.Volume("rows", "/dbdata"));
            Sandbox box = await swarm.Sandboxes.GetOrCreateAsync("db", spec);
            await ShellAsync(CreateFiles);
            string expected = await ShellAsync($"cd dbdata; /bin/busybox sh -c \"{List}\"");

            await ImportAsync("tar -C dbdata -czf - .");
            Assert.Equal(expected, await box.ShellAsync($"cd /dbdata; {List}"));
            int generation = box.Generation;
            (string Command, string Message)[] refused =
            [
                ("tar -cf - mistyped", "no files"),
                ("tar -czf - mistyped", "no files"),
                ("bsdtar -cf - mistyped", "no files"),
                ("/bin/busybox tar -cf - mistyped", "no files"),
                ("tar -C empty -cf - .", "no files"),
                ("tar -cf - mistyped 2>&1", "begins with the text"),
                ("tar -C dbdata -cf - . | head -c 100000", "truncated"),
                ("tar -C dbdata -czf - . | head -c 2000", "truncated"),
                ("tar -C dbdata --zstd -cf - . | head -c -20", "truncated"),
                ("tar -cf - dbdata", "--folder dbdata"),
            ];
            foreach ((string command, string message) in refused)
            {
                MessageAssert.Mentions((await Assert.ThrowsAsync<SwarmException>(() => ImportAsync(command))).Message, message);
            }

            Assert.Equal((expected, generation), (await box.ShellAsync($"cd /dbdata; {List}"), box.Generation));
            string[] accepted =
            [
                "tar --sparse --zstd -cf - dbdata",
                "tar --sparse --format=pax -cf - dbdata empty",
                "tar --sparse-version=0.0 --format=pax -cf - ./dbdata | pzstd",
                "bsdtar -czf - dbdata",
                "bsdtar --zstd -cf - dbdata",
                "/bin/busybox tar -cf - dbdata",
            ];
            foreach (string command in accepted)
            {
                await box.ShellAsync("cd /dbdata; rm table; touch newer; chown 0 .");
                await ImportAsync(command, folder: "dbdata");
                Assert.Equal((command, expected), (command, await box.ShellAsync($"cd /dbdata; {List}")));
            }

            await ShellAsync("rm -r dbdata"); // .NET can't delete a name that isn't UTF-8.

            // An export needs no choice, whatever the volume's folders are called.
            await box.ShellAsync("cd /dbdata; rm -r ./*; mkdir dbdata; echo nested >dbdata/table");
            using var export = new MemoryStream();
            await swarm.Volumes.ExportAsync("rows", export);
            await box.ShellAsync("rm /dbdata/dbdata/table");
            export.Position = 0;
            await swarm.Volumes.ImportAsync("rows", export);
            Assert.Equal("nested\n", await box.ShellAsync("cat /dbdata/dbdata/table"));

            async Task<string> ShellAsync(string script) =>
                (await Tool.RunProgramAsync("bash", null, "-ec", $"cd $0\n{script}", lab.PathOf("."))).Succeeded().Output;

            async Task ImportAsync(string command, string? folder = null)
            {
                await ShellAsync($"({command}) 2>/dev/null | cat >archive");
                await using FileStream archive = File.OpenRead(lab.PathOf("archive"));
                await swarm.Volumes.ImportAsync("rows", archive, new() { ArchiveFolder = folder });
            }
        });
}
