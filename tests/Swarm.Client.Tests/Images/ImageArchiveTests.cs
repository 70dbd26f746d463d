// SPDX-License-Identifier: Apache-2.0
using Swarm.Core;

namespace Swarm.Client.Tests.Images;

public sealed class ImageArchiveTests : IDisposable
{
    private static readonly DateTimeOffset _yesterday = new(2026, 5, 4, 3, 2, 1, TimeSpan.Zero);

    private readonly TestArchive _files = new();

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    public void Dispose() => _files.Dispose();

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task ReadNames_Archive_ReturnsThem(bool isCompressed) =>
        Assert.Equal(["web:latest"], await ImageArchive.ReadNamesAsync(_files.Write("web.tar", isCompressed: isCompressed), Cancel));

    [Theory]
    [InlineData("")]
    [InlineData("no archive")]
    [InlineData("{}")]
    public async Task ReadNames_OtherFile_SaysHowToCreateAnArchive(string content)
    {
        string path = _files["notes.txt"];
        await File.WriteAllTextAsync(path, content, Cancel);

        SwarmException error = await Assert.ThrowsAsync<SwarmException>(() => ImageArchive.ReadNamesAsync(path, Cancel));

        Assert.Equal(SwarmErrorCode.InvalidArgument, error.Code);
        Assert.Contains("docker save", error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task ComputeDigest_SameFilesBuiltAgain_IsEqual()
    {
        string first = await ImageArchive.ComputeDigestAsync(_files.Write("1.tar", built: _yesterday), Cancel);
        string second = await ImageArchive.ComputeDigestAsync(_files.Write("2.tar", built: _yesterday.AddDays(1)), Cancel);

        Assert.Equal(first, second);
        Assert.Matches("^[0-9a-f]{64}$", first);
    }

    [Fact]
    public async Task ComputeDigest_OtherProgram_Differs() =>
        Assert.NotEqual(
            await ImageArchive.ComputeDigestAsync(_files.Write("1.tar", "version 1"), Cancel),
            await ImageArchive.ComputeDigestAsync(_files.Write("2.tar", "version 2"), Cancel)
        );

    [Fact]
    public async Task Rename_Image_HasOnlyTheNewNameAndTheSameContent()
    {
        string path = _files.Write("web.tar");

        await ImageArchive.RenameAsync(path, _files["new.tar"], "localhost/shop/web:12ab", Cancel);

        Assert.Equal(["localhost/shop/web:12ab"], await ImageArchive.ReadNamesAsync(_files["new.tar"], Cancel));
        Assert.Equal(await ImageArchive.ComputeDigestAsync(path, Cancel), await ImageArchive.ComputeDigestAsync(_files["new.tar"], Cancel));

        // Engines with containerd's image store read this file.
        string index = TestArchive.Read(_files["new.tar"], "index.json");
        Assert.Contains("\"io.containerd.image.name\":\"localhost/shop/web:12ab\"", index, StringComparison.Ordinal);
        Assert.Contains("\"org.opencontainers.image.ref.name\":\"12ab\"", index, StringComparison.Ordinal);
    }
}
