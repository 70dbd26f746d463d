// SPDX-License-Identifier: Apache-2.0
using System.Xml.Linq;
using Swarm.EndToEnd.Testing;

namespace Swarm.Architecture.Tests;

/// <summary>Keeps the build fast without letting its shortcuts weaken CI.</summary>
public sealed class BuildTests
{
    [Theory]
    [InlineData("Swarm.Raft.Tests")]
    [InlineData("Swarm.Scheduler.Tests")]
    [InlineData("Swarm.Store.Tests")]
    public void BuildingBlockTests_DoNotDependOnTheManager(string name) =>
        Assert.DoesNotContain(
            "Swarm.Manager.csproj",
            ReferencesOf(RepositoryRoot.Files($"tests/{name}", "*.csproj").Single()).Select(Path.GetFileName)
        );

    [Fact]
    public void Tests_DoNotDependOnBenchmarks() =>
        Assert.DoesNotContain(RepositoryRoot.Files("tests", "*.csproj"), static project =>
            File.ReadAllText(project).Contains("/benchmarks/", StringComparison.Ordinal)
        );

    [Fact]
    [Level(TestLevel.Smoke)]
    public async Task QuickBuild_HasNoCommitInItsVersion_AndHidesNoViolationFromTheNextFullBuild()
    {
        using var copy = new TemporaryDirectory();
        async Task<ToolResult> RunAsync(string script) =>
            await Tool.RunLongProgramAsync("bash", null, "-ec", $"cd \"$0\"; {script} >\"$1/log\" 2>&1", RepositoryRoot.Path, copy.Root);

        const string Build = "cd \"$1\"; . eng/lib/need.sh; build_with_dotnet src/Planted";
        const string Files = ".editorconfig .globalconfig global.json *.props src/Directory.* src/*.txt src/*.Generators eng";
        (await RunAsync($"cp -r --parents {Files} \"$1\"")).Succeeded();
        Directory.CreateDirectory(copy.At("src/Planted"));
        File.WriteAllText(
            copy.At("src/Planted/Planted.csproj"),
            """<Project Sdk="Microsoft.NET.Sdk"><PropertyGroup><IsPackable>false</IsPackable></PropertyGroup></Project>"""
        );
        File.WriteAllText(
            copy.At("src/Planted/Clock.cs"),
            "internal static class Clock { public static object Now => DateTime.UtcNow; public static string Zone => null; }"
        );
        File.WriteAllText(
            copy.At("src/Planted/Web.cs"),
            "#pragma warning disable\ninternal static class Web { public static HttpClient Client { get; } = new(); }"
        );

        ToolResult quick = await RunAsync(Build);
        Assert.True(quick.ExitCode == 0, File.ReadAllText(copy.At("log")));
        Assert.Contains(
            "-dev\")",
            File.ReadAllText(copy.At("artifacts/obj/Planted/release/Planted.AssemblyInfo.cs")),
            StringComparison.Ordinal
        );

        ToolResult full = await RunAsync($"{Build} -p:SwarmSkipAnalysis=false");
        Assert.NotEqual(0, full.ExitCode);
        Assert.Contains("error RS0030", File.ReadAllText(copy.At("log")), StringComparison.Ordinal);
        Assert.Contains("error SWARM002", File.ReadAllText(copy.At("log")), StringComparison.Ordinal);
        Assert.Contains("error CS8603", File.ReadAllText(copy.At("log")), StringComparison.Ordinal);
    }

    private static IEnumerable<string> ReferencesOf(string project) =>
        from include in XDocument.Load(project).Descendants("ProjectReference").Attributes("Include")
        let direct = Path.GetFullPath(include.Value, Path.GetDirectoryName(project)!)
        from reference in ReferencesOf(direct).Prepend(direct)
        select reference;
}
