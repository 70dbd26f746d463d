// SPDX-License-Identifier: Apache-2.0
using System.Text.RegularExpressions;

namespace Swarm.Packages.Tests;

/// <summary>Tests how the packages appear in NuGet and in debuggers.</summary>
[Collection(PackedPackages.Name)]
public sealed partial class PackageTests(PackedPackages packages)
{
    public static TheoryData<string> Names =>
        [
            .. Directory
                .EnumerateDirectories(Path.Combine(Tool.Root, "src"))
                .Select(Path.GetFileName)
                .OfType<string>()
                .Where(n => n is not ("Swarm.Api.Generators" or "Swarm.Guest"))
                .Order(StringComparer.Ordinal),
        ];

    [Theory]
    [MemberData(nameof(Names))]
    public void Readme_HasTheSameCodeAsInTheRepository(string package)
    {
        string source = File.ReadAllText(Path.Combine(Tool.Root, "src", package, "README.md"));

        Assert.Equal(CodeBlocks(source), CodeBlocks(PackedPackages.Read(packages.PathOf(package), "README.md")));
    }

    [Fact]
    public void Dependencies_OnOurPackages_AreExactVersions()
    {
        string spec = PackedPackages.Read(packages.PathOf("Swarm.Hosting"), "Swarm.Hosting.nuspec");

        Assert.Equal([$"[{PackedPackages.Version}]"], OwnDependency().Matches(spec).Select(m => m.Groups[1].Value).Distinct());
    }

    [Fact]
    public async Task Pack_WithAnotherPrefix_NamesThePackagesAndTheirBuildFiles()
    {
        string folder = Path.Combine(packages.Home, "prefix");
        string solution = Path.Combine(Tool.Root, "Swarm.sln");
        string[] pack = ["pack", solution, "-c", "Release", "--no-build", "-o", folder, "-p:SwarmPackagePrefix=Acme.Cluster"];

        (await Tool.RunLongProgramAsync("dotnet", PackedPackages.Variables, pack)).Succeeded();

        Assert.All(Directory.GetFiles(folder), static f =>
            Assert.StartsWith("Acme.Cluster.", Path.GetFileName(f), StringComparison.Ordinal)
        );

        // NuGet only imports the file that is named after the package ID.
        string docker = Path.Combine(folder, $"Acme.Cluster.Runtime.Docker.{PackedPackages.Version}.nupkg");
        Assert.NotEmpty(PackedPackages.Read(docker, "buildTransitive/Acme.Cluster.Runtime.Docker.targets"));
    }

    [Fact]
    [Level(TestLevel.Smoke)]
    public void Readme_LinksToTheCommitOfThePackage()
    {
        string commit = Commit().Match(PackedPackages.Read(packages.PathOf("Swarm.Client"), "Swarm.Client.nuspec")).Groups[1].Value;

        Assert.Contains(
            $"[Control a cluster from C#]({PackedPackages.RepositoryUrl}/blob/{commit}/docs/guides/client.md) has more examples.",
            PackedPackages.Read(packages.PathOf("Swarm.Client"), "README.md"),
            StringComparison.Ordinal
        );
    }

    [Fact]
    public async Task Readme_WithoutRepositoryUrl_KeepsTheTextsOfItsLinks()
    {
        string folder = Path.Combine(packages.Home, "without-url");
        (await RunAsync("pack", Project("Swarm.Client"), "--no-build", "-c", "Release", "-o", folder, "-p:RepositoryUrl=")).Succeeded();

        string readme = PackedPackages.Read(Path.Combine(folder, Path.GetFileName(packages.PathOf("Swarm.Client"))), "README.md");
        Assert.Contains("\nControl a cluster from C# has more examples.", readme, StringComparison.Ordinal);
    }

    [Fact]
    public async Task SourceLink_UsesRepositoryUrl()
    {
        string artifacts = Path.Combine(packages.Home, "source-link");
        Directory.CreateDirectory(Path.Combine(artifacts, "obj", "Swarm.Unix", "release"));
        (
            await RunAsync(
                "msbuild",
                Project("Swarm.Unix"),
                "-t:GenerateSourceLinkFile",
                "-p:Configuration=Release",
                $"-p:ArtifactsPath={artifacts}"
            )
        ).Succeeded();

        string map = File.ReadAllText(Assert.Single(Directory.GetFiles(artifacts, "*.sourcelink.json", SearchOption.AllDirectories)));
        Assert.Matches("https://raw.githubusercontent.com/example/swarm/[0-9a-f]{40}/", map);
    }

    private static string Project(string package) => Path.Combine(Tool.Root, "src", package, package + ".csproj");

    private static Task<ToolResult> RunAsync(params string[] args) => Tool.RunLongProgramAsync("dotnet", PackedPackages.Variables, args);

    private static string[] CodeBlocks(string readme) => [.. CodeBlock().Matches(readme).Select(m => m.Value)];

    [GeneratedRegex(@"^```[\s\S]*?^```", RegexOptions.Multiline)]
    private static partial Regex CodeBlock();

    [GeneratedRegex(@"<dependency id=""Swarm\.[\w.]+"" version=""([^""]*)""")]
    private static partial Regex OwnDependency();

    [GeneratedRegex(@"<repository [^>]*commit=""([0-9a-f]{40})""")]
    private static partial Regex Commit();
}
