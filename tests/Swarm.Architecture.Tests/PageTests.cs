// SPDX-License-Identifier: Apache-2.0
using System.Text.RegularExpressions;

namespace Swarm.Architecture.Tests;

/// <summary>Checks that every document is discoverable and that its links work.</summary>
public sealed partial class PageTests
{
    private const string Index = "docs/README.md";

    private static IEnumerable<string> Documents => TextFiles.All.Where(static f => f.EndsWith(".md", StringComparison.Ordinal));

    private static IEnumerable<string> Pages => Documents.Where(static f => f.StartsWith("docs/", StringComparison.Ordinal));

    [Fact]
    public void Index_LinksToEveryPage() => Assert.Empty(Pages.Except([Index, .. Links(Index).Select(static l => l.File)]));

    [Fact]
    public void Links_ToAHeading_FindIt() =>
        Assert.Empty(
            from document in Documents
            from link in Links(document)
            where link.Anchor.Length > 0 && !Anchors(link.File).Contains(link.Anchor)
            select $"{document}: {link.File}#{link.Anchor}"
        );

    [Fact]
    public void Pages_NamedInAnyFile_Exist() =>
        Assert.Empty(
            from file in TextFiles.All
            from Match page in PageName().Matches(Read(file))
            where !File.Exists(Path.Combine(RepositoryRoot.Path, page.Value))
            select $"{file}: {page.Value}"
        );

    private static string Read(string file) => File.ReadAllText(Path.Combine(RepositoryRoot.Path, file));

    private static IEnumerable<(string File, string Anchor)> Links(string document) =>
        from Match link in Link().Matches(CodeBlock().Replace(Read(document), ""))
        let file = link.Groups["file"].Value
        let path = Path.GetFullPath(Path.Combine(RepositoryRoot.Path, Path.GetDirectoryName(document)!, file))
        select (file.Length == 0 ? document : RepositoryRoot.Relative(path), link.Groups["anchor"].Value);

    // Mirrors how GitHub generates heading anchors.
    private static IEnumerable<string> Anchors(string document) =>
        Heading()
            .Matches(CodeBlock().Replace(Read(document), ""))
            .Select(static m => Punctuation().Replace(m.Groups[1].Value, "").Replace(' ', '-').ToLowerInvariant());

    [GeneratedRegex(@"\]\((?<file>[^)#:\s]*)(#(?<anchor>[^)]+))?\)")]
    private static partial Regex Link();

    [GeneratedRegex(@"^```[\s\S]*?^```", RegexOptions.Multiline)]
    private static partial Regex CodeBlock();

    [GeneratedRegex("^#+ (.+)$", RegexOptions.Multiline)]
    private static partial Regex Heading();

    [GeneratedRegex(@"[^\w -]")]
    private static partial Regex Punctuation();

    [GeneratedRegex(@"(?<![a-z]/)\bdocs/[\w/-]+\.md")]
    private static partial Regex PageName();
}
