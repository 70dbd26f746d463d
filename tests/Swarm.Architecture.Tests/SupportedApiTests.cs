// SPDX-License-Identifier: Apache-2.0
using System.Xml.Linq;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;
using Microsoft.CodeAnalysis.Emit;

namespace Swarm.Architecture.Tests;

/// <summary>Checks that code built on the SDK uses only the API that is supported for everyone else.</summary>
public sealed class SupportedApiTests
{
    private static readonly string[] Folders =
    [
        "samples",
        "src/Swarm.Hosting",
        "src/Swarm.Jobs",
        "src/Swarm.Jobs.Abstractions",
        "src/Swarm.Jobs.Client",
    ];

    // The job packages share helpers with each other, load shedding with Swarm.Rpc, and a run's owner with Swarm.Core.
    private static readonly string[] OpenToJobs = ["Swarm.Core", "Swarm.Jobs.Client", "Swarm.Rpc"];

    private const string Library = """
        using System.ComponentModel;
        using static System.ComponentModel.EditorBrowsableState;
        namespace Sdk.Internal { public class Helper { public const int Limit = 1; } }
        namespace Sdk
        {
            public enum Mode { Open, [EditorBrowsable(Never)] Secret }
            public interface IPart { [EditorBrowsable(Never)] void Attach() { } }
            public class Box<T>
            {
                public Box() { }
                public void Put(string value) { }
                [EditorBrowsable(Advanced)] public void Tune() { }
                [EditorBrowsable(Never)] public Box(int size) { }
                [EditorBrowsable(Never)] public virtual void Put(T value) { }
                [EditorBrowsable(Never)] public const int Max = 1;
                [EditorBrowsable(Never)] public int Count;
                [EditorBrowsable(Never)] public int Size { get; set; }
                [EditorBrowsable(Never)] public event System.Action Changed;
                [EditorBrowsable(Never)] public class Lid { }
            }
        }
        """;

    private static readonly HiddenApi HiddenFromSamples = new(RepositoryRoot.Packages.Select(FindLoaded));
    private static readonly HiddenApi HiddenFromFeatures = new(RepositoryRoot.Packages.Except(OpenToJobs).Select(FindLoaded));

    public static TheoryData<string> Projects =>
        [.. Folders.SelectMany(static folder => RepositoryRoot.Files(folder, "*.csproj")).Select(RepositoryRoot.Relative)];

    [Theory]
    [MemberData(nameof(Projects))]
    public void Assembly_ReferencesNothingHidden(string project) => AssertNone(FindInMetadata(project));

    [Theory]
    [Slow]
    [MemberData(nameof(Projects))]
    public void Source_NamesNothingHidden(string project) => AssertNone(FindInSource(project));

    [Theory]
    [MemberData(nameof(Projects))]
    public void Project_CompilesOnlyItsOwnFiles(string project) => AssertNone(FindLinkedFiles(project));

    [Fact]
    [Slow]
    public void Checks_OnAPackageThatUsesInternals_AllFail()
    {
        const string Project = "src/Swarm.EngineApi/Swarm.EngineApi.csproj";

        Assert.NotEmpty(FindInMetadata(Project));
        Assert.NotEmpty(FindInSource(Project));
        Assert.NotEmpty(FindLinkedFiles(Project));
    }

    [Theory]
    [Slow]
    [InlineData("void M() { Put(\"visible overload\"); Tune(); _ = Mode.Open; }", false, false)]
    [InlineData("int Internal; int M(int Max) => Max + Internal;", false, false)]
    [InlineData("Sdk.Internal.Helper helper;", true, true)]
    [InlineData("Lid lid;", true, true)]
    [InlineData("void M() => Put(1);", true, true)]
    [InlineData("void M<T>(Box<T> box, T value) => box.Put(value);", true, true)]
    [InlineData("int M() => Count;", true, true)]
    [InlineData("int M() => Size;", true, true)]
    [InlineData("void M() => Size = 1;", true, true)]
    [InlineData("void M() => Changed += M;", true, true)]
    [InlineData("Box<int> box = new(1);", true, false)]
    [InlineData("int M() => Max;", false, true)]
    [InlineData("int M() => Sdk.Internal.Helper.Limit;", false, true)]
    [InlineData("string M() => nameof(Sdk.Internal);", false, true)]
    [InlineData("Mode M() => Mode.Secret;", false, true)]
    [InlineData("public override void Put(int value) { }", false, true)]
    [InlineData("public void Attach() { }", false, true)]
    public void Checks_Together_FindEachKindOfUse(string members, bool isInMetadata, bool isInSource)
    {
        PortableExecutableReference runtime = FindLoaded("System.Private.CoreLib");
        PortableExecutableReference library = Emit(Compile("Sdk", [CSharpSyntaxTree.ParseText(Library)], [runtime]));
        SyntaxTree source = CSharpSyntaxTree.ParseText($"using Sdk; class User : Box<int>, IPart {{ {members} }}");
        CSharpCompilation user = Compile("User", [source], [runtime, library]);
        var hidden = new HiddenApi([library]);

        Assert.Equal((isInMetadata, isInSource), (hidden.FindInMetadata(Emit(user)).Any(), hidden.FindInSource(user).Any()));
    }

    private static HiddenApi GetHidden(string project) =>
        project.StartsWith("src/", StringComparison.Ordinal) ? HiddenFromFeatures : HiddenFromSamples;

    private static IEnumerable<string> FindInMetadata(string project)
    {
        string name = Path.GetFileNameWithoutExtension(project);
        return GetHidden(project).FindInMetadata(MetadataReference.CreateFromFile(Path.Combine(GetOutput("bin", name), name + ".dll")));
    }

    // Source generators do not run here. The metadata check covers their output.
    private static IEnumerable<string> FindInSource(string project)
    {
        string name = Path.GetFileNameWithoutExtension(project);
        IEnumerable<SyntaxTree> trees = RepositoryRoot
            .Files(Path.GetDirectoryName(project)!, "*.cs")
            .Append(Path.Combine(GetOutput("obj", name), name + ".GlobalUsings.g.cs"))
            .Select(static file => CSharpSyntaxTree.ParseText(File.ReadAllText(file), path: RepositoryRoot.Relative(file)));
        IEnumerable<PortableExecutableReference> references = Directory
            .EnumerateFiles(GetOutput("bin", name), "*.dll")
            .ExceptBy(FolderTests.Assemblies.Select(static a => Path.GetFileName(a.FilePath)), static file => Path.GetFileName(file))
            .Select(static file => MetadataReference.CreateFromFile(file))
            .Concat(FolderTests.Assemblies)
            .Where(a => Path.GetFileNameWithoutExtension(a.FilePath) != name);
        return GetHidden(project).FindInSource(Compile(name, trees, references));
    }

    // The SDK includes a project's own files implicitly, so any explicit item comes from somewhere else.
    private static IEnumerable<string> FindLinkedFiles(string project)
    {
        IEnumerable<string> included =
            from file in RepositoryRoot.Files(project.Split('/')[0], "Directory.Build.*").Append(Path.Combine(RepositoryRoot.Path, project))
            from include in XDocument.Load(file).Descendants("Compile").Attributes("Include")
            select $"{RepositoryRoot.Relative(file)} includes {include.Value}";
        var folder = new DirectoryInfo(Path.Combine(RepositoryRoot.Path, Path.GetDirectoryName(project)!));
        return included.Concat(
            from entry in folder.EnumerateFileSystemInfos("*", SearchOption.AllDirectories)
            where entry.LinkTarget is not null
            select $"{entry.Name} links to {entry.LinkTarget}"
        );
    }

    // This test runs in artifacts/bin/PROJECT/CONFIGURATION.
    private static string GetOutput(string kind, string project)
    {
        var own = new DirectoryInfo(AppContext.BaseDirectory);
        return Path.Combine(own.Parent!.Parent!.Parent!.FullName, kind, project, own.Name);
    }

    private static PortableExecutableReference FindLoaded(string name) =>
        FolderTests.Assemblies.FirstOrDefault(a => Path.GetFileNameWithoutExtension(a.FilePath) == name)
        ?? throw new InvalidOperationException($"Add a reference to {name} to this test project.");

    private static CSharpCompilation Compile(string name, IEnumerable<SyntaxTree> trees, IEnumerable<MetadataReference> references) =>
        CSharpCompilation.Create(name, trees, references, new CSharpCompilationOptions(OutputKind.DynamicallyLinkedLibrary));

    private static PortableExecutableReference Emit(CSharpCompilation compilation)
    {
        using var image = new MemoryStream();
        EmitResult result = compilation.Emit(image);
        Assert.True(result.Success, string.Join('\n', result.Diagnostics));
        return MetadataReference.CreateFromImage(image.ToArray());
    }

    private static void AssertNone(IEnumerable<string> uses)
    {
        string text = string.Join('\n', uses.Distinct());
        Assert.True(text.Length == 0, $"Use a supported API instead, or add one (see docs/contributing/api.md):\n{text}");
    }
}
