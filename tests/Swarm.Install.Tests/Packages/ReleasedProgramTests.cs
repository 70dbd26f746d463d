// SPDX-License-Identifier: Apache-2.0
using System.Text.RegularExpressions;

namespace Swarm.Packages.Tests;

/// <summary>Builds the samples and the template of each release against this build's packages.</summary>
[Collection(PackedPackages.Name)]
[Level(TestLevel.Smoke)]
[Needs("git")]
public sealed partial class ReleasedProgramTests(PackedPackages packages)
{
    public static TheoryData<string> EarlierCommits => [.. Baselines.Commits.SkipLast(1)];

    [Fact]
    public Task SamplesAndTemplate_OfTheLastRelease_StillCompile() =>
        SamplesAndTemplate_OfAnEarlierRelease_StillCompile(Baselines.Commits[^1]);

    [Theory]
    [Level(TestLevel.Long)]
    [MemberData(nameof(EarlierCommits))]
    public async Task SamplesAndTemplate_OfAnEarlierRelease_StillCompile(string commit)
    {
        string source = await Baselines.BuildAsync("source", commit);
        string copy = Directory.CreateDirectory(Path.Combine(packages.Home, commit)).FullName;
        const string Files = "samples templates/swarm-app eng/release/package src/Swarm.Aspire/*.props *.props global.json";
        await packages.RunAsync($"cd \"$0\" && cp -r --parents {Files} '{copy}'", source);

        // The first only adds our own analyzer. Without the second, the template gets the release's versions of other packages.
        File.Delete(Path.Combine(copy, "samples", "Directory.Build.targets"));
        File.Delete(Path.Combine(copy, "templates", "swarm-app", "Directory.Packages.props"));
        List<string> projects = [];
        foreach (string project in Directory.GetFiles(copy, "*.csproj", SearchOption.AllDirectories))
        {
            string text = Reference()
                .Replace(
                    await File.ReadAllTextAsync(project),
                    $"""<PackageReference Include="$1" VersionOverride="{PackedPackages.Version}" """
                );

            // No test restores the AppHost package, which needs the Aspire CLI. Swarm.Aspire brings the types that the code uses.
            await File.WriteAllTextAsync(
                project,
                text.Replace(
                    """<PackageReference Include="Aspire.Hosting.AppHost" />""",
                    """<Using Include="Aspire.Hosting" />""",
                    StringComparison.Ordinal
                )
            );
            string path = Path.GetRelativePath(copy, project);
            projects.AddRange(Baselines.HasUpgradeStep(commit, path) ? [] : [$"""<Project Path="{path}" />"""]);
        }

        await File.WriteAllTextAsync(Path.Combine(copy, "Released.slnx"), $"<Solution>{string.Concat(projects)}</Solution>");

        // The compiler server outlives the build, so it must not inherit our pipes.
        const string Options = $"-v:q -p:SwarmSkipAnalysis=true -p:UseSharedCompilation=true -p:SwarmVersion={PackedPackages.Version}";
        await packages.RunAsync(
            $". '{Tool.Root}/eng/lib/need.sh'; cd \"$0\"; tuned_dotnet build Released.slnx {Options} >log 2>&1 || ! cat log",
            copy
        );
        Assert.All(["swarmd", "swarmctl", "SwarmApp.1.Tests"], name =>
            Assert.True(File.Exists($"{copy}/artifacts/bin/{name}/debug/{name}.dll"), name)
        );
    }

    [GeneratedRegex("""<(?:Project|Package)Reference Include="(?:[./]*src/[\w.]+/)?(Swarm\.[\w.]+?)(?:\.csproj)?" """)]
    private static partial Regex Reference();
}
