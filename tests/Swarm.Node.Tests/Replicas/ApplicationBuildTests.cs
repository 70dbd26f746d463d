// SPDX-License-Identifier: Apache-2.0
using System.Reflection;
using System.Reflection.Emit;
using Swarm.Api;

namespace Swarm.Hosting.Tests.Work;

public sealed class ApplicationBuildTests
{
    [Theory]
    [InlineData("1.0.0-beta.2", "1.0.0-beta.11")]
    [InlineData("1.0.0-rc.1", "1.0.0")]
    [InlineData("1.0.0", "1.0.0.1")]
    [InlineData("1.2.0", "1.10.0")]
    [InlineData("1.10.0", "2")]
    public void Declarations_AreOrderedBySemanticVersion(string older, string newer) =>
        Assert.Equal(DeclarationStatus.Newer, Declare(newer).GetStatus(Declare(older).Spec));

    [Theory]
    [InlineData("1.4", "1.4.0")]
    [InlineData("1.4.0.0", "1.4.0")]
    [InlineData("1.4.0.7", "1.4.0.7")]
    [InlineData("1.4.0-rc.1+feature/a_b", "1.4.0-rc.1")]
    public void Declarations_EqualVersions_HaveTheSameLabels(string text, string expected)
    {
        Assert.Equal(expected, Declare(text).Version);
        Assert.Equal(Declare(expected).Spec, Declare(text).Spec);
    }

    [Theory]
    [InlineData(null)]
    [InlineData("")]
    [InlineData("next")]
    [InlineData("1.2.3.4.5")]
    [InlineData("1.-2")]
    [InlineData("1.0.0-")]
    [InlineData("1.0.0-a b")]
    public void ParseVersion_InvalidVersion_ReturnsNull(string? text) => Assert.Null(ApplicationBuild.ParseVersion(text));

    [Theory]
    [InlineData("", "3.1.0")]
    [InlineData("1.4.0-rc.1+a_b", "1.4.0-rc.1")]
    public void FindVersion_PrefersTheInformationalVersion(string version, string expected) =>
        Assert.Equal(expected, ApplicationBuild.FindVersion(CreateAssembly(version)).ToNormalizedString());

    [Fact]
    public void FindVersion_InvalidInformationalVersion_ThrowsAndNamesIt()
    {
        Exception error = Assert.Throws<InvalidOperationException>(() => ApplicationBuild.FindVersion(CreateAssembly("nightly-42")));

        Assert.Contains("'nightly-42'", error.Message, StringComparison.Ordinal);
    }

    private static AssemblyBuilder CreateAssembly(string version) =>
        AssemblyBuilder.DefineDynamicAssembly(
            new AssemblyName("App, Version=3.1.0.0"),
            AssemblyBuilderAccess.RunAndCollect,
            [new CustomAttributeBuilder(typeof(AssemblyInformationalVersionAttribute).GetConstructor([typeof(string)])!, [version])]
        );

    private static ServiceDeclaration Declare(string version) => new(new ServiceSpec(), ApplicationBuild.ParseVersion(version)!);
}
