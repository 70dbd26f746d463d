// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Hosting.Tests.Work;

/// <summary>Tests the order of program versions.</summary>
public sealed class ApplicationVersionTests
{
    private static readonly string[] Ordered =
    [
        "0.9",
        "1.0.0-alpha",
        "1.0.0-alpha.1",
        "1.0.0-alpha.beta",
        "1.0.0-beta",
        "1.0.0-beta.2",
        "1.0.0-beta.11",
        "1.0.0-rc.1",
        "1.0.0",
        "1.0.0.1",
        "1.2.0",
        "1.10.0",
        "2",
    ];

    [Fact]
    public void CompareTo_HasTheOrderOfSemanticVersioning()
    {
        ApplicationVersion[] versions = [.. Ordered.Select(Parse)];

        for (int i = 0; i < versions.Length; i++)
        {
            ApplicationVersion version = versions[i];
            Assert.All(versions[..i], lower =>
                Assert.True(version.CompareTo(lower) > 0 && lower.CompareTo(version) < 0, $"{lower}, {version}")
            );
            Assert.Equal(0, version.CompareTo(Parse(Ordered[i])));
        }
    }

    [Theory]
    [InlineData("1.4", "1.4.0")]
    [InlineData("1.4.0.0", "1.4.0")]
    [InlineData("1.4.0.7", "1.4.0.7")]
    [InlineData("1.4.0-rc.1+3f2a9c", "1.4.0-rc.1")]
    public void ToString_EqualVersionsHaveTheSameText(string text, string expected) => Assert.Equal(expected, Parse(text).ToString());

    [Theory]
    [InlineData(null)]
    [InlineData("")]
    [InlineData("next")]
    [InlineData("1.2.3.4.5")]
    [InlineData("1.-2")]
    [InlineData("1.0.0-")]
    [InlineData("1.0.0-a b")]
    public void TryParse_OtherText_IsFalse(string? text) => Assert.False(ApplicationVersion.TryParse(text, out _));

    private static ApplicationVersion Parse(string text)
    {
        Assert.True(ApplicationVersion.TryParse(text, out ApplicationVersion? version), text);
        return version;
    }
}
