// SPDX-License-Identifier: Apache-2.0
using System.Formats.Tar;
using System.IO.Compression;
using Microsoft.Extensions.DependencyInjection;
using Swarm.Client;
using Swarm.Core;
using Swarm.Samples.Swarmctl;
using Swarm.Testing;

namespace Swarm.Ctl.Tests;

/// <summary>Imports archives as people make them, including by mistake, into the volume of a fake container.</summary>
public sealed class VolumeImportTests : IAsyncLifetime
{
    private const string Table = "/var/lib/db/table";
    private const string Import = "volume import shop_data - --force";

    private static readonly byte[] Content = "imported"u8.ToArray();

    private TestCluster _cluster = null!;
    private Sandbox _box = null!;

    public async ValueTask InitializeAsync()
    {
        _cluster = await TestCluster.StartAsync(
            new TestClusterOptions { ConfigureNode = static n => n.UseFakeImage("app", static p => p.RunUntilKilledAsync()) }
        );
        SandboxBuilder workspace = Sandbox
            .Image("app")
            .SuspendWhenIdle(TimeSpan.FromHours(1))
            .Container(static c => c.Volume("shop_data", "/var/lib/db"));
        _box = await _cluster.Client.Sandboxes.GetOrCreateAsync("db", workspace);
        await _box.Files.WriteAsync(Table, "current");
    }

    public ValueTask DisposeAsync() => _cluster.DisposeAsync();

    [Fact]
    public async Task BadArchive_IsRefused_BeforeAnythingStops()
    {
        byte[] good = Pack("./", "./table", "./log");
        byte[] gzip = Compress(good, isGzip: true);
        (byte[] Input, string Message)[] cases =
        [
            ([], "input is empty"),
            (new byte[10_240], "no files"),
            (Compress(new byte[10_240], isGzip: true), "no files"),
            (Pack("./", "./base/"), "no files"),
            ("tar: /dbdata: No such file or directory\n"u8.ToArray(), "\"tar: /dbdata: No such file or directory\""),
            ([.. "tar: removing leading '/'\r\n"u8, .. good], "Docker's -t"),
            ([.. good, .. "tar: error exit delayed\n"u8], "after its end"),
            (good[..^1024], "truncated"),
            (good[..1030], "truncated"),
            (gzip[..(gzip.Length / 2)], "archive"),
            (Flip(gzip, gzip.Length - 6), "corrupt"),
            (Compress(good, isGzip: false)[..^5], "truncated"),
            (Flip(good, 1), "corrupt"),
            (Flip(good, 513), "corrupt"),
            ([0xFD, .. "7zXZ\0"u8], "unxz"),
            (Pack("../table"), "outside the volume"),
            (Pack("/srv/table"), "--folder /srv"),
        ];

        foreach ((byte[] input, string message) in cases)
        {
            (await CtlAsync(Import, input)).FailedWith(message);
        }

        Assert.Equal(("current", 1), (await _box.Files.ReadTextAsync(Table), _box.Generation));
        Assert.Empty(await _cluster.Client.Snapshots.ListAsync());
    }

    [Fact]
    public async Task ArchiveWithoutFiles_CreatesAVolume_ButEmptiesOneOnlyIfAsked()
    {
        Assert.Equal("fresh\n", (await CtlAsync("volume import fresh - --force", Pack("./"))).Output);
        (await CtlAsync(Import, Pack("./"))).FailedWith("--allow-empty");

        Assert.Equal(0, (await CtlAsync($"{Import} --allow-empty", Pack("./"))).Exit);

        Assert.Null(await _box.Files.GetInfoAsync(Table));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task CompressedArchive_IsImported_EvenInSeveralParts(bool isGzip)
    {
        byte[] tar = Pack("./", "./table");

        CtlResult result = await CtlAsync(Import, [.. Compress(tar[..700], isGzip), .. Compress(tar[700..], isGzip)]);

        Assert.Equal((0, "imported"), (result.Exit, await _box.Files.ReadTextAsync(Table)));
    }

    [Theory]
    [InlineData("var/lib/db")]
    [InlineData("db")]
    [InlineData("shop_data")]
    [InlineData("var/lib/docker/volumes/shop_data/_data")]
    public async Task ArchiveOfTheMountPath_NeedsAChoice_AndBothWork(string folder)
    {
        string longName = new('n', 150);
        byte[] archive = Pack($"{folder}/", $"{folder}/table", $"{folder}/base/{longName}");

        (await CtlAsync(Import, archive)).FailedWith($"'--folder {folder}'");
        (await CtlAsync($"{Import} --folder other", archive)).FailedWith($"Its files are in '{folder}'");
        Assert.Equal(("current", 1), (await _box.Files.ReadTextAsync(Table), _box.Generation));

        Assert.Equal(0, (await CtlAsync($"{Import} --folder {folder}", archive)).Exit);
        Assert.Equal("imported", await _box.Files.ReadTextAsync(Table));
        Assert.Equal("imported", await _box.Files.ReadTextAsync($"/var/lib/db/base/{longName}"));

        Assert.Equal(0, (await CtlAsync($"{Import} --folder .", archive)).Exit);
        Assert.Equal("imported", await _box.Files.ReadTextAsync($"/var/lib/db/{folder}/table"));
    }

    [Theory]
    [InlineData("pgdata/table")]
    [InlineData("./", "./db/table")]
    [InlineData("db/table", "settings")]
    [InlineData("BZh")]
    public async Task OrdinaryArchive_NeedsNoChoice(params string[] names)
    {
        Assert.Equal(0, (await CtlAsync(Import, Pack(names))).Exit);

        Assert.Equal("imported", await _box.Files.ReadTextAsync($"/var/lib/db/{names[^1].TrimStart('.', '/')}"));
    }

    [Fact]
    public async Task Prompt_SaysWhetherItReplacesOrCreates_AndSuggestsASimilarName()
    {
        using var local = new TemporaryDirectory();
        string file = local.At("backup.tar");
        await File.WriteAllBytesAsync(file, Pack("table"));

        MessageAssert.Mentions((await CtlAsync("volume import shop_data", [], file)).Error, "replace all files");
        MessageAssert.Mentions((await CtlAsync("volume import data", [], file)).Error, "will create", "shop_data");
        Assert.Equal("shop_data", Assert.Single(await _cluster.Client.Volumes.ListLocalAsync()).Name);

        CtlResult forced = await CtlAsync("volume import shop_dat --force", [], file);
        MessageAssert.Mentions(forced.Error, "will create", "shop_data");
        Assert.Equal(("shop_dat\n", "current"), (forced.Output, await _box.Files.ReadTextAsync(Table)));
    }

    private static byte[] Pack(params string[] names)
    {
        using var archive = new MemoryStream();
        using (var writer = new TarWriter(archive))
        {
            foreach (string name in names)
            {
                writer.WriteEntry(
                    name.EndsWith('/')
                        ? new GnuTarEntry(TarEntryType.Directory, name)
                        : new GnuTarEntry(TarEntryType.RegularFile, name) { DataStream = new MemoryStream(Content) }
                );
            }
        }

        return archive.ToArray();
    }

    private static byte[] Compress(byte[] bytes, bool isGzip)
    {
        using var packed = new MemoryStream();
        using (
            Stream to = isGzip ? new GZipStream(packed, CompressionMode.Compress) : new ZstandardStream(packed, CompressionMode.Compress)
        )
        {
            to.Write(bytes);
        }

        return packed.ToArray();
    }

    private static byte[] Flip(byte[] bytes, int offset) => [.. bytes[..offset], (byte)(bytes[offset] ^ 1), .. bytes[(offset + 1)..]];

    private async Task<CtlResult> CtlAsync(string words, byte[] input, params string[] more)
    {
        using var output = new StringWriter { NewLine = "\n" };
        using var error = new StringWriter { NewLine = "\n" };
        var cli = new Cli(output, error, TimeProvider.System, _ => new SwarmClient(_cluster.Client.Invoker), live: false)
        {
            OpenStreams = () => new StandardStreams(new MemoryStream(input), Stream.Null, Stream.Null, HasTerminal: false),
        };
        int exit = await App.RunAsync(cli, [.. words.Split(' '), .. more]).WaitAsync(TestLimits.Hang);
        return new CtlResult(exit, output.ToString(), error.ToString());
    }
}
