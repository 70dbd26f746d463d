// SPDX-License-Identifier: Apache-2.0
using System.Text.RegularExpressions;

namespace Swarm.Architecture.Tests;

/// <summary>Checks that every C# example in docs/ is run by a test. <see cref="ReadmeTests"/> compiles them.</summary>
public sealed partial class PageExampleTests
{
    private static readonly string[] TestsThatRunExamples =
    [
        .. TextFiles
            .All.Where(static f => f.StartsWith("tests/", StringComparison.Ordinal) && f.EndsWith(".cs", StringComparison.Ordinal))
            .Select(Read)
            .Where(static test => test.Contains("DocumentedCode.RunAsync(", StringComparison.Ordinal)),
    ];

    public static TheoryData<string> Pages =>
        [
            .. TextFiles
                .All.Where(static f => f.StartsWith("docs/", StringComparison.Ordinal))
                .Where(static f => !f.StartsWith("docs/tutorials/", StringComparison.Ordinal)) // TutorialTests runs these end to end.
                .Where(static f => CodeBlock().IsMatch(Read(f))),
        ];

    [Theory]
    [MemberData(nameof(Pages))]
    public void Examples_OfAPage_AreRunByATest(string page)
    {
        string[] examples = [.. CodeBlock().Matches(Read(page)).Select(static m => m.Value)];

        // DocumentedCode.RunAsync selects an example by document name and a string unique to that example.
        string[] texts =
        [
            .. TestsThatRunExamples
                .Where(test => test.Contains($"\"{page}\"", StringComparison.Ordinal))
                .SelectMany(static test => Literal().Matches(test))
                .Select(static m => m.Groups[1].Value.Replace("\\\"", "\"", StringComparison.Ordinal))
                .Where(text => examples.Count(e => e.Contains(text, StringComparison.Ordinal)) == 1),
        ];

        // An example that needs its own project is built and run by a package installation test.
        bool isFirstBuilt = TextFiles.All.Any(f =>
            f.StartsWith("tests/Swarm.Install.Tests/", StringComparison.Ordinal)
            && Read(f).Contains($"DocumentedCode.First(\"{page}\")", StringComparison.Ordinal)
        );
        string[] neverRun =
        [
            .. examples.Skip(isFirstBuilt ? 1 : 0).Where(e => !Array.Exists(texts, text => e.Contains(text, StringComparison.Ordinal))),
        ];
        Assert.Empty(neverRun);
    }

    private static string Read(string file) => File.ReadAllText(Path.Combine(RepositoryRoot.Path, file));

    [GeneratedRegex(@"^```csharp\n[\s\S]*?^```", RegexOptions.Multiline)]
    private static partial Regex CodeBlock();

    [GeneratedRegex(@"""((?:[^""\\\n]|\\.)+)""")]
    private static partial Regex Literal();
}
