// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics.CodeAnalysis;
using System.Reflection;

namespace Swarm.Architecture.Tests;

/// <summary>Checks what docs/reference/packages.md promises about the API of each package.</summary>
public sealed class StabilityTests
{
    [Theory]
    [MemberData(nameof(DependencyTests.Packages), MemberType = typeof(DependencyTests))]
    public void Package_IsExperimental_ExactlyIfThePageSaysSo(string package)
    {
        string page = File.ReadAllText(Path.Combine(RepositoryRoot.Path, "docs", "reference", "packages.md"));
        string section = Assert.Single(page.Split("\n## "), s => s.Contains($"| [{package}](", StringComparison.Ordinal));

        Assert.StartsWith(IsExperimental(package) ? "Experimental" : "Stable", section, StringComparison.Ordinal);
    }

    // With this mark, the analyzer would accept that a shipped symbol is removed.
    [Fact]
    public void ShippedSymbols_AreNeverRemoved() =>
        Assert.DoesNotContain(RepositoryRoot.Files("src", "PublicAPI.*.txt"), static f =>
            File.ReadAllText(f).Contains("*REMOVED*", StringComparison.Ordinal)
        );

    [Theory]
    [InlineData("Swarm.Raft", "RaftKeyValue")]
    [InlineData("Swarm.Store", "StoreController")]
    [InlineData("Swarm.Scheduler", "Placement")]
    [InlineData("Swarm.Networking", "Balancer")]
    [InlineData("Swarm.Runtime", "FolderExecutor")]
    [InlineData("Swarm.Runtime.Docker", "OneContainer")]
    public void Package_IsUsefulAlone_ItsSampleNeedsNoOther(string package, string sample)
    {
        string reference = Assert.Single(
            File.ReadLines(Path.Combine(RepositoryRoot.Path, "samples", sample, $"{sample}.csproj")),
            static line => line.Contains("<ProjectReference", StringComparison.Ordinal)
        );

        Assert.Contains($"/{package}.csproj", reference, StringComparison.Ordinal);
    }

    private static bool IsExperimental(string package) => Assembly.Load(package).GetCustomAttribute<ExperimentalAttribute>() is not null;
}
