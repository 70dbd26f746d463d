// SPDX-License-Identifier: Apache-2.0
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;
using Microsoft.CodeAnalysis.CSharp.Syntax;

namespace Swarm.Architecture.Tests;

/// <summary>
/// Checks the folders of the packages that are made of topics. Each top-level folder is a topic or a base folder. A topic names at most one type of
/// another topic, and two topics never use each other. All topics can use the base folders, which use no topic. The files in the root of a package
/// connect the topics and contain the options, so the rule does not apply to them.
/// </summary>
public sealed class FolderTests
{
    private const string Root = "";

    private const string ImplicitUsings = """
        global using System;
        global using System.Collections.Generic;
        global using System.IO;
        global using System.Linq;
        global using System.Threading;
        global using System.Threading.Tasks;
        global using Task = System.Threading.Tasks.Task;
        """;

    [Fact]
    public void FileNames_InSrc_AreUnique() => AssertNone(
        from file in RepositoryRoot.Files("src", "*.cs")
        group RepositoryRoot.Relative(file) by Path.GetFileName(file) into twins
        where twins.Count() > 1
        select string.Join(" and ", twins));

    [Theory]
    [InlineData("Swarm.Agent", new[] { "Threading" })]
    [InlineData("Swarm.Hosting", new[] { "Identity", "Transport" })]
    [InlineData("Swarm.Manager", new[] { "Collections", "Reactors", "Store" })]
    public void Topics_UseEachOther_ThroughOneTypeAndInOneDirection(string package, string[] baseFolders)
    {
        string folder = Path.Combine(RepositoryRoot.Path, "src", package);
        IEnumerable<(string, string)> files = RepositoryRoot.Files(folder, "*.cs").Select(f => (Path.GetRelativePath(folder, f), File.ReadAllText(f)));

        Assert.All(baseFolders, name => Assert.True(Directory.Exists(Path.Combine(folder, name)), $"{name} does not exist"));
        AssertNone(FindViolations(package, files, baseFolders));
    }

    [Theory]
    [InlineData("class A { B1 b; Shared s; Options o; int B2 => 0; int C => B2; }", "", "", "")]
    [InlineData("class A { B1 b; int c = B2.Limit; }", "", "", "A names several types of B: B1, B2")]
    [InlineData("class A { B1 b; int c = 1.Twice(); }", "", "", "A names several types of B: B1, B2")]
    [InlineData("class A { B1 b; }", "A a;", "", "A and B use each other: B1 | B and A use each other: A")]
    [InlineData("class A { }", "", "A a;", "the base folder Base uses A: A")]
    public void Rule_InSmallPackage_FindsEachViolation(string a, string inB, string inBase, string expected)
    {
        (string, string)[] files =
        [
            ("A/A.cs", a),
            ("B/B1.cs", $"class B1 {{ {inB} }}"),
            ("B/Inner/B2.cs", "static class B2 { public const int Limit = 1; public static int Twice(this int n) => 2 * n; }"),
            ("Base/Shared.cs", $"class Shared {{ {inBase} }}"),
            ("Options.cs", "class Options { B1 b; int c = B2.Limit; }"),
        ];

        Assert.Equal(expected, string.Join(" | ", FindViolations("Small", files, ["Base"])));
    }

    private static void AssertNone(IEnumerable<string> violations)
    {
        string text = string.Join('\n', violations);
        Assert.True(text.Length == 0, text);
    }

    private static IEnumerable<string> FindViolations(string package, IEnumerable<(string Path, string Text)> files, string[] baseFolders)
    {
        ILookup<(string From, string To), string> uses = FindUses(package, files, baseFolders).Distinct().ToLookup(u => (u.From, u.To), u => u.Type);
        foreach (IGrouping<(string From, string To), string> use in uses)
        {
            (string from, string to) = use.Key;
            string? problem = baseFolders.Contains(from) ? $"the base folder {from} uses {to}"
                : uses.Contains((to, from)) ? $"{from} and {to} use each other"
                : use.Count() > 1 ? $"{from} names several types of {to}"
                : null;
            if (problem is not null)
            {
                yield return $"{problem}: {string.Join(", ", use.Order(StringComparer.Ordinal))}";
            }
        }
    }

    // Finds the types of other topics that a folder names, or whose extension methods it calls. Nested types belong to their outer type.
    private static IEnumerable<(string From, string To, string Type)> FindUses(
        string package, IEnumerable<(string Path, string Text)> files, string[] baseFolders)
    {
        SyntaxTree[] trees = [.. files.Select(f => CSharpSyntaxTree.ParseText(f.Text, path: f.Path))];
        var compilation = CSharpCompilation.Create(
            package,
            trees.Append(CSharpSyntaxTree.ParseText(ImplicitUsings)),
            ((string)AppContext.GetData("TRUSTED_PLATFORM_ASSEMBLIES")!).Split(Path.PathSeparator)
                .Where(path => Path.GetFileNameWithoutExtension(path) != package)
                .Select(path => MetadataReference.CreateFromFile(path)));
        bool IsTopic(string folder) => folder != Root && !baseFolders.Contains(folder);

        // It is slow to resolve a name. So only the names that another topic declares are resolved.
        ILookup<string, string> declaringTopics = (
            from tree in trees
            where IsTopic(FolderOf(tree))
            from node in tree.GetRoot().DescendantNodes()
            let name = DeclaredName(node)
            where name is not null
            select (Name: name, Folder: FolderOf(tree))).ToLookup(d => d.Name, d => d.Folder);

        return from tree in trees
            let folder = FolderOf(tree)
            where folder != Root
            let model = compilation.GetSemanticModel(tree)
            from name in tree.GetRoot().DescendantNodes().OfType<SimpleNameSyntax>()
            where declaringTopics[name.Identifier.Text].Any(topic => topic != folder)
            let info = model.GetSymbolInfo(name)
            let type = NamedType(info.Symbol ?? info.CandidateSymbols.FirstOrDefault())
            where type is { ContainingType: null }
            from declaration in type.DeclaringSyntaxReferences
            let owner = FolderOf(declaration.SyntaxTree)
            where owner != folder && IsTopic(owner)
            select (folder, owner, type.Name);
    }

    private static string? DeclaredName(SyntaxNode node) => node switch
    {
        BaseTypeDeclarationSyntax type => type.Identifier.Text,
        DelegateDeclarationSyntax type => type.Identifier.Text,
        MethodDeclarationSyntax { ParameterList.Parameters: [var first, ..] } method when first.Modifiers.Any(SyntaxKind.ThisKeyword) =>
            method.Identifier.Text,
        _ => null,
    };

    private static INamedTypeSymbol? NamedType(ISymbol? symbol) =>
        symbol is IMethodSymbol { IsExtensionMethod: true } method ? method.ContainingType : symbol as INamedTypeSymbol;

    private static string FolderOf(SyntaxTree tree) => tree.FilePath.Split('/', '\\') is [var first, _, ..] ? first : Root;
}
