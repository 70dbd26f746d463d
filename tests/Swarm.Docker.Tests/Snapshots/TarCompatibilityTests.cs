// SPDX-License-Identifier: Apache-2.0
using System.Formats.Tar;
using Swarm.Core;

namespace Swarm.Docker.Tests.Snapshots;

/// <summary>Archives that other programs read or have written.</summary>
[Needs("getfattr", "setfacl", "setcap")]
public sealed class TarCompatibilityTests
{
    private const string Attributes = "--xattrs --xattrs-include='*'";

    private static readonly Dictionary<string, byte[]> Refused = new()
    {
        ["contains '..'"] = Pack(File("data/../shared/file")),
        ["is absolute"] = Pack(File("/shared/file")),
        ["'out', which is a link"] = Pack(Link(TarEntryType.SymbolicLink, "out", "/shared"), File("out/file")),
        ["'via', which is a link"] = Pack(Link(TarEntryType.SymbolicLink, "via", "shared"), Link(TarEntryType.HardLink, "a", "via/file")),
        ["'../shared/file' is absolute"] = Pack(Link(TarEntryType.HardLink, "a", "../shared/file")),
        ["'shared', where something else is mounted"] = Pack(File("shared/file")),
        ["'shared', where something"] = Pack(Link(TarEntryType.HardLink, "a", "shared/file")),
        ["'proc', where something"] = Pack(File("proc/self/mem")),
        ["'etc/hosts', where something"] = Pack(File("etc/hosts")),
        ["'etc', where something"] = Pack(Link(TarEntryType.SymbolicLink, "etc", "/shared")),
        ["'data', where something"] = Pack(Link(TarEntryType.SymbolicLink, "data", "/shared")),
        ["it is truncated"] = Pack(File("a"))[..^1024],
        ["data after its end"] = [.. Pack(File("a")), .. Pack(File("b"))],
        ["not a tar file"] = [.. Enumerable.Repeat((byte)'x', 5000)],
        ["If it is compressed"] = [],
    };

    [Fact]
    public async Task Export_UnpackedByGnuTar_IsIdentical()
    {
        await using FileLab lab = await FileLab.StartAsync();
        Place source = await lab.CreateVolumeAsync("source");
        Place target = await lab.CreateVolumeAsync("target");
        await source.ShellAsync(new ChangingTree(1, "./top").Change(380));

        await target.RunAsync($"/gnu/tar -xp {Attributes} --warning=no-timestamp", (await source.Files.CaptureAsync()).Archive);

        FileListing.AssertSame(await FileListing.ReadAsync(source), await FileListing.ReadAsync(target));
    }

    [Fact]
    public async Task Import_InEachOfGnuTarsFormats_IsIdentical()
    {
        await using FileLab lab = await FileLab.StartAsync();
        Place source = await lab.CreateVolumeAsync("source");
        Place target = await lab.CreateVolumeAsync("target");

        // Each format gets what it can hold.
        const string wholeSeconds = "/gnu/find . -exec /gnu/touch -h -d @1700000000 {} +";
        await source.ShellAsync($"d={new string('d', 90)}; mkdir $d; echo text >$d/$d; ln -s $d link; echo a >a; ln a b; {wholeSeconds}");
        await CheckAsync("--format=ustar", "--format=gnu --label=backup", "--format=gnu --listed-incremental=/state");
        await source.ShellAsync($"{new ChangingTree(1, "./plain", hasAttributes: false).Change(190)}{wholeSeconds}; /gnu/touch -d @-5 a");
        await CheckAsync("--format=gnu --sparse", "--format=oldgnu --sparse");
        await source.ShellAsync("/gnu/setfacl -m u:1234:rw a; mkdir acl; /gnu/setfacl -dm g:77:rx acl");
        await CheckAsync("--format=pax --sparse --acls");
        await source.ShellAsync(new ChangingTree(2, "./all").Change(190));
        await CheckAsync($"{Attributes} --sparse-version=0.0", $"{Attributes} --sparse-version=0.1", $"{Attributes} --acls --sparse");

        async Task CheckAsync(params string[] formats)
        {
            string[] expected = await FileListing.ReadAsync(source);
            foreach (string options in formats)
            {
                await target.RestoreAsync(await source.RunAsync($"/gnu/tar -c {options} .", []));
                FileListing.AssertSame(expected, await FileListing.ReadAsync(target));
            }
        }
    }

    [Fact]
    public async Task OddArchives_AreRefused_AndChangeNoOtherMount()
    {
        await using FileLab lab = await FileLab.StartAsync();
        Place shared = await lab.CreateVolumeAsync("shared");
        await shared.ShellAsync("echo original >file");
        string[] before = await FileListing.ReadAsync(shared);
        await Assert.ThrowsAsync<SwarmException>(() => shared.RestoreAsync(Refused["not a tar file"]));
        Place place = await lab.CreateWorkspaceAsync(static c => c.Mounts.Add(SnapshotEngine.VolumeMount("shared")));
        Assert.DoesNotContain("./shared/file", TestArchive.ReadFiles((await place.Files.CaptureAsync()).Archive));

        foreach ((string message, byte[] archive) in Refused)
        {
            SwarmException error = await Assert.ThrowsAsync<SwarmException>(() => place.RestoreAsync(archive));
            Assert.Equal(SwarmErrorCode.InvalidArgument, error.Code);
            Assert.Contains(message, error.Message, StringComparison.Ordinal);
        }

        // A file replaces a link instead of following it, and deleting every name leaves the mounts.
        await place.RestoreAsync(Pack(Link(TarEntryType.SymbolicLink, "a", "/shared/file"), File("a")));
        await place.RestoreAsync(Pack(new PaxTarEntry(TarEntryType.Directory, "./", [new("SWARM.names", "")])));

        await place.Controller!.RemoveAsync();
        FileListing.AssertSame(before, await FileListing.ReadAsync(shared));
    }

    [Fact]
    public async Task DamagedArchives_AreRestoredOrRefused_AndTheGuestSurvives()
    {
        await using FileLab lab = await FileLab.StartAsync();
        Place source = await lab.CreateVolumeAsync("source");
        await source.ShellAsync("mkdir d; echo a >d/a; ln d/a b; ln -s b c; /gnu/setfacl -m u:5:r b; truncate -s 9M s; echo end >>s");
        byte[][] samples =
        [
            (await source.Files.CaptureAsync()).Archive,
            await source.RunAsync("/gnu/tar -cb1 --format=gnu --sparse .", []),
            await source.RunAsync("/gnu/tar -cb1 --acls --sparse-version=0.1 .", []),
        ];
        Place place = await lab.CreateWorkspaceAsync();
        var random = new Random(1);
        int refused = 0;

        for (int i = 0; i < 600; i++)
        {
            Exception? error = await Record.ExceptionAsync(() => place.RestoreAsync(Damage(samples[i % samples.Length], random)));
            Assert.True(error is null or SwarmException { Code: not SwarmErrorCode.Unavailable }, $"{i}: {error}");
            refused += error is null ? 0 : 1;
        }

        Assert.InRange(refused, 100, 599);
        await place.Controller!.StartAsync();
    }

    // Repairs the checksums, so that the damage reaches the other fields' parsers.
    private static byte[] Damage(byte[] sample, Random random)
    {
        byte[] archive = [.. sample];
        int[] used = [.. Enumerable.Range(0, archive.Length).Where(i => archive[i] != 0)];
        foreach (int at in random.GetItems(used, random.Next(1, 4)))
        {
            archive[at] = random.GetItems<byte>([0, 0x80, 0xFF, .. "0179-.,/ \n=xgLS"u8], 1)[0];
            Span<byte> block = archive.AsSpan(at / 512 * 512, 512);
            if (block[257..].StartsWith("ustar"u8))
            {
                block[148..156].Fill((byte)' ');
                System.Text.Encoding.ASCII.GetBytes(Convert.ToString(block.ToArray().Sum(static b => b), 8), block[148..]);
            }
        }

        return archive;
    }

    private static PaxTarEntry File(string name) => new(TarEntryType.RegularFile, name) { DataStream = new MemoryStream([1, 2, 3]) };

    private static PaxTarEntry Link(TarEntryType type, string name, string target) => new(type, name) { LinkName = target };

    private static byte[] Pack(params TarEntry[] entries)
    {
        using var archive = new MemoryStream();
        using (var writer = new TarWriter(archive))
        {
            Array.ForEach(entries, writer.WriteEntry);
        }

        return archive.ToArray();
    }
}
