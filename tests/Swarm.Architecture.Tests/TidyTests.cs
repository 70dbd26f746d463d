// SPDX-License-Identifier: Apache-2.0
using System.Text.RegularExpressions;
using System.Xml.Linq;

namespace Swarm.Architecture.Tests;

/// <summary>Checks the repository's files: headers, scripts and links.</summary>
public sealed partial class TidyTests
{
    private static readonly string[] CodeFolders = ["src", "samples", "tests", "benchmarks"];

    [Fact]
    public void SourceFiles_StartWithTheLicense() =>
        AssertNone(
            CSharp()
                .Where(f =>
                    !File.ReadLines(f)
                        .First()
                        .TrimStart('\uFEFF')
                        .StartsWith("// SPDX-License-Identifier: Apache-2.0", StringComparison.Ordinal)
                )
        );

    [Fact]
    public void Tests_DoNotSleepOrSkip() =>
        AssertNone(
            RepositoryRoot
                .Files("tests", "*.cs")
                .Where(f => !f.EndsWith(nameof(TidyTests) + ".cs", StringComparison.Ordinal))
                .SelectMany(f => File.ReadLines(f).Select((line, i) => (Where: $"{f}:{i + 1}", line)))
                .Where(l => SleepOrSkip().IsMatch(l.line))
                .Select(l => l.Where)
        );

    [Fact]
    public void Tests_HaveOneLimitForHanging() =>
        AssertNone(
            RepositoryRoot
                .Files("tests", "*.cs")
                .Where(f => !f.EndsWith(nameof(TidyTests) + ".cs", StringComparison.Ordinal))
                .SelectMany(f => File.ReadLines(f).Select((line, i) => (Where: $"{f}:{i + 1}", line)))
                .Where(l => OwnLimit().IsMatch(l.line))
                .Select(l => $"{l.Where}: use TestLimits.Hang")
        );

    [Fact]
    public void Tests_WithCsCheck_HaveFixedSeeds() =>
        AssertNone(
            RepositoryRoot
                .Files("tests", "*.cs")
                .Where(f =>
                    !f.EndsWith(nameof(TidyTests) + ".cs", StringComparison.Ordinal) && UnseededSample().IsMatch(File.ReadAllText(f))
                )
                .Select(f => $"{RepositoryRoot.Relative(f)}: call Seeded() before Sample")
        );

    [Fact]
    public void Documents_HaveOneTitle() =>
        AssertNone(
            Directory
                .EnumerateFiles(RepositoryRoot.Path, "*.md")
                .Concat(RepositoryRoot.Files("docs", "*.md"))
                .Concat(RepositoryRoot.Files("src", "*.md"))
                .Where(f => Titles(f) != 1)
        );

    [Fact]
    public void Packages_HaveAReadme() =>
        AssertNone(
            RepositoryRoot
                .Packages.Select(p => Path.Combine(RepositoryRoot.Path, "src", p))
                .Where(d => !File.Exists(Path.Combine(d, "README.md")))
        );

    [Fact]
    public void Scripts_NamedOnTheirPage_Exist()
    {
        string text = File.ReadAllText(Path.Combine(RepositoryRoot.Path, "docs", "contributing", "scripts.md"));

        AssertNone(Script().Matches(text).Select(m => m.Value).Distinct().Where(s => !File.Exists(Path.Combine(RepositoryRoot.Path, s))));
    }

    [Fact]
    public void Scripts_InEng_AreNamedOnTheirPage()
    {
        string text = File.ReadAllText(Path.Combine(RepositoryRoot.Path, "docs", "contributing", "scripts.md"));

        AssertNone(
            RepositoryRoot.Files("eng", "*.sh").Select(RepositoryRoot.Relative).Where(s => !text.Contains(s, StringComparison.Ordinal))
        );
    }

    [Fact]
    public void Scripts_AreExecutableAndHaveAnInterpreter() =>
        AssertNone(
            TextFiles
                .All.Where(f => f.EndsWith(".sh", StringComparison.Ordinal) || f == ".ci/run")
                .Select(f => Path.Combine(RepositoryRoot.Path, f))
                .Where(f =>
                    (!OperatingSystem.IsWindows() && !File.GetUnixFileMode(f).HasFlag(UnixFileMode.UserExecute))
                    || !File.ReadLines(f).First().StartsWith("#!", StringComparison.Ordinal)
                )
        );

    // Scripts require LF, and many tests compare output with multiline literals or files.
    [Fact]
    public void TextFiles_HaveLineFeedsOnEachSystem()
    {
        Assert.Contains("* text=auto eol=lf", File.ReadLines(Path.Combine(RepositoryRoot.Path, ".gitattributes")));
        AssertNone(
            TextFiles
                .All.Where(f => File.ReadAllText(Path.Combine(RepositoryRoot.Path, f)).Contains('\r', StringComparison.Ordinal))
                .Select(f => $"{f} has CRLF: save it with LF, or clone the repository again with git")
        );
    }

    // A wrong name would make a script run no tests, or run one that it should exclude.
    [Fact]
    public void Scripts_SelectTestsThatExist() =>
        AssertNone(
            TextFiles
                .All.Where(f => f.EndsWith(".sh", StringComparison.Ordinal))
                .SelectMany(f =>
                    SelectedTests()
                        .Matches(File.ReadAllText(Path.Combine(RepositoryRoot.Path, f)))
                        .Where(m =>
                            !RepositoryRoot
                                .Files("tests", $"*{m.Groups[1].Value}.cs")
                                .Any(t => File.ReadAllText(t).Contains(m.Groups[2].Value, StringComparison.Ordinal))
                        )
                        .Select(m => $"{f}: {m.Value}")
                )
        );

    [Fact]
    public void Readmes_LinkToWhatExists() =>
        AssertNone(
            TextFiles
                .All.Where(f => f.EndsWith(".md", StringComparison.Ordinal))
                .SelectMany(f =>
                    Link()
                        .Matches(File.ReadAllText(Path.Combine(RepositoryRoot.Path, f)))
                        .Select(m => m.Groups[1].Value)
                        .Where(l => !l.Contains("://", StringComparison.Ordinal))
                        .Where(l => !Path.Exists(Path.Combine(RepositoryRoot.Path, Path.GetDirectoryName(f)!, l)))
                        .Select(l => $"{f}: {l}")
                )
        );

    [Fact]
    public void Packages_ArePackableAndDescribed() =>
        AssertNone(
            RepositoryRoot
                .Packages.Select(p => Path.Combine(RepositoryRoot.Path, "src", p, $"{p}.csproj"))
                .Where(f =>
                    File.ReadAllText(f) is var project
                    && (
                        project.Contains("<IsPackable>", StringComparison.Ordinal)
                        || !project.Contains("<Description>", StringComparison.Ordinal)
                    )
                )
        );

    [Fact]
    public void Samples_UseOnlyPublicMembers() =>
        AssertNone(
            from sample in RepositoryRoot.Files("samples", "*.csproj").Select(Path.GetFileNameWithoutExtension)
            from package in RepositoryRoot.Files("src", "*.csproj")
            where File.ReadAllText(package).Contains($"<InternalsVisibleTo Include=\"{sample}\"", StringComparison.Ordinal)
            select $"{RepositoryRoot.Relative(package)} shows its internal members to {sample}"
        );

    [Fact]
    public void Solution_HoldsEveryProject()
    {
        string solution = File.ReadAllText(Path.Combine(RepositoryRoot.Path, "Swarm.sln")).Replace('\\', '/');

        AssertNone(
            CodeFolders
                .SelectMany(f => RepositoryRoot.Files(f, "*.csproj"))
                .Select(RepositoryRoot.Relative)
                .Except(["benchmarks/Peers/Peers.csproj"]) // Users must not restore its packages.
                .Where(p => !solution.Contains(p, StringComparison.Ordinal))
        );
    }

    // Shared code belongs in a library. Each exception is explained in its project file.
    [Fact]
    public void TestsAndBenchmarks_CompileOnlyTheirOwnFiles() =>
        AssertNone(
            from file in RepositoryRoot.Files("tests", "*").Concat(RepositoryRoot.Files("benchmarks", "*"))
            where Path.GetExtension(file) is ".csproj" or ".props" or ".targets"
            from include in XDocument.Load(file).Descendants("Compile").Attributes("Include")
            where
                (Path.GetFileName(file), include.Value)
                    is not
                        ("Swarm.Networking.Tests.csproj", "../Swarm.Kernel.Tests/Overlays/*Tests.cs")
                        and not
                        ("Swarm.Store.Tests.csproj", "../../src/Swarm.Testing/Simulation/Loop/*.cs")
            select $"{RepositoryRoot.Relative(file)} includes {include.Value}: move it into a library Swarm.Tests.*"
        );

    private static IEnumerable<string> CSharp() => CodeFolders.SelectMany(f => RepositoryRoot.Files(f, "*.cs"));

    // Prints every finding, whereas Assert.Empty would print only the first few.
    private static void AssertNone(IEnumerable<string> found)
    {
        string all = string.Join('\n', found.Select(f => Path.IsPathRooted(f) ? RepositoryRoot.Relative(f) : f));
        Assert.True(all.Length == 0, all);
    }

    private static int Titles(string file)
    {
        int titles = 0;
        bool code = false;
        foreach (string line in File.ReadLines(file))
        {
            code ^= line.StartsWith("```", StringComparison.Ordinal);
            titles += !code && line.StartsWith("# ", StringComparison.Ordinal) ? 1 : 0;
        }

        return titles;
    }

    [GeneratedRegex(@"Thread\.Sleep|Task\.Delay\((?!.*([Tt]ime\b|clock|Provider))|\bSkip\s*=|Assert\.Skip|Assert\.True\(true")]
    private static partial Regex SleepOrSkip();

    [GeneratedRegex(@"\bWait(Async)?\(TimeSpan\.|CancelAfter\(TimeSpan\.|CancellationTokenSource\(TimeSpan\.From\w+\(\d+\)\)")]
    private static partial Regex OwnLimit();

    [GeneratedRegex(@"\]\(([^)#\s]+)(?:#[^)]*)?\)")]
    private static partial Regex Link();

    // For example '*SimulatedManagersTests.RandomScenarios_*'.
    [GeneratedRegex(@"'\*\.?(\w+Tests)(?:\.(\w+))?")]
    private static partial Regex SelectedTests();

    [GeneratedRegex(@"(?<!\.Seeded\([^)]*\)\s*)\.Sample(Async)?\(")]
    private static partial Regex UnseededSample();

    [GeneratedRegex(@"eng/[a-z/-]+\.sh")]
    private static partial Regex Script();
}
