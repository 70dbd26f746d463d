// SPDX-License-Identifier: Apache-2.0
using CsCheck;
using Swarm.Core.Internal;

namespace Swarm.Core.Tests;

public class ImageReferenceTests
{
    private const string Hex = "0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef";

    [Theory]
    [InlineData("busybox", "busybox:latest", "docker.io/library/busybox:latest")]
    [InlineData("a/b:1", "a/b:1", "docker.io/a/b:1")]
    [InlineData("docker.io/library/busybox:1", "busybox:1", "docker.io/library/busybox:1")]
    [InlineData("index.docker.io/busybox", "busybox:latest", "docker.io/library/busybox:latest")]
    [InlineData("localhost/x", "localhost/x:latest", "localhost/x:latest")]
    [InlineData("localhost:5000/x/y", "localhost:5000/x/y:latest", "localhost:5000/x/y:latest")]
    [InlineData("[::1]:5000/x", "[::1]:5000/x:latest", "[::1]:5000/x:latest")]
    [InlineData("r.example/a__b/c-d", "r.example/a__b/c-d:latest", "r.example/a__b/c-d:latest")]
    [InlineData("x@sha256:" + Hex, "x@sha256:" + Hex, "docker.io/library/x@sha256:" + Hex)]
    [InlineData("x:1@sha256:" + Hex, "x:1@sha256:" + Hex, "docker.io/library/x:1@sha256:" + Hex)]
    public void Parse_GoodReference_MakesItWhole(string text, string familiar, string canonical)
    {
        ImageReference image = ImageReference.Parse(text);
        Assert.Null(ImageReference.FindError(text));
        Assert.Equal(familiar, image.Familiar);
        Assert.Equal(canonical, image.Canonical);
    }

    [Theory]
    [InlineData("Busybox", "must be lowercase")]
    [InlineData("a b", "repository name")]
    [InlineData("a//b", "repository name")]
    [InlineData("-a", "repository name")]
    [InlineData("a:", "not a valid tag")]
    [InlineData("a:.b", "not a valid tag")]
    [InlineData("a\n", "repository name")]
    [InlineData("http://a/b", "not a valid registry")]
    [InlineData(".x/b", "not a valid registry")]
    [InlineData("a@sha256:12", "not a valid digest")]
    [InlineData("a@md5:" + Hex, "not a valid digest")]
    [InlineData(Hex, "it is an image ID")]
    public void FindError_BadReference_SaysWhatIsWrong(string text, string why) =>
        Assert.Contains(why, ImageReference.FindError(text), StringComparison.Ordinal);

    // Managers accept anything the grammar allows, because other engines may support other algorithms.
    [Fact]
    public void IsValid_DigestOfAnUnknownAlgorithm_IsTrue() => Assert.True(ImageReference.IsValid("a@md5:" + Hex));

    [Fact]
    public void Parse_AnyText_IsReadOrRejectedAndReadsBackTheSame() =>
        Gen.Char["abzAZ019._-/:@[]é \n"]
            .Array[0, 60]
            .Select(static chars => new string(chars))
            .Seeded()
            .Sample(static text =>
            {
                if (ImageReference.FindError(text) is not null)
                {
                    return;
                }

                Assert.True(ImageReference.IsValid(text));
                ImageReference image = ImageReference.Parse(text);

                Assert.Equal(image, ImageReference.Parse(image.Familiar));
                Assert.Equal(image, ImageReference.Parse(image.Canonical));
            });
}
