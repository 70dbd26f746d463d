// SPDX-License-Identifier: Apache-2.0
using System.Xml.Linq;

namespace Swarm.Architecture.Tests;

/// <summary>
/// Checks that the analyzer for <c>src/BannedSymbols.txt</c> stays enabled. Only I/O adapters may use clocks, threads and random numbers.
/// </summary>
public sealed class IoAdapterTests
{
    [Fact]
    public void Projects_DoNotSwitchTheAnalyzersOff() =>
        Assert.Equal(
            ["Swarm.Api"], // All its code is generated.
            Projects()
                .Where(p =>
                    p.Xml.Descendants("RunAnalyzers").Any()
                    || p.Xml.Descendants("RunAnalyzersDuringBuild").Any()
                    || p.Xml.Descendants("NoWarn").Any(e => e.Value.Contains("RS00", StringComparison.Ordinal))
                )
                .Select(p => p.Name)
        );

    [Fact]
    public void Files_ThatSwitchTheAnalyzerOff_SayWhy() =>
        Assert.Empty(
            from file in RepositoryRoot.Files("src", "*.cs")
            from line in File.ReadLines(file)
            where line.Contains("disable RS0030", StringComparison.Ordinal) && !line.Contains("RS0030 // ", StringComparison.Ordinal)
            select RepositoryRoot.Relative(file)
        );

    private static IEnumerable<(string Name, XDocument Xml)> Projects() =>
        RepositoryRoot.Files("src", "*.csproj").Select(f => (Path.GetFileNameWithoutExtension(f), XDocument.Load(f)));
}
