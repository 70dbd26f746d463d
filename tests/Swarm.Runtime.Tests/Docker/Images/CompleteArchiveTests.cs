// SPDX-License-Identifier: Apache-2.0
using System.Formats.Tar;
using System.Text;
using Swarm.Runtime.Docker.Images;

namespace Swarm.Runtime.Docker.Tests.Images;

public sealed class CompleteArchiveTests
{
    private const string Config = """{"rootfs":{"diff_ids":["sha256:system","sha256:program"]}}""";

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Write_AnotherImageHasTheMissingLayerWithAnotherName_ManifestNamesIt()
    {
        byte[] archive = Create(
            ("program.tar", "new"),
            ("config", Config),
            ("manifest.json", Manifest("system.tar", "program.tar")),
            ("index.json", "{}"),
            ("oci-layout", "{}")
        );
        byte[] other = Create(
            ("old", "old"),
            ("system", "system"),
            ("other", Config.Replace("program", "old", StringComparison.Ordinal)),
            ("manifest.json", Manifest("system", "old").Replace("config", "other", StringComparison.Ordinal))
        );

        Dictionary<string, string> complete = await CompleteAsync(archive, other);

        Assert.Equal(Manifest("system", "program.tar"), complete["manifest.json"]);
        Assert.Equal(("system", "new", Config), (complete["system"], complete["program.tar"], complete["config"]));
        Assert.DoesNotContain("index.json", complete.Keys);
        Assert.DoesNotContain("oci-layout", complete.Keys);
    }

    [Fact]
    public async Task Write_AnotherImageHasTheSameFile_IndexStays()
    {
        byte[] archive = Create(
            ("index.json", "{}"),
            ("manifest.json", Manifest("system", "program")),
            ("oci-layout", "{}"),
            ("program", "new"),
            ("config", Config)
        );
        byte[] other = Create(
            ("system", "system"),
            ("config", Config),
            ("manifest.json", Manifest("system", "program")),
            ("index.json", """{"other":1}""")
        );

        Dictionary<string, string> complete = await CompleteAsync(archive, other);

        Assert.Equal(
            ["config", "index.json", "manifest.json", "oci-layout", "program", "system"],
            complete.Keys.Order(StringComparer.Ordinal)
        );
        Assert.Equal(("{}", Manifest("system", "program")), (complete["index.json"], complete["manifest.json"]));
    }

    [Fact]
    public async Task Write_LayersOfSeveralImages_AreAdded()
    {
        byte[] archive = Create(("config", Config), ("manifest.json", Manifest("system", "program")));
        byte[] first = Create(
            ("system", "1"),
            ("config", """{"rootfs":{"diff_ids":["sha256:system"]}}"""),
            ("manifest.json", Manifest("system"))
        );
        byte[] second = Create(
            ("program", "2"),
            ("config", """{"rootfs":{"diff_ids":["sha256:program"]}}"""),
            ("manifest.json", Manifest("program"))
        );

        Dictionary<string, string> complete = await CompleteAsync(archive, first, second);

        Assert.Equal(("1", "2"), (complete["system"], complete["program"]));
    }

    [Fact]
    public async Task Write_OtherImageDoesNotHaveTheLayer_Fails()
    {
        byte[] archive = Create(("config", Config), ("manifest.json", Manifest("system", "program")));

        var error = await Assert.ThrowsAsync<InvalidDataException>(() => CompleteAsync(archive, Create(("notes", "text"))));

        MessageAssert.Mentions(error.Message, "did not save", "sha256:system");
    }

    [Theory]
    [InlineData(3)]
    [InlineData(3000)]
    public async Task Write_CompressedArchive_IsUnchanged(int length)
    {
        byte[] archive = [.. Enumerable.Range(0, length).Select(static i => (byte)i)];
        using var target = new MemoryStream();

        await using (var complete = new CompleteArchive(target, static _ => throw new InvalidOperationException()))
        {
            await complete.WriteAsync(new MemoryStream(archive), Cancel);
        }

        Assert.Equal(archive, target.ToArray());
    }

    private static async Task<Dictionary<string, string>> CompleteAsync(byte[] archive, params byte[][] others)
    {
        using var target = new MemoryStream();
        var images = new Queue<byte[]>(others);
        await using var complete = new CompleteArchive(target, _ => Task.FromResult<Stream>(new MemoryStream(images.Dequeue())));
        await complete.WriteAsync(new MemoryStream(archive), Cancel);

        target.Position = 0;
        using var reader = new TarReader(target);
        var files = new Dictionary<string, string>(StringComparer.Ordinal);
        while (reader.GetNextEntry() is { } entry)
        {
            files.Add(entry.Name, await new StreamReader(entry.DataStream!).ReadToEndAsync(Cancel));
        }

        return files;
    }

    private static string Manifest(params string[] layers) =>
        $$"""[{"Config":"config","RepoTags":["web:1"],"Layers":[{{string.Join(',', layers.Select(static l => $"\"{l}\""))}}]}]""";

    private static byte[] Create(params (string Name, string Text)[] files)
    {
        using var archive = new MemoryStream();
        using (var writer = new TarWriter(archive))
        {
            foreach ((string name, string text) in files)
            {
                writer.WriteEntry(
                    new PaxTarEntry(TarEntryType.RegularFile, name) { DataStream = new MemoryStream(Encoding.UTF8.GetBytes(text)) }
                );
            }
        }

        return archive.ToArray();
    }
}
