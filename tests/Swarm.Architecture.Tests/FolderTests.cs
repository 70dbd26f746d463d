// SPDX-License-Identifier: Apache-2.0
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;
using Microsoft.CodeAnalysis.CSharp.Syntax;

namespace Swarm.Architecture.Tests;

/// <summary>
/// Checks the top-level folders of every package. A folder is a topic unless it is listed here, and two topics never use each other. Any
/// folder may use the shared folders, which use no topic and have no cycles. Files in a package's root wire the topics together and hold
/// the options, so they are exempt. Each subfolder of Features is a topic.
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
        """;

    private static readonly Dictionary<string, Layout> Layouts = new()
    {
        ["Swarm.Agent"] = new(Shared: ["Threading"], Connecting: []),
        ["Swarm.Client"] = new(Shared: ["Explanations", "Watching"], Connecting: []),
        ["Swarm.Core"] = new(Shared: ["Time"], Connecting: ["Specs"]),
        ["Swarm.Dashboard"] = new(Shared: ["Contract", "Http", "Rows"], Connecting: []),
        ["Swarm.EngineApi"] = new(Shared: ["Forwarding", "Http", "Json", "Objects", "Specs"], Connecting: ["Standalone", "Systems"]),
        ["Swarm.Node"] = new(Shared: ["Identity", "Load", "Logging", "Options", "Status", "Transport"], Connecting: []),
        ["Swarm.Manager"] = new(Shared: ["Admission", "Collections", "Machines", "Reactors", "Schedules", "Store"], Connecting: []),
        ["Swarm.Rpc"] = new(Shared: ["Callers", "Calls", "Security", "Tls"], Connecting: []),
        ["Swarm.Runtime"] = new(Shared: [], Connecting: ["InProcess"]),
        ["Swarm.Runtime.Docker"] = new(Shared: ["Engine"], Connecting: ["Tasks"]),
        ["Swarm.Testing"] = new(Shared: ["Checks", "Workload"], Connecting: []),
    };

    // Each of these packages is a single component whose folders are layers, so all its folders are shared.
    private static readonly string[] Layered =
    [
        "Swarm.Aspire",
        "Swarm.Gateway",
        "Swarm.Networking",
        "Swarm.Raft",
        "Swarm.Scheduler",
        "Swarm.Store",
    ];

    // Each of these packages is a single topic. Its folders use each other freely, like the subfolders of any other topic.
    private static readonly string[] SingleTopics = ["Swarm.Agent.Networking", "Swarm.Compose", "Swarm.Runtime.Process"];

    // Shared by all compilations, so that each assembly is read only once.
    internal static readonly PortableExecutableReference[] Assemblies =
    [
        .. ((string)AppContext.GetData("TRUSTED_PLATFORM_ASSEMBLIES")!)
            .Split(Path.PathSeparator)
            .Select(path => MetadataReference.CreateFromFile(path)),
    ];

    public static TheoryData<string> Packages => [.. FoldersIn("").Except(SingleTopics).Where(package => FoldersIn(package).Length > 0)];

    [Fact]
    public void FileNames_InSrc_AreUnique() =>
        AssertNone(
            from file in RepositoryRoot.Files("src", "*.cs")
            group RepositoryRoot.Relative(file) by Path.GetFileName(file) into twins
            where twins.Count() > 1
            select string.Join(" and ", twins)
        );

    [Fact]
    public void ListedPackagesAndFolders_Exist() =>
        AssertNone(
            Layered
                .Concat(SingleTopics)
                .Except(FoldersIn(""))
                .Concat(Layouts.SelectMany(l => l.Value.Shared.Concat(l.Value.Connecting).Except(FoldersIn(l.Key))))
        );

    [Fact]
    [Slow]
    public void OrchestrationAndControlApi_NameNoTypeOfScalingOrGateways()
    {
        static IEnumerable<SyntaxNode> Parse(string file) => CSharpSyntaxTree.ParseText(File.ReadAllText(file)).GetRoot().DescendantNodes();

        string[] features =
        [
            "Swarm.Core/Scaling",
            "Swarm.Core/Gateways",
            "Swarm.Manager/Features/Scaling",
            "Swarm.Manager/Features/Gateways",
        ];
        string[] core = ["Swarm.Manager/Orchestration", "Swarm.Manager/ControlApi", "Swarm.Manager/Admission"];
        HashSet<string> types =
        [
            "ScalingSettings",
            .. from folder in features
            from file in RepositoryRoot.Files($"src/{folder}", "*.cs")
            from type in Parse(file).OfType<BaseTypeDeclarationSyntax>()
            where type.Parent is BaseNamespaceDeclarationSyntax
            select type.Identifier.Text,
        ];

        Assert.Contains("ScaledReplicas", types);
        AssertNone(
            from folder in core
            from file in RepositoryRoot.Files($"src/{folder}", "*.cs")
            from name in Parse(file).OfType<SimpleNameSyntax>()
            where types.Contains(name.Identifier.Text)
            select $"{RepositoryRoot.Relative(file)} names {name}"
        );
    }

    [Theory]
    [Slow]
    [MemberData(nameof(Packages))]
    public void Folders_OfEachPackage_UseEachOtherOnlyAsTheRuleAllows(string package)
    {
        string folder = Path.Combine(RepositoryRoot.Path, "src", package);
        IEnumerable<(string, string)> files = RepositoryRoot
            .Files(folder, "*.cs")
            .Select(f => (Path.GetRelativePath(folder, f), File.ReadAllText(f)));
        Layout layout = Layouts.GetValueOrDefault(package)
            ?? new(Shared: Layered.Contains(package) ? FoldersIn(package) : [], Connecting: []);

        AssertNone(FindViolations(package, files, layout));
    }

    [Theory]
    [Slow]
    [InlineData("class A { B1 b; Shared s; Options o; int B2 => 0; int C => B2; }", "", "", "")]
    [InlineData("class A { B1 b; int c = B2.Limit; }", "", "", "")]
    [InlineData("class A { int c = 1.Twice(); }", "A a;", "", "A and B use each other: B2 | B and A use each other: A")]
    [InlineData("class A { B1 b; }", "A a;", "", "A and B use each other: B1 | B and A use each other: A")]
    [InlineData("class A { }", "", "A a;", "the shared folder Base uses A: A")]
    [InlineData("class A { All all; }", "", "", "A uses the connecting folder Top: All")]
    public void Rule_InSmallPackage_FindsEachViolation(string a, string inB, string inBase, string expected)
    {
        (string, string)[] files =
        [
            ("A/A.cs", a),
            ("B/B1.cs", $"class B1 {{ {inB} }}"),
            ("B/Inner/B2.cs", "static class B2 { public const int Limit = 1; public static int Twice(this int n) => 2 * n; }"),
            ("B/Options.B.cs", "partial class Options { }"),
            ("Base/Shared.cs", $"class Shared {{ {inBase} }}"),
            ("Top/All.cs", "class All { B1 b; int c = B2.Limit; }"),
            ("Options.cs", "partial class Options { B1 b; int c = B2.Limit; }"),
        ];

        Assert.Equal(expected, string.Join(" | ", FindViolations("Small", files, new(Shared: ["Base"], Connecting: ["Top"]))));
    }

    [Theory]
    [Slow]
    [InlineData("", "")]
    [InlineData("A a;", "A uses B in a cycle: B1, B2 | B uses C in a cycle: C | C uses A in a cycle: A")]
    public void Rule_InLayers_FindsOnlyCycles(string inC, string expected)
    {
        (string, string)[] files =
        [
            ("A/A.cs", "class A { B1 one; B2 two; D d; }"),
            ("B/B.cs", "class B1 { C c; } class B2 { }"),
            ("C/C.cs", $"class C {{ {inC} }}"),
            ("D/D.cs", "class D { }"),
        ];

        Assert.Equal(expected, string.Join(" | ", FindViolations("Small", files, new(Shared: ["A", "B", "C", "D"], Connecting: []))));
    }

    // Gets the subfolders of a src folder that contain code.
    private static string[] FoldersIn(string folder) =>
        [
            .. Directory
                .EnumerateDirectories(Path.Combine(RepositoryRoot.Path, "src", folder))
                .Where(path => RepositoryRoot.Files(path, "*.cs").Any())
                .Select(path => Path.GetFileName(path)),
        ];

    private static void AssertNone(IEnumerable<string> violations)
    {
        string text = string.Join('\n', violations);
        Assert.True(text.Length == 0, text);
    }

    private static IEnumerable<string> FindViolations(string package, IEnumerable<(string Path, string Text)> files, Layout layout)
    {
        ILookup<(string From, string To), string> uses = FindUses(package, files, layout)
            .Distinct()
            .ToLookup(u => (u.From, u.To), u => u.Type);
        bool Reaches(string from, string to, HashSet<string> seen) =>
            from == to || (seen.Add(from) && uses.Any(use => use.Key.From == from && Reaches(use.Key.To, to, seen)));

        foreach (IGrouping<(string From, string To), string> use in uses)
        {
            (string from, string to) = use.Key;
            string? problem;
            if (layout.Connecting.Contains(to))
            {
                problem = $"{from} uses the connecting folder {to}";
            }
            else if (layout.Shared.Contains(to))
            {
                problem = Reaches(to, from, []) ? $"{from} uses {to} in a cycle" : null;
            }
            else if (layout.Shared.Contains(from))
            {
                problem = $"the shared folder {from} uses {to}";
            }
            else if (uses.Contains((to, from)))
            {
                problem = $"{from} and {to} use each other";
            }
            else
            {
                problem = null;
            }

            if (problem is not null)
            {
                yield return $"{problem}: {string.Join(", ", use.Order(StringComparer.Ordinal))}";
            }
        }
    }

    // Finds the types in other folders that a folder names or whose extension methods it calls. Nested types count as their outer type.
    private static IEnumerable<(string From, string To, string Type)> FindUses(
        string package,
        IEnumerable<(string Path, string Text)> files,
        Layout layout
    )
    {
        SyntaxTree[] trees = [.. files.Select(f => CSharpSyntaxTree.ParseText(f.Text, path: f.Path))];
        var compilation = CSharpCompilation.Create(
            package,
            trees.Append(CSharpSyntaxTree.ParseText(ImplicitUsings)),
            Assemblies.Where(assembly => Path.GetFileNameWithoutExtension(assembly.FilePath) != package)
        );
        Dictionary<SyntaxTree, SemanticModel> models = trees
            .Where(t => FolderOf(t) != Root)
            .ToDictionary(t => t, t => compilation.GetSemanticModel(t));

        // Binding is slow, so only names declared in another folder are bound, and only until that folder's types have been found.
        ILookup<string, string> declaringFolders = (
            from tree in models.Keys
            from node in tree.GetRoot().DescendantNodes(node => node is not MethodDeclarationSyntax)
            let name = DeclaredName(node)
            where name is not null
            select (Name: name, Folder: FolderOf(tree))
        ).ToLookup(d => d.Name, d => d.Folder);

        return from tree in models.Keys
            let folder = FolderOf(tree)
            from name in tree.GetRoot().DescendantNodes().OfType<SimpleNameSyntax>()
            from owner in declaringFolders[name.Identifier.Text].Distinct()
            where !layout.IsAlwaysAllowed(folder, owner)
            group name by (From: folder, To: owner, name.Identifier.Text) into names
            let declarations = declaringFolders[names.Key.Text].Count(folder => folder == names.Key.To)
            from type in names
                .Select(name => FindType(models[name.SyntaxTree], name, names.Key.To))
                .OfType<string>()
                .Distinct()
                .Take(declarations)
            select (names.Key.From, names.Key.To, type);
    }

    // Gets the type that a name refers to, if a folder declares it. A partial type belongs to the root if any of its parts is there.
    private static string? FindType(SemanticModel model, SimpleNameSyntax name, string folder)
    {
        SymbolInfo info = model.GetSymbolInfo(name);
        if (NamedType(info.Symbol ?? info.CandidateSymbols.FirstOrDefault()) is not { ContainingType: null } type)
        {
            return null;
        }

        string[] folders = [.. type.DeclaringSyntaxReferences.Select(part => FolderOf(part.SyntaxTree))];
        return folders.Contains(folder) && !folders.Contains(Root) ? type.Name : null;
    }

    private static string? DeclaredName(SyntaxNode node) =>
        node switch
        {
            BaseTypeDeclarationSyntax type => type.Identifier.Text,
            DelegateDeclarationSyntax type => type.Identifier.Text,
            MethodDeclarationSyntax { ParameterList.Parameters: [var first, ..] } method when first.Modifiers.Any(SyntaxKind.ThisKeyword) =>
                method.Identifier.Text,
            _ => null,
        };

    private static INamedTypeSymbol? NamedType(ISymbol? symbol) =>
        symbol is IMethodSymbol { IsExtensionMethod: true } method ? method.ContainingType : symbol as INamedTypeSymbol;

    private static string FolderOf(SyntaxTree tree) =>
        tree.FilePath.Split('/', '\\') switch
        {
            ["Features", var feature, _, ..] => feature,
            [var first, _, ..] => first,
            _ => Root,
        };

    /// <summary>The folders of a package that are not topics.</summary>
    /// <param name="Shared">Folders that any other folder may use.</param>
    /// <param name="Connecting">Folders that may use any topic's types, and that no other folder uses.</param>
    private sealed record Layout(string[] Shared, string[] Connecting)
    {
        public bool IsAlwaysAllowed(string from, string to) =>
            from == to || (!Connecting.Contains(to) && (Connecting.Contains(from) || (Shared.Contains(to) && !Shared.Contains(from))));
    }
}
