// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Ext;

namespace Swarm.Client.Tests.Images;

public sealed class UnusedImagesTests
{
    private static readonly string First = "sha256:" + new string('1', 64);
    private static readonly string Second = "sha256:" + new string('2', 64);

    [Theory]
    [InlineData("web:3", false, true)]
    [InlineData("docker.io/library/web:2", false, false)]
    [InlineData("web@FIRST", false, false)]
    [InlineData("web@SECOND", false, true)]
    [InlineData("web:3 web@FIRST", true, false)]
    [InlineData("web:3 own-tool:1", false, false)]
    [InlineData("cache:latest", true, false)]
    [InlineData("own-tool:1", false, false)]
    [InlineData("own-tool:1", true, true)]
    [InlineData("", false, false)]
    [InlineData("", true, true)]
    public void Contains_OnlyImagesThatNoSpecNames(string names, bool all, bool isUnused)
    {
        var unused = new UnusedImages([$"web:1@{First}", "web:2", "cache"]);
        string[] words = names
            .Replace("FIRST", First, StringComparison.Ordinal)
            .Replace("SECOND", Second, StringComparison.Ordinal)
            .Split(' ', StringSplitOptions.RemoveEmptyEntries);
        ILookup<bool, string> isDigest = words.ToLookup(static word => word.Contains('@', StringComparison.Ordinal));

        Assert.Equal(
            isUnused,
            unused.Contains(
                new NodeImage
                {
                    Id = "sha256:abc",
                    Names = { isDigest[false] },
                    Digests = { isDigest[true] },
                },
                all
            )
        );
    }

    [Fact]
    public void Contains_AServiceNamesTheId_IsFalse() =>
        Assert.False(new UnusedImages([First]).Contains(new NodeImage { Id = First }, all: true));
}
