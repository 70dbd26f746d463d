// SPDX-License-Identifier: Apache-2.0
using Microsoft.CodeAnalysis;
using Swarm.EndToEnd.Testing;

namespace Swarm.Architecture.Tests;

/// <summary>Compiles the C# in all documents.</summary>
public sealed class ReadmeTests
{
    public static TheoryData<string> Readmes =>
        [.. TextFiles.All.Where(f => f.EndsWith(".md", StringComparison.Ordinal)).Where(DocumentedCode.HasCodeBlock)];

    [Fact]
    public void Readme_OfEveryPackage_HasASample() =>
        Assert.Empty(RepositoryRoot.Packages.Select(p => $"src/{p}/README.md").Except(Readmes.Select(r => r.Data)));

    [Theory]
    [Level(TestLevel.Smoke)]
    [MemberData(nameof(Readmes))]
    public void Readme_Sample_CompilesWithoutWarnings(string readme)
    {
        string errors = DocumentedCode.GetCompileErrors(readme, DiagnosticSeverity.Warning);

        Assert.True(errors.Length == 0, errors);
    }
}
