// SPDX-License-Identifier: Apache-2.0
using Swarm.EndToEnd.Testing;

namespace Swarm.Architecture.Tests;

/// <summary>A program that follows the documentation of a release must still compile, or the changelog must say what to change.</summary>
[Level(TestLevel.Smoke)]
[Needs("git")]
public sealed class ReleasedExampleTests
{
    public static TheoryData<string> EarlierCommits => [.. Baselines.Commits.SkipLast(1)];

    [Fact]
    public Task Examples_OfTheLastRelease_StillCompile() => Examples_OfAnEarlierRelease_StillCompile(Baselines.Commits[^1]);

    [Theory]
    [Level(TestLevel.Long)]
    [MemberData(nameof(EarlierCommits))]
    public async Task Examples_OfAnEarlierRelease_StillCompile(string commit)
    {
        string source = await Baselines.BuildAsync("source", commit);
        string[] documents = (await GitAsync("ls-tree", "-r", "--name-only", commit))
            .Where(file => file.EndsWith(".md", StringComparison.Ordinal) && DocumentedCode.HasCodeBlock(Path.Combine(source, file)))
            .ToArray();

        IEnumerable<string> errors =
            from document in documents
            let error = DocumentedCode.GetCompileErrors(Path.Combine(source, document))
            where error.Length > 0 && !Baselines.HasUpgradeStep(commit, document)
            select $"{document}: {error}";

        Assert.Contains("README.md", documents);
        string report = string.Join('\n', errors);
        Assert.True(report.Length == 0, report);
    }

    [Fact]
    public async Task Baselines_AreAdded_NeverMoved()
    {
        IEnumerable<string> everListed = (await GitAsync("log", "--patch", "--format=", "--no-renames", "--", "eng/baselines"))
            .Where(static line => line.StartsWith('+') && !line.StartsWith("+++", StringComparison.Ordinal))
            .Select(static line => line[1..]);

        Assert.StartsWith("efafaf4db", Baselines.Commits[0], StringComparison.Ordinal);
        Assert.Empty(everListed.Except(Baselines.Commits));
    }

    private static async Task<IReadOnlyList<string>> GitAsync(params string[] arguments) =>
        (await Tool.RunProgramAsync("git", null, ["-C", RepositoryRoot.Path, .. arguments])).Succeeded().Lines;
}
